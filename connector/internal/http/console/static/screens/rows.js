// A table's rows: a query, and either its groups, or its histogram over time and the newest rows.

import { aggregate, get, identifier, literal, path, RequestError, readRows, rowsPath, search } from "../api.js";
import { chart } from "../chart.js";
import { h } from "../dom.js";
import { compact, count, duration, nyala, plural, timestamp } from "../format.js";
import { cell } from "../json.js";
import { barsOf, histogram, newest } from "../newest.js";
import { periodOf, picker, rowPresets, zoom } from "../period.js";
import { timeSeries } from "../series.js";
import { field, href, message, needsRight, notice, paged, section, tabs, valuesOf, varied, visit } from "../ui.js";
import { groupCharts } from "./group-charts.js";
import { anyMatch, causeOutsidePeriod, noRows } from "./no-rows.js";

const shown = 100;
/** Characters of a value. A download has all of it. */
const textShown = 2000;

/** When the next read of a followed query is due. Slow queries are repeated less often. */
let [due, round] = [0, 0];

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function rows(c) {
  const name = c.name;
  if (c.overview.monitor && !c.overview.tables?.some((t) => t.name === name)) throw new RequestError(404, `there is no table "${name}"`);
  /** @type {View} */
  const view = {
    title: `Rows of ${name}`,
    heading: "Rows",
    trail: [
      ["Tables", href("tables")],
      [name, href("tables", name)],
    ],
    command: nyala("scan", name),
    body: needsRight(name),
  };
  if (!c.overview.readable.includes(name)) return view;
  /** @type {TableDetail} */
  const detail = await c.memo("detail", 0, () => get(path`/api/v1/tables/${name}`, c.signal));
  const times = detail.schema.columns.filter((k) => k.type === "timestamp").map((k) => k.name);
  const by = times.find((t) => t === detail.range_column) ?? times.at(0);
  const follow = c.query.get("follow") === "on" && !c.query.get("at");
  if (follow && performance.now() >= due) round++;
  const form = queryForm(c, detail, follow);
  const period = by && picker(c, rowPresets, `The period applies to the column ${by}. All its rows are scanned.`);
  const result = await c.memo("result", follow && round, () => read(c, detail, by).catch((error) => ({ error })));
  if ("error" in result) return { ...view, actions: period, body: [form, notice("bad", message(result.error))] };

  const { where, columns, group_by, at } = result;
  // Without an instant, a download is of the present: that of the screen soon leaves the table's history.
  const params = { where, columns, group_by, aggregate: result.aggregate, at: c.query.get("at") ? at : "" };
  const download = (/** @type {string} */ format, /** @type {string} */ label) =>
    h(
      "a.button",
      { href: rowsPath(name) + search({ ...params, format }), download: `${name}.${label.toLowerCase()}` },
      `Download ${label}`,
    );
  const flags = Object.entries(params).flatMap(([name, values]) =>
    [values].flat().flatMap((v) => (v ? [`--${name.replace("_", "-")}`, v] : [])),
  );
  const ordered = by !== undefined && by === detail.range_column;
  if (!result.aggregate) flags.push(ordered ? "--newest" : "--limit", String(shown), follow ? "--follow" : "");
  return {
    ...view,
    actions: [period, download("csv-safe", "CSV"), download("parquet", "Parquet")],
    command: nyala("scan", name, ...flags),
    body: [form, results(c, detail, by, result)],
  };
}

/** @param {Context} c @param {TableDetail} detail @param {boolean} follow */
function queryForm(c, detail, follow) {
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    visit(varied(c, { follow: "", page: "", ...valuesOf(/** @type {HTMLFormElement} */ (event.currentTarget)) }));
  }
  const input = (/** @type {string} */ label, /** @type {string} */ name, /** @type {string} */ placeholder) =>
    field(label, name, { value: c.query.get(name) ?? "", placeholder });
  const { columns, primary_key: key } = detail.schema;
  const time = columns.find((k) => k.type === "timestamp");
  const examples = [(columns.find((k) => k.type === "string") ?? columns[0]).name, time && `bucket(${time.name},1h)`].filter(Boolean);
  return h(
    "form.card.query",
    { onsubmit },
    input("Where", "where", `${key[0]} = …`),
    input("Columns", "columns", "all"),
    input("As of", "at", "now, or 5m ago"),
    input("Group by", "group_by", `none, or such as ${examples.join(", ")}`),
    input("Aggregate", "aggregate", "count, sum(x), max(x)"),
    h(
      "div.run",
      null,
      h("label.check", null, h("input", { type: "checkbox", name: "follow", checked: follow }), "Follow"),
      h("button.primary", null, "Run"),
    ),
  );
}

