// Explains a query that matches no rows: the table is empty, the condition excludes them all, or the period hides them.

import { readRows } from "../api.js";
import { h } from "../dom.js";
import { periodLabel, rowPresets } from "../period.js";
import { empty, varied } from "../ui.js";

/** @typedef {"table" | "condition" | "period" | "unknown"} Cause */

/**
 * Reports whether any row matches. The node stops at the first.
 * @param {Omit<import("../newest.js").Selection, "by">} selection @param {string} column any, so that only one is read
 */
export async function anyMatch({ table, signal, where, at }, column) {
  const { rows } = await readRows(table, signal, { where, at, columns: column, limit: 1 });
  return rows.length > 0;
}

/**
 * Finds out why a period of a table that has rows matches none. The search of all time may fail although that of the period
 * did not, for example while cold storage is down.
 * @param {Omit<import("../newest.js").Selection, "by">} allTime the query without its period @param {string} column
 * @returns {Promise<Cause>}
 */
export async function causeOutsidePeriod(allTime, column) {
  if (!allTime.where.length) return "period";
  try {
    return (await anyMatch(allTime, column)) ? "period" : "condition";
  } catch {
    return "unknown";
  }
}

/** @param {Context} c @param {Cause} cause @param {Column} [column] the one that the period applies to */
export function noRows(c, cause, column) {
  if (cause === "table") {
    if (c.query.get("at")) return empty("The table was empty at that time", "Clear As of to read its current rows.");
    return empty("The table is empty", "Rows appear here as soon as a connector or a direct write adds them.");
  }
  if (cause === "condition" || !column) {
    return empty("No rows match", `The table has rows, but none meets the condition${column ? ", in any period" : ""}.`);
  }
  const label = periodLabel(c.query, rowPresets);
  const period = rowPresets.has(label) ? `the ${label.toLowerCase()}` : "this period";
  const nulls = column.nullable && ", and also hides the rows in which that is null";
  const scope = ["The period applies to the column ", h("code", null, column.name), nulls, "."];
  const allTime = h("a.button.primary", { href: varied(c, { period: "All time", from: "", to: "", page: "" }) }, "Show all time");
  if (cause === "unknown") return empty(`No rows match in ${period}`, scope, " The search for rows outside it failed.", allTime);
  if (c.query.get("where")) {
    return empty("The period hides all matching rows", `Some rows meet the condition, but none in ${period}. `, scope, allTime);
  }
  return empty("The period hides all rows", `The table has rows, but none in ${period}. `, scope, allTime);
}
