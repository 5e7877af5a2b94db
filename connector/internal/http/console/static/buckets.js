// The time axis of a grouped result: how wide its buckets are, and which of them are missing.

/** @typedef {{ seconds: number } | { months: number }} Width */

/** @type {Record<string, number>} */
const secondsIn = { us: 1e-6, ms: 0.001, s: 1, m: 60, h: 3600, d: 86400, w: 7 * 86400 };
/** @type {Record<string, number>} */
const monthsIn = { mo: 1, y: 12 };

/**
 * Parses a term such as bucket(event_time,1h30m). A bucket of integers has no unit, and is not one of time.
 * @param {string} term
 * @returns {{ column: string, width: Width } | undefined}
 */
export function timeBucket(term) {
  const [, column, interval] = /^bucket\s*\(\s*(.+?)\s*,\s*((?:[\d.]+(?:us|ms|mo|[smhdwy]))+)\s*\)$/i.exec(term) ?? [];
  if (!column) return undefined;
  let [months, seconds] = [0, 0];
  for (const [, number, unit] of interval.matchAll(/([\d.]+)([a-z]+)/g)) {
    months += Number(number) * (monthsIn[unit] ?? 0);
    seconds += Number(number) * (secondsIn[unit] ?? 0);
  }
  return { column, width: months ? { months } : { seconds } };
}

/**
 * Returns the interval of a column that already holds hours, days or months, or undefined if its times are irregular.
 * @param {number[]} times ascending, in seconds since 1970
 * @returns {Width | undefined}
 */
export function regularWidth(times) {
  if (times.length < 2 || !times.every(Number.isInteger)) return undefined;
  const startWith = (/** @type {string} */ day) => times.every((t) => new Date(t * 1000).toISOString().endsWith(`${day}T00:00:00.000Z`));
  if (startWith("-01-01")) return { months: 12 };
  if (startWith("-01")) return { months: 1 };
  const gaps = times.slice(1).map((t, i) => t - times[i]);
  const least = gaps.reduce((a, b) => Math.min(a, b));
  return gaps.every((gap) => gap % least === 0) ? { seconds: least } : undefined;
}

/**
 * Returns the start of the bucket that is some buckets later.
 * @param {number} start @param {Width} width @param {number} buckets
 */
export function shift(start, width, buckets) {
  if ("seconds" in width) return Math.round((start + buckets * width.seconds) * 1e6) / 1e6;
  const date = new Date(start * 1000);
  return date.setUTCMonth(date.getUTCMonth() + buckets * width.months) / 1000;
}

/**
 * Adds the first and the last bucket of each gap. They draw the same line as all the missing buckets, which may be billions.
 * @param {number[]} times ascending @param {Width} width
 */
export function withGaps(times, width) {
  return times.flatMap((time, i) => {
    if (i === times.length - 1) return [time];
    const [first, last] = [shift(time, width, 1), shift(times[i + 1], width, -1)];
    if (first > last) return [time];
    return first === last ? [time, first] : [time, first, last];
  });
}