/**
 * All requests read the same instant.
 * @param {Context} c @param {TableDetail} detail @param {string | undefined} by
 */
async function read(c, detail, by) {
  const { name: table, signal, query } = c;
  const began = performance.now();
  const text = (/** @type {string} */ name) => query.get(name) ?? "";
  const columns = text("columns")
    .split(",")
    .flatMap((name) => name.trim() || [])
    .join();
  const terms = { group_by: text("group_by"), aggregate: text("aggregate") || (text("group_by") && "count") };
  if (columns && terms.aggregate) throw new Error("groups have their own columns: clear Columns, or else Group by and Aggregate");
  const {
    at,
    rows: [any],
  } = await readRows(table, signal, { at: text("at"), columns, limit: 1 });
  const now = Number(BigInt(at) / 1000000n);
  const period = by ? periodOf(query, rowPresets, now) : { from: -Infinity, to: Infinity };
  const condition = [text("where")].filter(Boolean);
  const bounds = by ? boundsOf(by, period) : [];
  const where = [...condition, ...bounds];
  const selection = { table, signal, where, at };
  const found = await (terms.aggregate ? readGroups(selection, terms) : readNewest(selection, by, [...(any?.keys() ?? [])]));

  // Aggregates without groups are one row even if nothing matches, such as a count of 0 that only the period causes.
  const probed = detail.schema.primary_key[0];
  const ungrouped = !!terms.aggregate && !terms.group_by;
  const matches = ungrouped && bounds.length ? await anyMatch(selection, probed) : found.total > 0;
  /** @type {import("./no-rows.js").Cause | undefined} */
  let noRowsCause;
  if (!matches && !any) noRowsCause = "table";
  else if (!matches) noRowsCause = bounds.length ? await causeOutsidePeriod({ ...selection, where: condition }, probed) : "condition";

  const took = performance.now() - began;
  due = performance.now() + 9 * took;
  const series = timeSeries({ rows: found.rows, groupBy: terms.group_by, types: typesOf(detail), by, period, now });
  return { ...found, ...terms, where, columns, at, took, noRowsCause, series, boundedBy: bounds.length ? by : undefined };
}

/**
 * Returns the conditions that select a period.
 * @param {string} by @param {Period} period
 */
function boundsOf(by, { from, to }) {
  const bound = (/** @type {string} */ op, /** @type {number} */ t) =>
    Number.isFinite(t) ? [`${identifier(by)} ${op} ${literal(timestamp(BigInt(t) * 1000000n))}`] : [];
  return [...bound(">=", from), ...bound("<", to)];
}

/** @param {TableDetail} detail */
const typesOf = (detail) => new Map(detail.schema.columns.map((k) => [k.name, k.type]));

/**
 * @typedef {Omit<import("../newest.js").Selection, "by">} Selection
 * @typedef {{ total: number, rows: Row[], bars?: import("../newest.js").Histogram }} Found
 * @typedef {Awaited<ReturnType<typeof read>>} Result
 */

/**
 * @param {Selection} s @param {string | undefined} by @param {string[]} names
 * @returns {Promise<Found>}
 */
async function readNewest(s, by, names) {
  const { table, signal, where, at } = s;
  const bars = by ? await histogram({ ...s, by }) : undefined;
  const total = bars?.total ?? (await aggregate(table, signal, { where, at, aggregate: "count" }))[0][0];
  const rows = by && bars ? await newest({ ...s, by }, bars, names, shown) : [];
  if (rows.length < Math.min(total, shown)) {
    const rest = by ? [...where, `${identifier(by)} is null`] : where;
    rows.push(...(await readRows(table, signal, { where: rest, at, columns: names.join(), limit: shown - rows.length })).rows);
  }
  return { total, bars, rows: rows.map((row) => new Map(names.map((name) => [name, row.get(name) ?? "null"]))) };
}

