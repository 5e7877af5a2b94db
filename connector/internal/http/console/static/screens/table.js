// The list of tables, and one table: its definition, tablets and exports, and how to query it.

import { actionButton } from "../action.js";
import { get, literal, path, post } from "../api.js";
import { h } from "../dom.js";
import { bytes, capital, clock, count, dateTime, duration, nyala, plural } from "../format.js";
import { sizeColumns, sizeStats, totalBytes } from "../sizes.js";
import {
  badge,
  card,
  empty,
  facts,
  href,
  link,
  needsRight,
  notice,
  paged,
  section,
  snippet,
  soft,
  state,
  stats,
  table,
  tabs,
} from "../ui.js";

/** From worst to best. */
const states = ["leaderless", "under_replicated", "moving", "running", "asleep"];

/** @param {string | undefined} time */
const completeThrough = (time) => (time ? dateTime(time) : soft("unknown"));

/** @param {Table} t */
const completeness = (t) => [
  completeThrough(t.complete_through),
  t.held_by && [" ", badge("warn", capital(t.held_by.cause.replace("_", " ")))],
];

/**
 * @param {Context} c
 * @returns {View}
 */
export function tables(c) {
  const all = c.overview.tables ?? [];
  const isSystem = (/** @type {Table} */ t) => t.name.startsWith("nyala.");
  const sizes = sizeColumns(all);
  /** @param {Table} t */
  const row = (t) => {
    const browse = c.overview.readable.includes(t.name) && link(href("rows", t.name), "Browse rows");
    const size = t.size_unknown ? ["#Rows", ...sizes.heads].map(() => soft("unknown")) : [count(t.rows), ...sizes.cells(t)];
    return [link(href("tables", t.name), t.name), ...size, count(t.tablets), completeness(t), browse];
  };
  const list = (/** @type {Table[]} */ some) =>
    table(["Table", "#Rows", ...sizes.heads, "#Tablets", "Complete through (UTC)", "#"], some.map(row));
  const [own, system] = [all.filter((t) => !isSystem(t)), all.filter(isSystem)];
  const none = c.overview.monitor
    ? empty("No tables yet", h("code", null, "nyala config infer --topic TOPIC"), " proposes one for a topic.")
    : !system.length && empty("No tables", "None of the tables that your token may read exists.");
  const body = [own.length ? paged(c, own, 50, list) : none, system.length > 0 && section("System tables", null, list(system))];
  return { title: "Tables", command: "nyala table list", body };
}

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function tableScreen(c) {
  const { name, overview: o } = c;
  if (!o.monitor) return readersTable(c);
  const readable = o.readable.includes(name);
  /** @type {[TabletSummary[], TableDetail | undefined]} */
  const [tablets, detail] = await Promise.all([
    get("/api/v1/tablets", c.signal, { table: name }),
    readable ? get(path`/api/v1/tables/${name}`, c.signal) : undefined,
  ]);
  const size = o.tables?.find((t) => t.name === name);
  const through = size?.complete_through;
  const exports = (o.exports ?? []).filter((e) => e.table === name);
  const writers = (o.connectors ?? []).filter((k) => k.table === name);
  const inState = (/** @type {string} */ s) => tablets.filter((t) => t.state === s).length;
  const legend = states.map((s) => inState(s) > 0 && h("span.key", null, h(`i.tile.${s}`), state(s), count(inState(s))));
  return {
    title: name,
    trail: [["Tables", href("tables")]],
    actions: [
      o.admin && exports.length > 0 && exportNow(name),
      readable && h("a.button.primary", { href: href("rows", name) }, "Browse rows"),
    ],
    command: `${nyala("table", "describe", name)}\n${nyala("tablet", "list", name)}`,
    body: [
      size?.held_by && notice("warn", `This table is not up to date: ${size.held_by.text}. ${capital(size.held_by.remedy)}.`),
      stats(
        ["Rows", count(size?.rows ?? 0), inState("leaderless") > 0 && "At least: tablets have no leader"],
        ...sizeStats(size ?? { bytes: 0 }, "Of one replica"),
        ["Tablets", count(tablets.length), `${count(inState("asleep"))} asleep`],
        ["Connectors", count(writers.length), writers.map((k) => link(href("connectors", k.name), k.name))],
        through ? ["Complete through", clock(through), `${dateTime(through).slice(0, 10)}, UTC`] : ["Complete through", "Unknown"],
      ),
      section(
        "Tablets",
        legend,
        tablets.length ? [grid(tablets), tabletList(c, tablets)] : empty("No tablets yet", "The first row creates a range."),
      ),
      section("Definition", null, detail ? definition(detail) : needsRight(name)),
      section("Exports", null, exportList(exports)),
      engines(c),
    ],
  };
}

/**
 * The screen without the right monitor, which the tablets, connectors and exports need.
 * @param {Context} c
 * @returns {Promise<View>}
 */
