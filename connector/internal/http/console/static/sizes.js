// The sizes of tables and tablets, whose old ranges may be in cold storage.

import { bytes } from "./format.js";

/** @param {Sizes} s */
export const totalBytes = (s) => s.bytes + (s.cold_bytes ?? 0);

/**
 * Reports whether something has bytes in cold storage, or will have some.
 * @param {Sizes & { cold?: Cold }} s
 */
const usesCold = (s) => Boolean(s.cold_bytes || s.pending_bytes || s.cold?.to);

/**
 * Returns the columns for the sizes in a list. Without cold ranges, there is only one.
 * @param {Sizes[]} all
 */
export function sizeColumns(all) {
  const cold = all.some(usesCold) ? ["#Local", "#Cold"] : ["#Size"];
  const heads = all.some((s) => s.pending_bytes) ? [...cold, "#Pending"] : cold;
  const cells = (/** @type {Sizes} */ s) => [s.bytes, s.cold_bytes ?? 0, s.pending_bytes ?? 0].slice(0, heads.length).map((n) => bytes(n));
  return { heads, cells };
}

/**
 * Returns the items of stats for the size of a table or tablet.
 * @param {Sizes} s @param {string} detail says what the local size counts
 * @returns {[string, Child, Child][]}
 */
export function sizeStats(s, detail) {
  if (!usesCold(s)) return [["Size", bytes(s.bytes), detail]];
  const pending = s.pending_bytes ? `${bytes(s.pending_bytes)} more is due to move` : "In cold storage";
  return [
    ["Local", bytes(s.bytes), detail],
    ["Cold", bytes(s.cold_bytes ?? 0), pending],
  ];
}