/**
 * Reads all groups, because the node sorts them only by their keys. It rejects more than 100,000. The request has no
 * limit, and a truncated response is an error, so the charts never show a part of the result.
 * @param {Selection} s @param {Params} terms
 * @returns {Promise<Found>}
 */
async function readGroups({ table, signal, where, at }, terms) {
  const { rows } = await readRows(table, signal, { where, at, ...terms });
  return { total: rows.length, rows };
}

/** @param {Context} c @param {TableDetail} detail @param {string | undefined} by @param {Result} r */
function results(c, detail, by, r) {
  const periodColumn = detail.schema.columns.find((k) => k.name === by);
  const explanation = r.noRowsCause && noRows(c, r.noRowsCause, periodColumn);
  if (!r.total) return explanation;
  const types = typesOf(detail);
  const part = r.total > r.rows.length && `${by ? "the newest" : "any"} ${count(r.rows.length)} shown · `;
  const total = h("strong", null, plural(r.total, r.aggregate ? "group" : "row"));
  const summary = h("span", null, total, " · ", part, `${duration(r.took / 1000)} · as of ${timestamp(BigInt(r.at))}`);
  if (r.aggregate) return [explanation, r.series && groupCharts(c, r.series, r.boundedBy), groups(c, r, types, summary)];
  const title = `Rows per ${duration(r.bars?.width ?? 0)} of ${by}`;
  return [
    !!r.bars?.bars.length && chart({ ...barsOf(r.bars), title, format: compact, zoom: zoom(c) }),
    section("Result", summary, grid(r.rows, types)),
  ];
}

/** @param {Context} c @param {Result} r @param {Map<string, string>} types @param {Child} summary */
function groups(c, r, types, summary) {
  // A field is named as its term was written, and a term may contain commas.
  const first = [...r.rows[0].keys()].find((name) => r.aggregate.startsWith(name) && /^\s*(,|$)/.test(r.aggregate.slice(name.length)));
  const sortable = first !== undefined && r.total > 1 && isNumeric(r.rows, first);
  const size = (/** @type {Row} */ row) => Number(cell(row, first ?? "") ?? -Infinity);
  const sorted = sortable && c.query.get("order") === "largest" ? [...r.rows].sort((a, b) => size(b) - size(a) || 0) : r.rows;
  const orders =
    sortable &&
    tabs(c, "order", [
      ["", "By key"],
      ["largest", `Largest ${first} first`],
    ]);
  return section(
    "Result",
    [summary, orders],
    paged(c, sorted, shown, (some) => grid(some, types)),
  );
}

/** @param {Row[]} rows @param {string} name */
const isNumeric = (rows, name) => rows.every((row) => /^(-?\d|null$)/.test(row.get(name) ?? ""));

/** @param {Row[]} rows @param {Map<string, string>} types of the table's columns; a path or a term has none */
function grid(rows, types) {
  const columns = [...(rows[0]?.keys() ?? [])].map((name) => {
    const type = types.get(name);
    return { name, type, kind: (type ? /^(int|float|decimal)/.test(type) : isNumeric(rows, name)) ? ".n" : "" };
  });
  const head = columns.map((k) => h(`th${k.kind}`, { scope: "col" }, k.name, h("small", null, k.type)));
  const cells = (/** @type {Row} */ row) => columns.map((k) => h(`td${k.kind}`, null, value(row, k.name, k.type)));
  const body = rows.map((row) => h("tr", null, cells(row)));
  return h("div.card.rows", { tabindex: 0 }, h("table", null, h("thead", null, h("tr", null, head)), h("tbody", null, body)));
}

/** @param {Row} row @param {string} name @param {string} [type] */
function value(row, name, type) {
  const text = type === "json" && row.get(name) !== "null" ? (row.get(name) ?? null) : cell(row, name);
  if (!text) return h("span.null", null, text === null ? "null" : "empty");
  if (text.length <= 60) return text;
  return h("details", null, h("summary", null, `${text.slice(0, 48)}…`), text.slice(0, textShown), text.length > textShown && "…");
}
