// Dead letters by connector and reason, the newest of them, and gaps.

import { actionButton } from "../action.js";
import { aggregate, literal, post, readRows } from "../api.js";
import { h } from "../dom.js";
import { ago, count, dateTime, nyala, plural } from "../format.js";
import { cell } from "../json.js";
import { histogram, newest } from "../newest.js";
import { empty, field, href, link, needsRight, notice, orError, section, state, table } from "../ui.js";

export const letters = "nyala.dead_letters";
export const keyColumns = ["topic_id", "partition", "offset", "connector"];
const [replays, gaps] = ["nyala.replays", "nyala.gaps"];
const shown = 25;
/** More than the decoders have. It bounds the requests if reasons have no code. */
const codesMax = 40;

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function deadLetters(c) {
  const o = c.overview;
  const [connector, code] = [c.query.get("connector") ?? "", c.query.get("code") ?? ""];
  const view = { title: "Dead letters", command: "nyala dead-letters list\nnyala gaps" };
  /** Reads again when a table has changed, and at most every ten seconds. */
  const cached = /** @template T @param {string} name @param {() => Promise<T>} load */ async (name, load) => {
    const sizes = () =>
      Promise.resolve(
        o.tables
          ?.filter((t) => t.name.startsWith("nyala."))
          .map((t) => [t.rows, t.bytes])
          .join(),
      );
    return c.memo(name, await c.memo("sizes", Math.floor(Date.now() / 10000), sizes), load);
  };
  const gapList = section(
    "Gaps",
    "Offsets that were never read",
    o.readable.includes(gaps) ? await orError(cached(gaps, () => readGaps(c)).then(gapTable)) : needsRight(gaps),
  );
  if (!o.readable.includes(letters)) return { ...view, body: [needsRight(letters), gapList] };

  const groups = await cached("groups", () => readGroups(c));
  if (!groups.length) {
    return { ...view, body: [empty("No dead letters", "A record that does not fit its table appears here, with the reason."), gapList] };
  }
  const where = [connector && `connector = ${literal(connector)}`, code && hasCode(code)].filter(Boolean);
  const list = await cached("newest", () => readNewest(c, where));
  /** @param {(typeof groups)[0]} g */
  const groupRow = (g) => {
    const filter = link(href("dead-letters", "", { connector: g.connector, code: g.code }), g.code);
    return [filter, g.connector, count(g.letters), ago(g.last, o.time), g.example.slice(g.code.length + 1)];
  };
  const filtered = where.length > 0 && [
    `Only ${[code, connector].filter(Boolean).join(" of ")} · `,
    link(href("dead-letters"), "Show all"),
  ];
  return {
    ...view,
    actions: o.admin && replayAll(connector),
    body: [
      section(
        "By reason",
        "Including replayed ones",
        table(["Reason", "Connector", "#Count", "#Last", "*Latest example"], groups.map(groupRow)),
      ),
      section("Newest", filtered, letterTable(list)),
      gapList,
    ],
  };
}

/**
 * A reason is a code, a colon and a detail. The semicolon is the character after the colon.
 * @param {string} code
 */
const hasCode = (code) => `(reason = ${literal(code)} or reason >= ${literal(`${code}:`)} and reason < ${literal(`${code};`)})`;

/**
 * Finds one code at a time. Grouping by the reason itself could have a group for each record.
 * @param {Context} c
 */
async function readGroups(c) {
  /** @type {string[]} */
  const others = [];
  const groups = [];
  while (others.length < codesMax) {
    const { rows } = await readRows(letters, c.signal, { where: others, columns: "reason", limit: 1 });
    if (!rows.length) break;
    const [code] = (cell(rows[0], "reason") ?? "").split(":");
    const params = { where: hasCode(code), group_by: "connector", aggregate: "count,max(time),last(reason,time)" };
    for (const [connector, n, last, example] of await aggregate(letters, c.signal, params)) {
      groups.push({ code, connector, letters: n, last, example });
    }
    others.push(`not ${hasCode(code)}`);
  }
  return groups.sort((a, b) => b.letters - a.letters || a.code.localeCompare(b.code));
}

/** @param {Context} c @param {string} table @param {string[]} where @param {string[]} columns */
async function readLatest(c, table, where, columns) {
  const { at } = await readRows(table, c.signal, { columns: "time", limit: 1 });
  const selection = { table, signal: c.signal, by: "time", where, at };
  const bars = await histogram(selection);
  return { total: bars.total, rows: await newest(selection, bars, columns, shown) };
}

