// Turns a result that is grouped by time into series: for each aggregate, one for each value of the other keys.

import { regularWidth, shift, timeBucket, withGaps } from "./buckets.js";
import { micros } from "./format.js";
import { cell } from "./json.js";

/** More lines are hard to tell apart. The style sheet has a colour for each. */
const seriesMax = 8;
const chartsMax = 4;

const timeText = /^"\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d{1,6})?Z)?"$/;

/**
 * @typedef {object} Grouped
 * @property {Row[]} rows all the groups, because a part of them would be drawn as if the others had no rows
 * @property {string} groupBy
 * @property {Map<string, string>} types of the table's columns
 * @property {string} [by] the column that the period applies to
 * @property {Period} period
 * @property {number} now the instant of the read, in seconds since 1970
 *
 * @typedef {{ label?: string, values: (number | null)[], texts: (string | null)[] }} Series texts has every digit
 * @typedef {{ label?: string, rows: Map<number, Row> }} Line the groups with the same other keys, by their time
 * @typedef {NonNullable<ReturnType<typeof timeSeries>>} TimeSeries
 */

/**
 * Returns undefined if the result has no key that is a time, or no aggregate that is a number.
 * @param {Grouped} grouped
 */
export function timeSeries({ rows, groupBy, types, by, period, now }) {
  const fields = [...(rows[0]?.keys() ?? [])];
  const keys = fields.slice(0, countTerms(groupBy));
  const terms = fields.slice(keys.length);
  const timeKey = keys.find((key) => holdsTimes(rows, key, types.get(key)));
  const numeric = terms.filter((term) => rows.some((row) => numberOf(row, term) !== null));
  if (timeKey === undefined || !numeric.length) return undefined;

  const otherKeys = keys.filter((key) => key !== timeKey);
  const timed = rows.filter((row) => cell(row, timeKey) !== null);
  const lines = linesOf(timed, timeKey, otherKeys);
  if (lines.reduce((sum, line) => sum + line.rows.size, 0) < timed.length) return undefined; // two texts are the same time
  const drawn = largest(lines, numeric[0]);

  const bucket = timeBucket(timeKey);
  const present = [...new Set(lines.flatMap((line) => [...line.rows.keys()]))].sort((a, b) => a - b);
  const width = bucket?.width ?? regularWidth(present);
  const times = width ? withGaps(present, width) : present;
  const followsPeriod = (bucket?.column ?? timeKey).replaceAll('"', "").toLowerCase() === by?.toLowerCase();
  const covered = followsPeriod ? period : { from: -Infinity, to: Infinity };
  const incomplete = times.map((start) => !!bucket && isIncomplete(start, shift(start, bucket.width, 1), covered, now));

  const charts = numeric.slice(0, chartsMax).map((term) => ({ term, series: drawn.map((line) => seriesOf(line, term, times)) }));
  const omitted = {
    series: lines.length - drawn.length,
    terms: terms.filter((term) => !charts.some((c) => c.term === term)),
    timeless: rows.length - timed.length,
    nonNumbers: charts.some((c) => c.series.some((s) => s.values.some((value, i) => value === null && s.texts[i] !== null))),
  };
  return { timeKey, otherKeys, followsPeriod, times, incomplete, charts, omitted };
}

/**
 * Counts the terms of a list, in which parentheses, brackets and quotes may enclose commas.
 * @param {string} list
 */
export function countTerms(list) {
  if (!list.trim()) return 0;
  let [terms, depth] = [1, 0];
  for (const [token] of list.matchAll(/'[^']*'|"[^"]*"|`[^`]*`|[()[\],]/g)) {
    if (token === "(" || token === "[") depth++;
    if (token === ")" || token === "]") depth--;
    if (token === "," && depth === 0) terms++;
  }
  return terms;
}

/** @param {Row[]} rows @param {string} key @param {string} [type] a bucket or a path has none */
function holdsTimes(rows, key, type) {
  if (type && type !== "timestamp" && type !== "date") return false;
  const values = rows.map((row) => row.get(key) ?? "null").filter((text) => text !== "null");
  return values.length > 0 && values.every((text) => timeText.test(text) && !Number.isNaN(Date.parse(text.slice(1, -1))));
}

/**
 * Returns null for null, NaN, an infinity and any text.
 * @param {Row} row @param {string} term
 */
function numberOf(row, term) {
  const value = Number(row.get(term));
  return Number.isFinite(value) ? value : null;
}

/**
 * @param {Row[]} rows @param {string} timeKey @param {string[]} otherKeys
 * @returns {Line[]} sorted by their keys, so that they keep their colours when the query is repeated
 */
function linesOf(rows, timeKey, otherKeys) {
  /** @type {Map<string, Line>} */
  const lines = new Map();
  for (const row of rows) {
    const values = otherKeys.map((key) => row.get(key) ?? "null");
    const id = values.join();
    const line = lines.get(id) ?? { label: values.map(labelOf).join(", ") || undefined, rows: new Map() };
    line.rows.set(Number(micros(cell(row, timeKey) ?? "")) / 1e6, row);
    lines.set(id, line);
  }
  const collator = new Intl.Collator("en", { numeric: true });
  return [...lines.values()].sort((a, b) => collator.compare(a.label ?? "", b.label ?? ""));
}

/**
 * A string keeps its quotes if it would look like something else without them, such as null, a number or two keys.
 * @param {string} json
 */
function labelOf(json) {
  if (json[0] !== '"') return json;
  const text = JSON.parse(json);
  return /^(null|true|false|-?[\d.]+|)$|^[\s"]|\s$|,/.test(text) ? json : text;
}

/**
 * Returns the lines with the largest totals of a term, in their original order.
 * @param {Line[]} lines @param {string} term
 */
function largest(lines, term) {
  const total = (/** @type {Line} */ line) => [...line.rows.values()].reduce((sum, row) => sum + Math.abs(numberOf(row, term) ?? 0), 0);
  const ranked = lines.map((line) => ({ line, total: total(line) })).sort((a, b) => b.total - a.total);
  const chosen = new Set(ranked.slice(0, seriesMax).map((r) => r.line));
  return lines.filter((line) => chosen.has(line));
}

/** @param {number} start @param {number} end @param {Period} period @param {number} now */
function isIncomplete(start, end, period, now) {
  const running = start <= now && now < end;
  return running || start < period.from || end > period.to;
}

/**
 * A missing group has no rows, so its count is 0 and any other aggregate is null.
 * @param {Line} line @param {string} term @param {number[]} times
 * @returns {Series}
 */
function seriesOf({ label, rows }, term, times) {
  const missing = new Map([[term, /^count\b/i.test(term) ? "0" : "null"]]);
  const groups = times.map((time) => rows.get(time) ?? missing);
  return { label, values: groups.map((row) => numberOf(row, term)), texts: groups.map((row) => cell(row, term)) };
}
