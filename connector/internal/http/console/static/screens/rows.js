// A table's rows: a query, its histogram over time, and the newest rows.

import { aggregate, get, identifier, literal, path, RequestError, readRows, rowsPath, search } from "../api.js";
import { chart } from "../chart.js";
import { h } from "../dom.js";
import { compact, count, duration, nyala, plural, timestamp } from "../format.js";
import { cell } from "../json.js";
import { barsOf, histogram, newest } from "../newest.js";
import { empty, field, href, link, message, needsRight, notice, section, valuesOf, varied } from "../ui.js";

const shown = 100;
/** Characters of a value. A download has all of it. */
const textShown = 2000;

/** The seconds of each period. The default is short, because a period is scanned completely. */
const periods = new Map([
  ["Last hour", 3600],
  ["Last day", 86400],
  ["Last 30 days", 30 * 86400],
  ["All time", 0],
]);

/** When the next read of a followed query is due. Slow queries are repeated less often. */
let [due, round] = [0, 0];

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function rows(c) {
  const name = c.name;
  if (!c.overview.tables?.some((t) => t.name === name)) throw new RequestError(404, `there is no table "${name}"`);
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
  const form = queryForm(c, detail, by, follow);
  const result = await c.memo("result", follow && round, () => read(c, by).catch((error) => ({ error })));
  if ("error" in result) return { ...view, body: [form, notice("bad", message(result.error))] };

  const { where, columns, at } = result;
  // Without an instant, a download is of the present: that of the screen soon leaves the table's history.
  const params = { where, columns: columns.join(), at: c.query.get("at") ? at : "" };
  const download = (/** @type {string} */ format, /** @type {string} */ label) =>
    h(
      "a.button",
      { href: rowsPath(name) + search({ ...params, format }), download: `${name}.${label.toLowerCase()}` },
      `Download ${label}`,
    );
  const flags = [...where.flatMap((w) => ["--where", w]), params.columns && "--columns", params.columns, params.at && "--at", params.at];
  const ordered = by !== undefined && by === detail.range_column;
  return {
    ...view,
    actions: [download("csv-safe", "CSV"), download("parquet", "Parquet")],
    command: nyala("scan", name, ...flags, ordered ? "--newest" : "--limit", String(shown), follow && "--follow"),
    body: [form, results(c, detail, by, result)],
  };
}

/** @param {Context} c */
const periodOf = (c) => [...periods.keys()].find((p) => p === c.query.get("period")) ?? "Last hour";

/** @param {Context} c @param {TableDetail} detail @param {string | undefined} by @param {boolean} follow */
function queryForm(c, detail, by, follow) {
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    const to = href("rows", c.name, valuesOf(/** @type {HTMLFormElement} */ (event.currentTarget)));
    if (to === location.hash) dispatchEvent(new Event("refresh"));
    else location.hash = to;
  }
  const input = (/** @type {string} */ label, /** @type {string} */ name, /** @type {string} */ placeholder) =>
    field(label, name, { value: c.query.get(name) ?? "", placeholder });
  const options = [...periods.keys()].map((p) => h("option", { selected: p === periodOf(c) }, p));
  return h(
    "form.card.query",
    { onsubmit },
    input("Where", "where", `${detail.schema.primary_key[0]} = …`),
    input("Columns", "columns", "all"),
    input("As of", "at", "now, or 5m ago"),
    by && h("label", null, "Period", h("select", { name: "period" }, options)),
    h("label.check", null, h("input", { type: "checkbox", name: "follow", checked: follow }), "Follow"),
    h("button.primary", null, "Run"),
  );
}

/**
 * All requests read the same instant.
 * @param {Context} c @param {string | undefined} by
 */
async function read(c, by) {
  const { name: table, signal, query } = c;
  const began = performance.now();
  const columns = (query.get("columns") ?? "").split(",").flatMap((name) => name.trim() || []);
  const probe = await readRows(table, signal, { at: query.get("at") ?? "", columns: columns.join(), limit: 1 });
  const [at, period] = [probe.at, periods.get(periodOf(c))];
  const names = [...(probe.rows[0]?.keys() ?? [])];
  const where = [query.get("where") ?? ""].filter(Boolean);
  if (by && period) where.push(`${identifier(by)} >= ${literal(timestamp((BigInt(at) / 1000000n - BigInt(period)) * 1000000n))}`);
  const selection = by && { table, signal, by, where, at };
  const bars = selection ? await histogram(selection) : undefined;
  const total = bars?.total ?? (await aggregate(table, signal, { where, at, aggregate: "count" }))[0][0];
  const found = selection && bars ? await newest(selection, bars, names, shown) : [];
  if (found.length < Math.min(total, shown)) {
    const rest = by ? [...where, `${identifier(by)} is null`] : where;
    found.push(...(await readRows(table, signal, { where: rest, at, columns: names.join(), limit: shown - found.length })).rows);
  }
  const took = performance.now() - began;
  due = performance.now() + 9 * took;
  return { where, columns, names, at, bars, total, rows: found, took };
}

/** @param {Context} c @param {TableDetail} detail @param {string | undefined} by @param {Awaited<ReturnType<typeof read>>} r */
function results(c, detail, by, r) {
  if (!r.total) {
    if (!r.names.length) return empty("The table is empty", "Rows appear here as soon as a connector or a direct write adds them.");
    const wider = by && periods.get(periodOf(c)) && link(varied(c, { period: "All time" }), "Search all time");
    return empty(wider ? `No rows match in the ${periodOf(c).toLowerCase()}` : "No rows match", wider || "Change the condition.");
  }
  const types = new Map(detail.schema.columns.map((k) => [k.name, k.type]));
  const kind = (/** @type {string} */ name) => (/^(int|float|decimal)/.test(types.get(name) ?? "") ? ".n" : "");
  const head = r.names.map((name) => h(`th${kind(name)}`, { scope: "col" }, name, h("small", null, types.get(name))));
  const body = r.rows.map((row) =>
    h(
      "tr",
      null,
      r.names.map((name) => h(`td${kind(name)}`, null, value(row, name, types.get(name)))),
    ),
  );
  const grid = h("table", null, h("thead", null, h("tr", null, head)), h("tbody", null, body));
  const part = r.total > r.rows.length && `${by ? "the newest" : "any"} ${count(r.rows.length)} shown · `;
  const summary = [part, `${duration(r.took / 1000)} · as of ${timestamp(BigInt(r.at))}`];
  return [
    !!r.bars?.bars.length && chart({ ...barsOf(r.bars), title: `Rows per ${duration(r.bars.width)} of ${by}`, format: compact }),
    section("Result", [h("strong", null, plural(r.total, "row")), " · ", summary], h("div.card.rows", { tabindex: 0 }, grid)),
  ];
}

/** @param {Row} row @param {string} name @param {string} [type] */
function value(row, name, type) {
  const text = type === "json" && row.get(name) !== "null" ? (row.get(name) ?? null) : cell(row, name);
  if (!text) return h("span.null", null, text === null ? "null" : "empty");
  if (text.length <= 60) return text;
  return h("details", null, h("summary", null, `${text.slice(0, 48)}…`), text.slice(0, textShown), text.length > textShown && "…");
}
