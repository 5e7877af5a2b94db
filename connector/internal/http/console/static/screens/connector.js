// The list of connectors, and one connector: why it is behind.

import { actionButton } from "../action.js";
import { backlog, diagnose, isBlocked, lostQuorum } from "../advice.js";
import { get, path, post, RequestError } from "../api.js";
import { chart } from "../chart.js";
import { h } from "../dom.js";
import { capital, clock, compact, count, duration, nyala, plural, rate } from "../format.js";
import { recentRates, timeline } from "../history.js";
import { chartPresets, periodOf, picker, zoom } from "../period.js";
import {
  badge,
  card,
  empty,
  facts,
  field,
  href,
  link,
  message,
  notice,
  orError,
  paged,
  section,
  soft,
  state,
  stats,
  table,
} from "../ui.js";

export const noConnectors = () =>
  empty("No connectors yet", "Add one to the definition, then run ", h("code", null, "nyala apply FILE"), ".");

/**
 * Sorts by state and then by name. Lag would reorder the list at each refresh.
 * @param {Connector[]} list
 */
export function byUrgency(list) {
  const rank = (/** @type {Connector} */ k) => (k.state === "failed" || k.partitions?.some(isBlocked) ? 0 : k.state === "running" ? 2 : 1);
  return [...list].sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
}

/**
 * Returns the time picker of the charts, and their period. problem says why there is nothing to draw.
 * @param {Context} c
 * @returns {{ picker: Child, period?: Period, problem?: Child }}
 */
export function chartPeriod(c) {
  const [now, first] = [Date.parse(c.overview.time) / 1000, c.history.samples[0]?.time];
  const reach = "Nodes keep an hour of samples.";
  const control = picker(c, chartPresets, `${reach} Drag over a chart to zoom in.`);
  try {
    const period = periodOf(c.query, chartPresets, now);
    const steps = timeline(c.history, "", now, period).axis.times.length;
    const start = first > period.from + 60 && h("span", { "data-key": "start" }, `Samples start at ${clock(first * 1000)} UTC`);
    return {
      picker: [start, control],
      period,
      problem: steps < 2 && notice("plain", `This period has too few samples for a chart. ${reach}`),
    };
  } catch (error) {
    return { picker: control, problem: notice("bad", message(error)) };
  }
}

/** @param {Context} c @param {Connector} k */
export const connectorState = (c, k) => state(k.state === "starting" && lostQuorum(c.overview.problems ?? []) ? "no_quorum" : k.state);

/** @param {Lag} l */
const lagCells = (l) => (l.lag_unknown ? [soft("unknown"), soft("unknown")] : [count(l.lag_records), duration(l.lag_seconds)]);

/**
 * @param {Context} c
 * @returns {View}
 */
export function connectors(c) {
  const all = byUrgency(c.overview.connectors ?? []);
  /** @param {Connector} k */
  const row = (k) => {
    const names = [link(href("connectors", k.name), k.name), link(href("tables", k.table), k.table)];
    return [...names, connectorState(c, k), diagnose(k, c.overview.problems ?? [])[1], count(k.partitions?.length ?? 0), ...lagCells(k)];
  };
  const heads = ["Connector", "Table", "State", "Summary", "#Partitions", "#Lag", "#Behind by"];
  const body = all.length ? paged(c, all, 50, (some) => table(heads, some.map(row))) : noConnectors();
  return { title: "Connectors", command: "nyala connector list", body };
}

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function connector(c) {
  const o = c.overview;
  const k = o.connectors?.find((k) => k.name === c.name);
  if (!k) throw new RequestError(404, `there is no connector "${c.name}"`);
  const [now, chosen] = [Date.parse(o.time) / 1000, chartPeriod(c)];
  const t = timeline(c.history, k.name, now, chosen.period);
  const axis = { ...t.axis, zoom: zoom(c) };
  const [tone, headline, explanation] = diagnose(k, o.problems ?? [], recentRates(timeline(c.history, k.name, now)));
  const { unread, writing } = backlog(k);
  const [lag, behind] = lagCells(k);
  const series = [
    { label: "Produced", values: t.produced, color: "second" },
    { label: "Consumed", values: t.consumed, color: "accent" },
  ];
  const charts = [
    chart({ ...axis, title: "Records", series, format: rate }),
    chart({ ...axis, title: "Lag in records", series: [{ values: t.lag }], format: compact, least: 10 }),
    chart({ ...axis, title: "Freshness", series: [{ values: t.freshness }], format: duration, least: 0.1 }),
    chart({ ...axis, title: "Dead letters", series: [{ values: t.deadLetters }], format: rate }),
  ];
  const dashed = t.axis.approximate.includes(true) && "Dashed: a rebalance, or a node's samples are missing";
  return {
    title: k.name,
    heading: [k.name, connectorState(c, k)],
    trail: [["Connectors", href("connectors")]],
    actions: o.admin && actions(k),
    command: "nyala connector list\nnyala offsets",
    body: [
      notice(tone, h("h2", null, headline), h("p", null, explanation)),
      stats(
        [
          "Lag",
          lag,
          [k.kafka ? `Records of Kafka cluster ${k.kafka} not yet in ` : "Records not yet in ", link(href("tables", k.table), k.table)],
        ],
        ["Behind by", behind, "Age of the oldest of them"],
        ["Waiting for Kafka or decoding", k.lag_unknown ? soft("unknown") : count(unread), "Not fetched or decoded yet"],
        ["Waiting for the log", k.lag_unknown ? soft("unknown") : count(writing), "Decoded, not replicated yet"],
      ),
      section("Recent history", chosen.picker, chosen.problem || [h("div.pair", null, charts), dashed && h("p.aside", null, dashed)]),
      section("Partitions", "Worst first", partitions(c, k.partitions ?? [])),
      section("Settings", `Version ${k.decision} of the settings is active`, await orError(settings(c, k))),
    ],
  };
}