/** @param {Context} c @param {string[]} where */
async function readNewest(c, where) {
  const { rows } = await readLatest(c, letters, where, [...keyColumns, "topic", "reason"]);
  const states = await readStates(c, rows);
  return rows.map((row, i) => ({ row, replay: states[i] }));
}

/**
 * Returns the state of each dead letter, as nyala dead-letters list does. It is empty if the token cannot read it.
 * @param {Context} c @param {Row[]} rows
 */
export async function readStates(c, rows) {
  if (!rows.length || !c.overview.readable.includes(replays)) return [];
  const key = (/** @type {Row} */ row) => keyColumns.map((name) => row.get(name)).join();
  const where = keyColumns.map((name) => `"${name}" in (${[...new Set(rows.map((row) => literal(cell(row, name) ?? "")))].join()})`);
  const read = await readRows(replays, c.signal, { where, columns: [...keyColumns, "replayed", "note"].join() });
  const claims = new Map(read.rows.map((row) => [key(row), row]));
  return rows.map((row) => {
    const claim = claims.get(key(row));
    if (!claim) return "new";
    return cell(claim, "replayed") === null ? "replaying" : cell(claim, "note") === null ? "replayed" : "dropped";
  });
}

/** @param {{ row: Row, replay?: string }[]} list */
function letterTable(list) {
  const rows = list.map(({ row, replay }) => {
    const [id, partition, offset, connector, topic, time, reason] = [...keyColumns, "topic", "time", "reason"].map(
      (n) => cell(row, n) ?? "",
    );
    const to = href("dead-letters", `${id}:${partition}:${offset}`, { connector });
    return [link(to, `${topic}:${partition}:${offset}`), dateTime(time), replay && state(replay), reason];
  });
  return rows.length ? table(["Record", "Time (UTC)", "State", "*Reason"], rows) : empty("None match", "They may have been deleted.");
}

/** @param {Context} c */
const readGaps = (c) => readLatest(c, gaps, [], ["connector", "topic", "partition", "first", "next", "reason"]);

/** @param {{ total: number, rows: Row[] }} found */
function gapTable({ total, rows }) {
  if (!rows.length) return empty("No gaps", "Offsets appear here if Kafka deleted them unread, or a seek or start_from skipped them.");
  const cells = rows.map((row) => {
    const [connector, topic, partition, first, next, reason, time] = [
      "connector",
      "topic",
      "partition",
      "first",
      "next",
      "reason",
      "time",
    ].map((n) => cell(row, n) ?? "");
    return [`${topic} / ${partition}`, connector, count(first), count(BigInt(next) - BigInt(first)), dateTime(time), reason];
  });
  const more = total > rows.length && h("p.soft", null, `The newest ${rows.length} of ${count(total)}.`);
  return [table(["Partition", "Connector", "#First offset", "#Offsets", "Time (UTC)", "*Reason"], cells), more];
}

export const replayEffect = "Records that fit the current settings are written, once. Each may overwrite a newer row with the same key.";

/** @param {string} connector */
function replayAll(connector) {
  return actionButton("Replay", {
    title: "Replay dead letters",
    label: "Replay",
    effect: `${replayEffect} A replay covers all reasons.`,
    fields: [
      field("Connector", "connector", { value: connector, placeholder: "all" }),
      field("At most", "limit", { type: "number", min: 1, max: 100000, value: 10000, required: true }),
    ],
    command: (v) => nyala("dead-letters", "replay", v.connector && "--connector", v.connector, v.limit && "--limit", v.limit),
    preview: previewReplay,
  });
}

/**
 * @param {Params} selection
 * @returns {Promise<import("../action.js").Plan>}
 */
export async function previewReplay(selection) {
  /** @param {Params} params */
  async function replay(params) {
    /** @type {Replay} */
    const result = await post("/api/v1/dead-letters/replay", { ...selection, ...params });
    if (!result.done) throw new Error(result.error ?? "the replay ended early: run it again to finish it");
    return result;
  }
  const dry = await replay({ dry_run: "true" });
  const rejected = (dry.refused ?? []).map((r) => [count(r.letters), r.reason]);
  const body = [
    notice(dry.replayed ? "warn" : "plain", `${count(dry.replayed)} of ${plural(dry.letters, "dead letter")} would be written.`),
    rejected.length > 0 && table(["#Still rejected", "*Example"], rejected),
  ];
  const apply = () => replay({}).then((r) => `Wrote ${count(r.replayed)} of ${plural(r.letters, "dead letter")}.`);
  return { body, apply: dry.replayed ? apply : undefined };
}
