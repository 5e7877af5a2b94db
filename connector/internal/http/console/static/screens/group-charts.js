// The charts above a result that is grouped by time, and what they leave out.

import { chart } from "../chart.js";
import { h } from "../dom.js";
import { anyNumber, count, plural } from "../format.js";
import { zoom } from "../period.js";

/** @typedef {import("../series.js").TimeSeries} TimeSeries */

/** @param {Context} c @param {TimeSeries} t @param {string} [periodColumn] absent if the result is of all time */
export function groupCharts(c, t, periodColumn) {
  const charts = t.charts.map(({ term, series }) =>
    chart({
      title: `${term} by ${[t.timeKey, ...t.otherKeys].join(", ")}`,
      times: t.times,
      series: series.map((s, i) => ({ ...s, color: `series${i + 1}` })),
      approximate: t.incomplete,
      format: anyNumber,
      least: /^count\b/i.test(term) ? 1 : 0,
      legend: true,
      zoom: t.followsPeriod ? zoom(c) : undefined,
    }),
  );
  const notes = notesOn(t, periodColumn).map((note) => h("p.soft", null, note));
  return h("div.group-charts", { "data-key": "charts" }, charts, notes.length > 0 && h("div.notes", null, notes));
}

/** @param {TimeSeries} t @param {string} [periodColumn] */
function notesOn({ charts, omitted, incomplete, followsPeriod }, periodColumn) {
  const [{ term, series }] = charts;
  const notes = [];
  if (omitted.series) {
    const all = count(series.length + omitted.series);
    notes.push(`Only ${series.length} of ${all} series are drawn: those with the largest totals of ${term}. The table has all of them.`);
  }
  if (omitted.terms.length) notes.push(`Only in the table: ${omitted.terms.join(", ")}.`);
  if (omitted.timeless) notes.push(`Not drawn: ${plural(omitted.timeless, "group")} whose time is null.`);
  if (omitted.nonNumbers) notes.push("Not drawn: values that are not finite numbers.");
  if (incomplete.includes(true)) {
    notes.push("A dashed line or a hollow point marks an incomplete bucket: the period covers only a part of it, or it has not ended.");
  }
  if (periodColumn && !followsPeriod) notes.push(`Each point includes only the rows whose ${periodColumn} is in the period.`);
  return notes;
}
