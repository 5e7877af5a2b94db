// The overview: whether all is well and, if not, what to do.

import { lastBackup, split, subject } from "../advice.js";
import { chart } from "../chart.js";
import { h } from "../dom.js";
import { bytes, capital, clock, compact, count, duration, plural, rate } from "../format.js";
import { diskLasts, requestTimeline, timeline } from "../history.js";
import { runbook, withLinks } from "../manual.js";
import { periodParams, zoom } from "../period.js";
import { totalBytes } from "../sizes.js";
import { badge, href, link, section, severityTone, soft, stats } from "../ui.js";
import { byUrgency, chartPeriod, connectorState, noConnectors } from "./connector.js";

const connectorsShown = 6;
const problemsShown = 12;
const effectsShown = 3;

/**
 * @param {Context} c
 * @returns {View}
 */
export function overview(c) {
  const o = c.overview;
  const [tone, verdict] = c.stale ? ["plain", `The health of ${o.cluster} is unknown`] : [severityTone(o.severity), o.headline];
  const found = o.problems?.filter((p) => p.severity !== "ok") ?? [];
  const notes = o.problems?.filter((p) => p.severity === "ok") ?? [];
  const all = byUrgency(o.connectors ?? []);
  const more = all.length > connectorsShown && link(href("connectors"), `All ${count(all.length)} connectors`);
  const { picker, period, problem } = chartPeriod(c);
  const cards = all.slice(0, connectorsShown).map((k) => connectorCard(c, k, problem ? undefined : period));
  const requests = !problem && [requestCard(c, "gets", period), requestCard(c, "puts", period)];
  return {
    title: c.stale ? "Unknown" : o.healthy ? "Healthy" : "Not healthy",
    heading: [h(`span.verdict.${tone}`, { "aria-hidden": "true" }), verdict],
    actions: soft(`Seen by node ${o.node} at ${clock(o.time)} UTC`),
    command: "nyala status",
    body: [
      found.length > 0 && section("What to do", null, problemList(found, "bad")),
      figures(c),
      all.length > 0 && section("Connectors", [more, picker], problem, cards),
      all.length ? requests && section("Gets and puts", null, requests) : section("Gets and puts", picker, problem, requests),
      all.length === 0 && section("Connectors", null, noConnectors()),
      notes.length > 0 && section("Notes", "These do not affect health", problemList(notes, "plain")),
    ],
  };
}

/** @param {Problem} p */
function item(p) {
  const { text, detail } = split(p.text);
  const [screen, effects] = [subject(p), p.effects ?? []];
  const also = [...effects.slice(0, effectsShown).map((e) => split(e).text), ...(effects.length > effectsShown ? ["and more"] : [])];
  const lines = [
    h("p.problem", null, withLinks(text)),
    detail && h("p.soft", null, withLinks(detail)),
    p.remedy && h("p", null, withLinks(capital(p.remedy))),
    also.length > 0 && h("p.soft", null, withLinks(`Also: ${also.join("; ")}`)),
  ];
  return h(
    "li",
    { "data-key": [p.cause, p.code, p.subject?.kind, p.subject?.name].join() }, // an open runbook stays with its problem
    h("div", null, lines),
    screen && h("a.button", { href: href(screen[1], screen[2]) }, screen[0]),
    p.runbook && runbook(p.runbook),
  );
}

/** @param {Problem[]} list @param {Tone} tone */
function problemList(list, tone) {
  const rest = list.length - problemsShown;
  const more = rest > 0 && h("li.soft", null, `And ${count(rest)} more, which nyala status --json lists.`);
  return h(`ul.card.problems.${tone}`, null, list.slice(0, problemsShown).map(item), more);
}