/** @param {Context} c @param {Partition[]} list */
function partitions(c, list) {
  if (!list.length) return empty("No partitions", "They appear once Kafka has listed the connector's topics.");
  // Lag counts in coarse steps, so that rows keep their positions while the connector keeps up.
  const badness = (/** @type {Partition} */ p) =>
    (isBlocked(p) ? 1000 : 0) + (p.state === "running" ? 0 : 100) + Math.floor(Math.log2(1 + p.lag_seconds / 5));
  const offset = (/** @type {Int} */ n) => (BigInt(n) < 0n ? soft("unknown") : count(n));
  /** @param {Partition} p */
  const row = (p) => {
    const mark = p.held ? badge("bad", "Blocked") : state(p.state);
    return [`${p.topic} / ${p.partition}`, mark, p.node || soft("none"), offset(p.checkpoint), offset(p.end), ...lagCells(p), p.reason];
  };
  const heads = ["Partition", "State", "Node", "#Checkpoint", "#End", "#Lag", "#Behind by", "*Reason"];
  const sorted = [...list].sort((a, b) => badness(b) - badness(a));
  return paged(c, sorted, 25, (some) => table(heads, some.map(row)));
}

/** @param {Context} c @param {Connector} k */
async function settings(c, k) {
  /** @type {Record<string, string>} */
  const config = await c.memo("settings", k.decision, () => get(path`/connect/connectors/${k.name}/config`, c.signal));
  const shown = Object.entries(config).filter(([key]) => key !== "name" && key !== "connector.class");
  return card(facts(...shown.map(([key, value]) => /** @type {[string, Child]} */ ([key, h("code", null, value)]))));
}

/** @param {Connector} k */
function actions(k) {
  /** @param {string} label @param {string} effect @param {string} result */
  const simple = (label, effect, result) => {
    const verb = label.toLowerCase();
    const apply = () => post(path`/api/v1/connectors/${k.name}/${verb}`).then(() => result);
    return actionButton(label, { title: `${label} ${k.name}`, label, effect, command: () => nyala("connector", verb, k.name), apply });
  };
  return [
    ["suspended", "stopped", "pausing"].includes(k.state)
      ? simple("Resume", "It continues at its checkpoints.", "The connector is resuming.")
      : simple(
          "Pause",
          "It finishes the records in flight, then reads nothing. Kafka's retention still applies.",
          "The connector is pausing.",
        ),
    simple("Restart", "It restarts on all nodes, and retries its stopped partitions. No record is lost or repeated.", "It is restarting."),
    actionButton("Move offsets", {
      title: `Move the offsets of ${k.name}`,
      label: "Move offsets",
      effect: "Moving back reads records again, and they overwrite newer rows. Moving forward skips records, and lists them as a gap.",
      fields: field("To: earliest, latest, -24h, a time, or TOPIC:PARTITION:OFFSET", "to", { required: true, placeholder: "-24h" }),
      command: ({ to }) => nyala("connector", "seek", k.name, "--to", to || "POSITION"),
      preview: ({ to }) => previewSeek(k.name, to),
    }),
  ];
}

/**
 * @param {string} name @param {string} to
 * @returns {Promise<import("../action.js").Plan>}
 */
async function previewSeek(name, to) {
  const url = path`/api/v1/connectors/${name}/seek`;
  const one = /^([\w.-]+):(\d+):(.+)$/.exec(/^\d{4}-\d\d-\d\dT/.test(to) ? "" : to);
  const target = one ? { partitions: [{ topic: one[1], partition: Number(one[2]), to: one[3] }] } : { to };
  /** @type {SeekPlan} */
  const plan = await post(url, {}, { ...target, dry_run: true });
  const moves = (plan.moves ?? []).filter((m) => m.from !== m.to);
  if (!moves.length) return { body: notice("plain", "The checkpoints are already there.") };
  const rows = moves.map((m) => [`${m.topic} / ${m.partition}`, BigInt(m.from) < 0n ? soft("none") : count(m.from), count(m.to)]);
  const effect = `This repeats ${plural(plan.reread, "offset")} and skips ${count(plan.skipped)}.`;
  const body = [
    notice(
      "warn",
      h("strong", null, effect),
      plan.warnings?.map((w) => h("p", null, capital(w))),
    ),
    table(["Partition", "#From", "#To"], rows),
  ];
  if (plan.state === "running") return { body: [notice("bad", "Pause the connector first."), body] };
  // The offsets are those of the preview: latest, or -24h, would be others by now.
  const partitions = moves.map((m) => ({ topic: m.topic, partition: m.partition, to: String(m.to) }));
  const apply = () =>
    post(url, {}, { partitions, if_version: plan.version }).then(() => "The offsets were moved. The connector is still paused.");
  return { body, apply };
}