async function readersTable(c) {
  const name = c.name;
  /** @type {View} */
  const view = { title: name, trail: [["Tables", href("tables")]], command: nyala("table", "describe", name), body: needsRight(name) };
  const t = c.overview.tables?.find((t) => t.name === name);
  if (!t) return view;
  const least = t.size_unknown && "At least: some tablets do not respond";
  const figures = stats(["Rows", count(t.rows), least], ...sizeStats(t, least || "Of one replica"), ["Tablets", count(t.tablets)]);
  return {
    ...view,
    actions: h("a.button.primary", { href: href("rows", name) }, "Browse rows"),
    body: [figures, section("Definition", null, definition(await get(path`/api/v1/tables/${name}`, c.signal))), engines(c)],
  };
}

/**
 * A block for each range, with a tile for each bucket. The list below it offers the same links to the keyboard.
 * @param {TabletSummary[]} tablets
 */
function grid(tablets) {
  const largest = tablets.reduce((most, t) => Math.max(most, totalBytes(t)), 0);
  /** @type {Map<string, TabletSummary[]>} */
  const ranges = new Map();
  for (const t of tablets) if (!ranges.get(t.range)?.push(t)) ranges.set(t.range, [t]);
  /** @param {TabletSummary} t */
  const tile = (t) => {
    const size = t.cold_bytes ? `${bytes(t.bytes)} local, ${bytes(t.cold_bytes)} cold` : bytes(t.bytes);
    const title = `Tablet ${t.id}, bucket ${t.bucket} ${t.range}\n${t.state.replace("_", "-")}, ${plural(t.rows, "row")}, ${size}`;
    const shade = Math.ceil((4 * totalBytes(t)) / (largest || 1));
    return h(`a.tile.${t.state}.size${shade}`, { href: href("tablets", t.id), title, tabindex: -1 });
  };
  const labelled = ranges.size <= 32;
  /** @param {[string, TabletSummary[]]} entry */
  const block = ([range, buckets]) =>
    h(
      "div.range",
      null,
      h("div", { style: `--buckets: ${buckets.length % 10 ? Math.min(buckets.length, 8) : 10}` }, buckets.map(tile)),
      labelled && soft(start(range)),
    );
  const span =
    tablets[0].range && `${plural(ranges.size, "range")} from ${start(tablets[0].range)} to ${start(tablets.at(-1)?.range ?? "")}. `;
  const key = h("p.soft", null, span, `Each tile is a tablet, shaded by its size: the largest has ${bytes(largest)}.`);
  return card(h(`div.grid${tablets.length > 256 ? ".dense" : ""}`, { "aria-hidden": "true" }, [...ranges].map(block)), key);
}

/** @param {string} range "[low, high)" */
const start = (range) =>
  range
    .slice(1)
    .split(",")[0]
    .replace("T00:00:00Z", "")
    .replace(/T(\d\d:\d\d):00Z/, " $1");

/** @param {Context} c @param {TabletSummary[]} tablets */
function tabletList(c, tablets) {
  const rank = (/** @type {TabletSummary} */ t) => 2 * Math.min(states.indexOf(t.state), 3) + (t.bytes ? 0 : 1);
  const sorted = [...tablets].sort((a, b) => rank(a) - rank(b));
  const sizes = sizeColumns(tablets);
  /** @param {TabletSummary} t */
  const row = (t) => {
    const place = [start(t.range) || soft("all"), t.bucket];
    return [
      link(href("tablets", t.id), `Tablet ${t.id}`),
      state(t.state),
      t.leader ?? soft("none"),
      ...place,
      count(t.rows),
      ...sizes.cells(t),
    ];
  };
  const heads = ["Tablet", "State", "Leader", "Range from", "#Bucket", "#Rows", ...sizes.heads];
  return paged(c, sorted, 8, (some) => table(heads, some.map(row)));
}

/**
 * Lists each column, followed by the fields of its structs under their paths.
 * @param {Column[]} columns
 * @returns {Column[]}
 */
function withFields(columns, prefix = "") {
  return columns.flatMap((k) => {
    let inner = k;
    while (inner.fields && inner.type !== "struct") inner = inner.fields[inner.fields.length - 1];
    return [{ ...k, name: prefix + k.name }, ...withFields(inner.fields ?? [], `${prefix}${k.name}.`)];
  });
}

/** @param {Column} k */
function typeWithRules(k) {
  const rules = Object.entries({ merge: k.merge, by: k.by, round: k.round, from: k.from, set: k.set }).filter(([, value]) => value);
  return [k.type, ...rules.map((rule) => rule.join(" "))].join(", ");
}

