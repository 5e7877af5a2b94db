// Reads a table by time: a histogram, and the newest rows. Tables are not sorted by time, so the histogram
// provides a lower bound that selects few more rows than are shown.

import { aggregate, identifier, literal, readRows } from "./api.js";
import { micros, timestamp } from "./format.js";
import { cell } from "./json.js";

/** The most rows that are read beyond those shown. A smaller number would need more requests. */
const slack = 500;
const barsMax = 90;
const widths = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 3 * 3600, 6 * 3600, 12 * 3600, 86400];

/**
 * @typedef {{ table: string, signal: AbortSignal, by: string, where: string[], at: string }} Selection rows at one instant
 * @typedef {{ total: number, width: number, bars: { start: bigint, rows: number }[] }} Histogram without empty bars
 */

/**
 * @param {Selection} s
 * @returns {Promise<Histogram>}
 */
export async function histogram({ table, signal, by, where, at }) {
  const [[total, first, last]] = await aggregate(table, signal, { where, at, aggregate: `count,min(${by}),max(${by})` });
  if (!first) return { total, width: 1, bars: [] };
  const least = (Date.parse(last) - Date.parse(first)) / 1000 / barsMax;
  const width = widths.find((w) => w >= least) ?? Math.ceil(least / 86400) * 86400;
  const groups = await aggregate(table, signal, { where, at, group_by: `bucket(${by},${width}s)`, aggregate: "count" });
  return { total, width, bars: groups.flatMap(([start, rows]) => (start ? { start: micros(start), rows } : [])) };
}

/**
 * Returns the newest rows, newest first.
 * @param {Selection} s @param {Histogram} h @param {string[]} columns @param {number} limit
 */
export async function newest({ table, signal, by, where, at }, h, columns, limit) {
  if (!h.bars.length) return [];
  const bound = (/** @type {string} */ op, /** @type {bigint} */ t) => `${identifier(by)} ${op} ${literal(timestamp(t))}`;
  let [low, rows] = [0n, 0];
  for (let i = h.bars.length - 1; i >= 0 && rows < limit; i--) [low, rows] = [h.bars[i].start, rows + h.bars[i].rows];

  // Fewer than limit rows are at or after high.
  let high = low + BigInt(h.width) * 1000000n;
  while (rows > limit + slack && high - low > 1n) {
    const middle = low + (high - low) / 2n;
    const [[found]] = await aggregate(table, signal, { where: [...where, bound(">=", middle)], at, aggregate: "count" });
    if (found >= limit) [low, rows] = [middle, found];
    else high = middle;
  }

  // If too many rows remain, those before high all have the same time, and any of them will do.
  const parts = rows > limit + slack ? [[bound(">=", high)], [bound("=", low)]] : [[bound(">=", low)]];
  const params = { at, columns: [...new Set([...columns, by])].join(), limit: limit + slack };
  const read = await Promise.all(parts.map((part) => readRows(table, signal, { ...params, where: [...where, ...part] })));
  const timed = read.flatMap((r) => r.rows).map((row) => ({ row, time: micros(cell(row, by) ?? ""), text: [...row.values()].join() }));
  timed.sort((a, b) => Number(b.time - a.time) || b.text.localeCompare(a.text, "en", { numeric: true }));
  return timed.slice(0, limit).map((t) => t.row);
}

/**
 * Returns the chart's times and values, with the empty bars. A bar's time is its start.
 * @param {Histogram} h
 */
export function barsOf({ bars, width }) {
  const rows = new Map(bars.map((b) => [Number(b.start / 1000000n), b.rows]));
  const starts = [...rows.keys()];
  const last = starts[starts.length - 1];
  const times = [];
  for (let t = Math.min(starts[0], last - 29 * width); t <= last; t += width) times.push(t);
  return { times, bars: width, series: [{ values: times.map((t) => rows.get(t) ?? 0) }] };
}