/** @param {Context} c */
function figures(c) {
  const o = c.overview;
  const tables = o.tables ?? [];
  const own = tables.filter((t) => !t.name.startsWith("nyala."));
  const sum = (/** @type {number[]} */ list) => list.reduce((a, b) => a + b, 0);
  const mark = (/** @type {Tone} */ tone, /** @type {number} */ n, /** @type {string} */ what) =>
    n > 0 && badge(tone, `${count(n)} ${what}`);
  const nodes = (/** @type {string} */ name) => o.nodes.filter((n) => n.state === name).length;
  const drained = o.nodes.filter((n) => n.draining).length;
  const nodeMarks = [
    mark("bad", nodes("down"), "down"),
    mark("bad", o.nodes.filter((n) => n.withdrawn?.quarantined).length, "quarantined"),
    mark("warn", o.nodes.filter((n) => n.withdrawn?.quarantined === false).length, "withdrawn"),
    mark("warn", o.nodes.filter((n) => n.state === "starting" && !n.withdrawn).length, "starting"),
    mark("warn", drained, "drained"),
  ];
  const nodeState = o.can_lose && !c.stale ? `Can lose ${o.can_lose.text}` : "None drained or down";
  const tabletMarks = [
    mark("bad", o.leaderless_tablets, "without a leader"),
    mark("warn", o.under_replicated_tablets, "lacking a replica"),
  ];
  const single = tables.filter((t) => t.unreplicated).length;
  const tabletState = single ? `All available; ${plural(single, "table")} would not survive a lost node` : "All available and replicated";
  const measured = o.nodes.filter((n) => n.disk_total_bytes > 0);
  const rows = own.reduce((total, t) => total + BigInt(t.rows), 0n);
  const size = `${bytes(sum(own.map(totalBytes)))} in ${plural(own.length, "table")}`;
  const backup = lastBackup(o.backups ?? []);
  return stats(
    ["Nodes", `${nodes("up")} of ${o.nodes.length} up`, nodeMarks.some(Boolean) ? nodeMarks : nodeState],
    ["Tablets", count(sum(tables.map((t) => t.tablets))), tabletMarks.some(Boolean) ? tabletMarks : tabletState],
    ["Rows", count(rows), o.leaderless_tablets || own.some((t) => t.size_unknown) ? `At least; ${size}` : size],
    ["Least free disk", measured.length ? bytes(Math.min(...measured.map((n) => n.disk_free_bytes))) : "Unknown", forecast(c, measured)],
    ["Last backup", backup.figure, backup.tone ? badge(backup.tone, backup.detail) : backup.detail],
  );
}

/** @param {Context} c @param {ClusterNode[]} nodes */
function forecast(c, nodes) {
  const known = nodes.flatMap((n) => diskLasts(c.history, n.id) ?? []);
  if (!known.length) return "A forecast needs 10 minutes";
  const seconds = Math.min(...known);
  if (seconds > 365 * 86400) return "Lasts over a year at this rate";
  const text = `Full in ${duration(seconds)} at this rate`;
  return seconds < 3 * 86400 ? badge("warn", text) : text;
}

/** @param {Context} c @param {Connector} k @param {Period} [period] without one, the card has no charts */
function connectorCard(c, k, period) {
  const t = timeline(c.history, k.name, Date.parse(c.overview.time) / 1000, period);
  const small = { ...t.axis, small: true, zoom: zoom(c) };
  const name = h("h3", null, link(href("connectors", k.name, periodParams(c)), k.name));
  return h(
    "div.card.connector",
    { "data-key": k.name },
    h("div.about", null, name, h("p.soft", null, "into ", link(href("tables", k.table), k.table)), connectorState(c, k)),
    period && [
      chart({ ...small, title: "Records", series: [{ values: t.consumed }], format: rate }),
      chart({ ...small, title: "Lag", series: [{ values: t.lag }], format: compact, least: 10 }),
      chart({ ...small, title: "Freshness", series: [{ values: t.freshness }], format: duration, least: 0.1 }),
    ],
  );
}

/** @param {Context} c @param {"gets" | "puts"} kind @param {Period} [period] */
function requestCard(c, kind, period) {
  const nodes = c.overview.nodes.map((n) => n.id);
  const t = requestTimeline(c.history, kind, nodes, Date.parse(c.overview.time) / 1000, period);
  const small = { ...t.axis, past: t.axis.past || c.stale, small: true, zoom: zoom(c) };
  const partial = t.missing.length ? `No samples from ${t.missing.join(", ")}` : "On all nodes";
  const scope = c.stale || t.missing.length === nodes.length ? "Unknown" : partial;
  const failing = !small.past && !!t.failed.at(-1) && badge("bad", "Failing");
  const errors = [
    { label: "4xx", values: t.rejected, color: "second" },
    { label: "5xx", values: t.failed, color: "bad" },
  ];
  const latencies = [
    { label: "p50", values: t.median, color: "second" },
    { label: "p99", values: t.p99, color: "accent" },
  ];
  return h(
    "div.card.requests",
    { "data-key": kind },
    h("div.about", null, h("h3", null, capital(kind)), h("p.soft", null, scope), failing),
    chart({ ...small, title: "Requests", series: [{ values: t.requests }], format: rate }),
    chart({ ...small, title: "Errors", series: errors, format: rate }),
    chart({ ...small, title: "Latency", series: latencies, format: duration, least: 0.001 }),
  );
}