/** @param {TableDetail} d */
function definition(d) {
  const key = d.schema.primary_key;
  const columns = withFields(d.schema.columns).map((k) => [
    k.name,
    h("code", null, typeWithRules(k)),
    key.includes(k.name) ? badge("plain", "Key") : k.nullable && soft("nullable"),
  ]);
  const hashes = [d, ...(d.more_hashes ?? [])]
    .filter((r) => r.hash?.length)
    .map((r) => `${r.hash?.join(", ")} into ${plural(r.buckets, "bucket")}`);
  const layout = facts(
    ["Primary key", key.join(", ")],
    ["Hash", hashes.join("; ")],
    ["Range column", d.range_column],
    ["Version column", d.version_column],
    ["Retention", d.retain ?? (d.expire ? "until rows expire" : "forever")],
    ["Cold ranges", d.cold && (d.cold.none ? "none" : `move ${d.cold.after} after their end, to ${d.cold.to}`)],
    ["Rows expire", d.expire?.text ?? "never"],
    ["History", d.history.replace(/(?<=[hm])0m|(?<=m)0s/g, "")],
    ["Replicas", d.replicas],
  );
  return h("div.pair", null, h("div.plain-list", null, table(["Column", "Type", "#"], columns)), card(layout));
}

/** @param {Export[]} exports */
function exportList(exports) {
  if (!exports.length)
    return empty("No scheduled export", "An ", h("code", null, "exports"), " entry in the definition keeps a copy in a lake.");
  const rows = exports.map((e) => [
    e.to,
    state(e.state),
    duration(e.every_seconds),
    e.last ? `${duration(e.lag_seconds)} ago` : soft("never"),
    e.last && count(e.last.rows),
    completeThrough(e.complete_through),
    e.reason || lackingChanges(e),
  ]);
  return table(["*Destination", "State", "#Every", "#Last", "#Rows", "Complete through (UTC)", "*Reason"], rows);
}

/** @param {Export} e */
function lackingChanges(e) {
  const changes = e.last?.folders?.lacking_changes;
  return changes ? `The folders lack at least ${plural(changes, "later change")}` : undefined;
}

/** @param {string} name */
function exportNow(name) {
  const url = `${location.origin}/api/v1/exports?table=${encodeURIComponent(name)}`;
  return actionButton("Export now", {
    title: `Export ${name}`,
    label: "Export",
    effect: "This runs the table's scheduled exports now, and waits for them.",
    command: () => `curl -X POST '${url}'`,
    apply: () => post("/api/v1/exports", { table: name }).then((done) => `Finished ${plural(done.length, "export")}.`),
  });
}

/**
 * The settings are those of docs/query/engines.md and docs/operate/security.md.
 * @param {Context} c
 */
function engines(c) {
  const [url, secured] = [`${location.origin}/iceberg`, c.overview.secured];
  const [namespace, name] = c.name.startsWith("nyala.") ? ["system", c.name.slice(6)] : ["main", c.name];
  const query = (/** @type {string} */ quoted) => `SELECT * FROM nyala.${namespace}.${quoted} LIMIT 10;`;
  const spark = ["type=rest", `uri=${url}`, "cache-enabled=false", ...(secured ? ["token=TOKEN"] : [])];
  /** @type {Record<string, (string | false)[]>} */
  const lines = {
    duckdb: [
      secured && "SET ca_cert_file = 'ca.crt';\nCREATE SECRET n (TYPE iceberg, TOKEN 'TOKEN');",
      `ATTACH '' AS nyala (TYPE iceberg, ENDPOINT ${literal(url)}, ${secured ? "SECRET n" : "AUTHORIZATION_TYPE 'none'"}, DEFAULT_SCHEMA 'main');`,
      "SET TimeZone = 'UTC';",
      query(`"${name}"`),
    ],
    spark: [
      "# spark-defaults.conf, with the jars iceberg-spark-runtime and iceberg-aws-bundle",
      "spark.sql.catalog.nyala=org.apache.iceberg.spark.SparkCatalog",
      ...spark.map((setting) => `spark.sql.catalog.nyala.${setting}`),
      `# ${query(`\`${name}\``)}`,
    ],
    trino: [
      "# etc/catalog/nyala.properties\nconnector.name=iceberg\niceberg.catalog.type=rest",
      `iceberg.rest-catalog.uri=${url}\niceberg.rest-catalog.vended-credentials-enabled=true`,
      secured && "iceberg.rest-catalog.security=OAUTH2\niceberg.rest-catalog.oauth2.token=TOKEN",
      `fs.native-s3.enabled=true\ns3.endpoint=${location.origin}\ns3.region=us-east-1\ns3.path-style-access=true`,
      `# ${query(`"${name}"`)}`,
    ],
  };
  const chosen = Object.entries(lines).find(([engine]) => engine === c.query.get("engine"))?.[1] ?? lines.duckdb;
  const choices = tabs(c, "engine", [
    ["duckdb", "DuckDB"],
    ["spark", "Spark"],
    ["trino", "Trino"],
  ]);
  return section("Query it with SQL", choices, snippet(chosen.filter(Boolean).join("\n")));
}
