// Numbers, times and command lines as text. Times are in UTC, as in the commands and the tables.

/** @param {Int | bigint} n */
export const count = (n) => BigInt(n).toLocaleString("en-US");

/** @param {Int | bigint} n @param {string} noun */
export const plural = (n, noun) => `${count(n)} ${noun}${BigInt(n) === 1n ? "" : "s"}`;

const compactFormat = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

/** @param {number} n */
export const compact = (n) => compactFormat.format(n);

const scientificFormat = new Intl.NumberFormat("en-US", { notation: "scientific", maximumSignificantDigits: 3 });

/**
 * Is compact, but stays short for numbers of any size.
 * @param {number} n
 */
export function anyNumber(n) {
  const extreme = n !== 0 && (Math.abs(n) >= 1e15 || Math.abs(n) < 0.001);
  return extreme ? scientificFormat.format(n) : compact(n);
}

/** @param {number} n */
export const rate = (n) => `${compact(n)}/s`;

/** @param {number} n */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  const scaled = n / 1024 ** power;
  return `${scaled.toFixed(power && scaled < 100 ? 1 : 0)} ${units[power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  /** @type {[number, number, string][]} */
  const units = [
    [1, 0.001, "ms"],
    [120, 1, "s"],
    [7200, 60, "min"],
    [172800, 3600, "h"],
  ];
  const [, size, unit] = units.find(([below]) => seconds < below) ?? [0, 86400, "days"];
  const n = seconds / size;
  return seconds ? `${n < 10 ? Number(n.toPrecision(2)) : count(Math.round(n))} ${unit}` : "0 s";
}

/** @param {string | number} time ISO text, or milliseconds since 1970 */
export const dateTime = (time) => new Date(time).toISOString().replace("T", " ").slice(0, -5);

/** @param {string | number} time */
export const clock = (time) => dateTime(time).slice(-8);

/** @param {string} time @param {string} now */
export function ago(time, now) {
  const seconds = Math.max(1, Math.round((Date.parse(now) - Date.parse(time)) / 1000));
  return `${duration(seconds).replace(/\.\d+/, "")} ago`;
}

/** @param {string} text a timestamp, as the node writes it */
export function micros(text) {
  const fraction = /\.(\d+)/.exec(text)?.[1] ?? "";
  return BigInt(Date.parse(text.replace(/\.\d+/, ""))) * 1000n + BigInt(fraction.padEnd(6, "0").slice(0, 6));
}

/** @param {bigint} time microseconds since 1970 */
export function timestamp(time) {
  const fraction = ((time % 1000000n) + 1000000n) % 1000000n;
  const digits = fraction ? `.${String(fraction).padStart(6, "0")}` : "";
  return new Date(Number((time - fraction) / 1000n)).toISOString().replace(".000", digits);
}

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} word */
function quote(word) {
  if (/^[\w.,:/@+-]+$/.test(word)) return word;
  return word.includes("'") && !/["$`\\!]/.test(word) ? `"${word}"` : `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Returns a nyala command, with its words quoted for a POSIX shell.
 * @param {(string | false | null | undefined)[]} words
 */
export function nyala(...words) {
  return ["nyala", ...words.flatMap((w) => (w ? quote(w) : []))].join(" ");
}

/**
 * Formats bytes as lines of offset, hex and ASCII.
 * @param {Uint8Array} data
 */
export function hexDump(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const part = [...data.subarray(at, at + 16)];
    const hex = part.map((b) => b.toString(16).padStart(2, "0")).join(" ");
    const text = part.map((b) => (b >= 32 && b < 127 ? String.fromCharCode(b) : ".")).join("");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(47)}  ${text}`);
  }
  return lines.join("\n");
}
