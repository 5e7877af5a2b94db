// The console's modules that need no browser.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { diagnose, lastBackup, split, subject } from "../../../connector/internal/http/console/static/advice.js";
import { anyNumber, micros, nyala, timestamp } from "../../../connector/internal/http/console/static/format.js";
import { diskLasts, extend, recentRates, requestTimeline, timeline } from "../../../connector/internal/http/console/static/history.js";
import { elements, members, parse } from "../../../connector/internal/http/console/static/json.js";
import { parseTime, periodOf, rowPresets } from "../../../connector/internal/http/console/static/period.js";
import { splitReferences } from "../../../connector/internal/http/console/static/references.js";
import { causeOutsidePeriod } from "../../../connector/internal/http/console/static/screens/no-rows.js";
import { agreement } from "../../../connector/internal/http/console/static/screens/tablet.js";
import { countTerms, timeSeries } from "../../../connector/internal/http/console/static/series.js";
import { sizeColumns, sizeStats } from "../../../connector/internal/http/console/static/sizes.js";

let seed = 1;
function below(n) {
  seed = (seed * 48271) % 2147483647;
  return seed % n;
}
const pick = (list) => list[below(list.length)];
const some = (most, create) => Array.from({ length: below(most + 1) }, create);
const pieces = [...`"\\{}[],:' \n$\`!*=~;é`, "12345678901234567890", "\\u0041", "a"];
const randomText = () => some(8, () => pick(pieces)).join("");

/** Returns JSON text, and the value that parse should return for it. */
function randomJSON(depth) {
  const space = pick(["", " "]);
  const kind = below(depth ? 6 : 4);
  if (kind === 0) return pick(["null", "true", "-1.5e+21", "0.12345678901234567890"].map((text) => [text, JSON.parse(text)]));
  if (kind === 1) return [randomText()].map((text) => [JSON.stringify(text), text])[0];
  if (kind < 4) {
    const n = pick([1n, -1n]) * (pick([9n, 2n ** 53n, 2n ** 64n]) + BigInt(below(5) - 2));
    return [String(n), n > -(2n ** 53n) && n < 2n ** 53n ? Number(n) : String(n)];
  }
  const items = some(3, (_, i) => [`${i}:${randomText()}`, ...randomJSON(depth - 1)]);
  if (kind === 4) return [`[${items.map(([, text]) => text).join(`,${space}`)}]`, items.map(([, , value]) => value)];
  const fields = items.map(([name, text]) => `${JSON.stringify(name)}${space}:${space}${text}`);
  return [`{${fields.join(`${space},`)}}`, Object.fromEntries(items.map(([name, , value]) => [name, value]))];
}

test("random JSON keeps its integers, and the texts of its members", () => {
  for (let round = 0; round < 5000; round++) {
    const fields = some(4, (_, i) => [`${i}:${randomText()}`, ...randomJSON(3)]);
    const text = `{${fields.map(([name, value]) => `${JSON.stringify(name)}: ${value}`).join()}}`;
    assert.deepEqual(parse(text), Object.fromEntries(fields.map(([name, , value]) => [name, value])), text);
    assert.deepEqual(members(text), new Map(fields.map(([name, value]) => [name, value])), text);
  }
});

test("a shell reads the words of a command unchanged", () => {
  const words = Array.from({ length: 500 }, randomText).filter(Boolean);
  const printed = execFileSync("sh", ["-c", `nyala() { printf '%s\\0' "$@"; }; ${nyala(...words)}`], { encoding: "utf8" });
  assert.deepEqual(printed.split("\0").slice(0, -1), words);
});

test("timestamps keep their microseconds", () => {
  for (const text of ["1969-12-31T23:59:59.999999Z", "2026-11-20T10:00:00Z", "9999-12-31T23:59:59.000001Z"]) {
    assert.equal(timestamp(micros(text)), text);
  }
  assert.equal(micros("1970-01-01T00:00:01.5Z"), 1500000n);
});

const historyOf = (samples) => ({ step_seconds: 5, samples });
const sample = (time, app, nodes = { n1: {} }) => ({
  time,
  nodes,
  connectors: { app: { produced: 10, consumed: 30, lag_records: 7, sampled_partitions: 2, partitions: 2, ...app } },
});

test("a gap stays a gap, and a partial sample is approximate", () => {
  const t = timeline(historyOf([sample(1000), sample(1010, { lag_unknown: true }), sample(1015, { sampled_partitions: 1 })]), "app", 1030);
  assert.deepEqual(t.axis.times.slice(-5), [1000, 1005, 1010, 1015, 1020]);
  assert.deepEqual(t.consumed.slice(-5), [30, null, 30, 30, null]);
  assert.deepEqual(t.lag.slice(-5), [7, null, null, 7, null]);
  assert.deepEqual(t.axis.approximate.slice(-5), [false, false, false, true, false]);
  assert.equal(recentRates(t), undefined);
});

test("a chart covers its period, as far as the history reaches", () => {
  const history = historyOf(Array.from({ length: 100 }, (_, i) => sample(1000 + 5 * i)));
  const axis = (from, to) => timeline(history, "app", 1500, { from, to }).axis;
  assert.deepEqual(axis(1100, 1115), { times: [1100, 1105, 1110], past: true, approximate: [false, false, false] });
  assert.deepEqual(axis(0, 1010).times, [1000, 1005]);
  assert.deepEqual(axis(1490, Infinity), { times: [1490, 1495], past: false, approximate: [false, false] });
  assert.deepEqual(axis(0, 1000).times, []);
});

test("a period is a preset, or two times in UTC", () => {
  const period = (query) => periodOf(new URLSearchParams(query), rowPresets, 90000);
  assert.deepEqual(period(""), { from: 86400, to: Infinity });
  assert.deepEqual(period("period=All time"), { from: -Infinity, to: Infinity });
  assert.deepEqual(period("period=Last day&from=1970-01-02&to=5m ago"), { from: 86400, to: 89700 });
  assert.deepEqual(period("to=1970-01-01 01:00"), { from: -Infinity, to: 3600 });
  assert.equal(parseTime("1970-01-01T02:00:01+01:00", 0), 3601);
  assert.throws(() => period("from=now&to=1h ago"), /now is not before 1h ago/);
  for (const text of ["2026-02-30", "2026-13-01", "2026-01-01 25:00", "10:00", "5", "1y ago", "1' or 'a"]) {
    assert.throws(() => parseTime(text, 0), /is not a time/, text);
  }
});

test("a backup that is unknown, missing or overdue has a warning, and no age that is not a backup's", () => {
  const say = (...changes) => {
    const schedules = changes.map((b) => ({ to: "/a", every_seconds: 3600, state: "waiting", age_seconds: 0, ...b }));
    return Object.values(lastBackup(schedules)).filter(Boolean).join(" | ");
  };
  assert.match(say(), /^Not scheduled/);
  assert.equal(say({ last: "x" }), "1 s ago | Due every 60 min");
  assert.match(say({ last: "x", age_seconds: 7201 }), /^2 h ago \| Overdue.* bad$/);
  assert.match(say({ last: "x", age_seconds: 600, state: "failed" }), /^10 min ago .* failed \| warn$/);
  assert.match(say({ none: true, state: "failed", age_seconds: 30 }), /^None yet \| None has succeeded \| bad$/);
  assert.match(say({ none: true, state: "running", age_seconds: 30 }), /^None yet .* warn$/);
  for (const state of ["unassigned", "waiting", "running", "failed"])
    assert.match(say({ state, age_seconds: 30 }), /^Unknown .* (warn|bad)$/);
  assert.match(say({ last: "x" }, { to: "/b", state: "unassigned" }, { last: "x" }), /^Unknown .*\(\/b\)/);
  assert.match(say({ last: "x", age_seconds: 5 }, { to: "/b", last: "x", age_seconds: 50 }), /^50 s ago .*\(\/b\)/);
});

test("a complete sample is kept when its node has restarted, for an hour", () => {
  const complete = sample(4000, {}, { n1: {}, n2: {} });
  const merged = extend(historyOf([sample(400), complete]), historyOf([sample(4000), sample(4005)]), 4006);
  assert.deepEqual(merged.samples, [complete, sample(4005)]);
});

test("the disk forecast follows the trend", () => {
  const falling = (steps, by) =>
    historyOf(Array.from({ length: steps }, (_, i) => sample(5 * i, {}, { n1: { disk_free_bytes: 864000 + (steps - 1 - i) * by } })));
  assert.equal(Math.round(diskLasts(falling(120, 50), "n1")), 86400);
  assert.equal(diskLasts(falling(120, 0), "n1"), Infinity);
  assert.equal(diskLasts(falling(119, 50), "n1"), undefined);
});

test("a problem has a title, and a screen with its details", () => {
  assert.deepEqual(split("node n1: the disk is full: free up space"), { text: "Node n1: the disk is full", detail: "free up space" });
  assert.deepEqual(split("node n2 is down: x: y"), { text: "Node n2 is down", detail: "x: y" });
  assert.deepEqual(split("1 of 2.5 was rejected. To see them: nyala x"), { text: "1 of 2.5 was rejected", detail: "To see them: nyala x" });
  assert.deepEqual(subject({ cause: "no_quorum", text: "the cluster has no quorum" }), ["Nodes", "nodes"]);
  assert.deepEqual(subject({ cause: "topic", subject: { kind: "connector", name: "app" } }), ["Connector", "connectors", "app"]);
});

test("a connector's headline names what it waits for", () => {
  const lag = { lag_records: 1000, lag_seconds: 60 };
  const say = (partition, connector = {}, reasons = []) => {
    const partitions = [{ state: "running", watermark: "9007199254740993", position: "9007199254741003", ...lag, ...partition }];
    return diagnose({ name: "app", state: "running", ...lag, partitions, ...connector }, reasons, { produced: 10, consumed: 30 }).join(
      " | ",
    );
  };
  assert.match(say({}), /^warn .* for Kafka or decoding .* catches up in 50 s/);
  assert.match(say({ position: "9007199254741993" }), /for the log/);
  assert.match(say({ code: "paused_memory", reason: "tablets" }), /for memory/);
  assert.match(say({ code: "paused_log" }), /for the log/);
  assert.match(say({ code: "paused_disk" }), /for disk space/);
  assert.match(say({ held: true, reason: "waits for schema 7" }), /blocked .* schema 7/);
  assert.match(say({ state: "unassigned" }), /No node reads 1 of 1/);
  assert.match(say({}, { problems: [{ code: "unreadable_topic", text: "no access" }] }), /for Kafka \| No access/);
  const diverged = { code: "log_diverged", text: "it has stopped", remedy: "run nyala connector seek" };
  assert.match(say({ state: "failed" }, { problems: [diverged] }), /do not fit Kafka \| It has stopped. Run nyala connector seek/);
  assert.match(say({}, { problems: [{ code: "topic_denied", text: "no access" }] }), /for Kafka \| No access/);
  const quota = { code: "quota", severity: "ok", text: "a quota", remedy: "raise it" };
  assert.match(say({}, { problems: [quota] }), /^warn .* holds its records back \| A quota; raise it/);
  assert.match(say({ state: "failed" }, { problems: [{ code: "stopped_partition", remedy: "skip it" }] }), /stopped .* Skip it/);
  const outage = { cause: "kafka", text: "node n1: Kafka has not responded for 1m0s: EOF" };
  assert.match(say({}, { lag_unknown: true }, [outage]), /^bad \| It is waiting for Kafka \|/);
  assert.match(say({}, { lag_unknown: true, lag_records: 1, lag_seconds: 1 }), /^warn .* not known/);
  const lost = (code) => say({}, { lag_records: 0 }, [{ cause: "no_quorum", code, remedy: "start n1" }]);
  assert.match(lost("catalog_quorum"), /^bad .* no quorum \| Start n1/);
  assert.match(lost(undefined), /up to date/);
  assert.match(say({}, { lag_seconds: 1 }), /^good .* keeping up/);
});

test("hashes are compared only at equal indexes", () => {
  const replica = (hash, durable_index) => ({ state: "running", hash, durable_index, committed_index: 1 });
  const verdict = (...replicas) => agreement({ leader: "n1", replicas })[0];
  assert.equal(verdict(replica("a", 5), replica("a", 5)), "good");
  assert.equal(verdict(replica("a", 5), replica("b", 4)), "plain");
  assert.equal(verdict(replica("a", 5), replica("b", 4), replica("c", 5)), "bad");
});

test("truncated rows are an error", () => {
  const rows = [`{"a":"}]","b":[{"c":1.10}]}`, "{}"];
  const text = `[${rows.join(",\n")}]`;
  assert.deepEqual(elements(text), rows);
  for (let end = 0; end < text.length; end++) assert.throws(() => elements(text.slice(0, end)), /early/);
});

test("requests are summed over the nodes, and unknown is not zero", () => {
  const [fast, slow] = [{ gets: { requests: 90, latency: [0, 90] } }, { gets: { requests: 10, failed: 5, latency: [0, 0, 0, 10] } }];
  const [idle, older] = [{ gets: {} }, {}];
  const steps = [{ a: fast, b: slow }, { a: idle, b: idle }, { a: fast, b: older }, {}, { a: idle }];
  const history = { step_seconds: 5, samples: steps.map((nodes, i) => ({ time: 5 * i, nodes })) };
  const t = requestTimeline(history, "gets", ["a", "b"], 20, { from: 0, to: 25 });
  assert.deepEqual(t.requests, [20, 0, 18, null, null]);
  assert.deepEqual(t.failed, [1, 0, null, null, null]);
  assert.deepEqual(t.axis.approximate, [false, false, true, true, true]);
  assert.deepEqual([Math.round(t.median[0] * 1e6), Math.round(t.p99[0] * 1e6), t.p99[1], t.missing], [194, 950, null, ["b"]]);
});

test("cold and pending sizes appear only where there are some", () => {
  const [plain, cold, due] = [{ bytes: 1 }, { bytes: 2, cold_bytes: 3 }, { bytes: 5, pending_bytes: 4 }];
  assert.deepEqual(sizeColumns([plain, { bytes: 1, cold: { none: true } }]).heads, ["#Size"]);
  assert.deepEqual(sizeColumns([{ bytes: 1, cold: { to: "s3://lake" } }]).heads, ["#Local", "#Cold"]);
  assert.deepEqual(sizeColumns([plain, cold]).cells(cold), ["2 B", "3 B"]);
  assert.deepEqual(sizeColumns([plain, due]).cells(due), ["5 B", "0 B", "4 B"]);
  assert.deepEqual(sizeStats(plain, "here"), [["Size", "1 B", "here"]]);
  assert.deepEqual(sizeStats(due, "here")[1], ["Cold", "0 B", "4 B more is due to move"]);
});

test("references to the manual are found in a sentence", () => {
  const marked = (sentence) => splitReferences(sentence).map((part) => (part.isReference ? [part.text] : part.text));
  const [page, section] = ["docs/operate/security.md", "docs/operate/cold.md#a-lost-object"];
  assert.deepEqual(marked(`${page} (${section}).`), [[page], " (", [section], ")."]);
  assert.deepEqual(marked("the bucket mydocs/a.md"), ["the bucket mydocs/a.md"]);
});

test("the period is blamed only if a row outside it meets the condition", async (t) => {
  const responses = [new Response('[{"id":1}]'), new Response("[]"), new Response("", { status: 503 })];
  const fetch = t.mock.method(globalThis, "fetch", async () => responses.shift());
  const cause = (...where) => causeOutsidePeriod({ table: "users", where, at: "7" }, "id");
  assert.deepEqual([await cause(), await cause("a"), await cause("a"), await cause("a")], ["period", "period", "condition", "unknown"]);
  assert.equal(fetch.mock.calls[0].arguments[0], "/api/v1/tables/users/rows?where=a&at=7&columns=id&limit=1&format=json");
});

const day = (n) => new Date(n * 86400_000).toISOString().replace(".000", "");

/** Returns the series of groups whose values are in the order of the fields. */
function seriesOf(fields, groups, options = {}) {
  const rows = groups.map((values) => new Map(fields.map((field, i) => [field, JSON.stringify(values[i])])));
  const types = new Map(Object.entries({ t: "timestamp", d: "date", s: "string" }));
  const groupBy = fields.filter((field) => !/^(count|sum|max)/.test(field)).join();
  return timeSeries({ rows, groupBy, types, by: "t", period: { from: -Infinity, to: Infinity }, now: 2e9, ...options });
}

test("only numbers by time are charted", () => {
  assert.deepEqual(["", "a", `bucket(t,1h), m['),'], "x,y"`].map(countTerms), [0, 1, 3]);
  assert.equal(seriesOf(["s", "count"], [[day(1), 1]]), undefined);
  assert.equal(seriesOf(["bucket(n,10)", "count"], [[10, 1]]), undefined);
  assert.equal(seriesOf(["max(t)", "count"], [[day(1), 1]]), undefined);
  assert.equal(seriesOf(["t", "max(s)"], [[day(1), "12"]]), undefined);
  assert.equal(seriesOf(["t", "count"], [[null, 1]]), undefined);
  assert.deepEqual(seriesOf(["d", "count"], [["1970-01-02", 1]]).times, [86400]);
  assert.deepEqual([0, 1234, -0.25, 1.234e35, 1e-9].map(anyNumber), ["0", "1.23K", "-0.25", "1.23E35", "1E-9"]);
});

test("a missing bucket counts 0, and has no other value", () => {
  const groups = [0, 1, 3, 1000].map((n) => [day(n), 2, n === 1 ? "NaN" : -1.5]);
  for (const key of ["bucket(t,1d)", "t"]) {
    const { times, charts, omitted } = seriesOf([key, "count", "sum(x)"], [[null, 5, 5], ...groups]);
    assert.deepEqual(
      times.map((t) => t / 86400),
      [0, 1, 2, 3, 4, 999, 1000],
    );
    assert.deepEqual(charts[0].series[0].values, [2, 2, 0, 2, 0, 0, 2]);
    assert.deepEqual(charts[1].series[0].values, [-1.5, null, null, -1.5, null, null, -1.5]);
    assert.deepEqual(omitted, { series: 0, terms: [], timeless: 1, nonNumbers: true });
  }
  const days = (key, ...present) =>
    seriesOf(
      [key, "count"],
      present.map((n) => [day(n), 1]),
    ).times.map((t) => t / 86400);
  assert.deepEqual(days("bucket(t,1mo)", 0, 31, 90), [0, 31, 59, 90]);
  assert.deepEqual(days("bucket(t, 11h60m)", 0, 2), [0, 0.5, 1.5, 2]);
  assert.deepEqual(days("t", 0, 31, 90), [0, 31, 59, 90]);
  assert.deepEqual(days("t", 1, 3, 8), [1, 3, 8], "irregular times have no missing ones");
});

test("the largest series are drawn, under names that differ", () => {
  const many = seriesOf(
    ["s", "t", "sum(x)"],
    Array.from({ length: 11 }, (_, i) => [`e${i}`, day(1), i % 2 ? i : -i]),
  );
  assert.deepEqual(
    many.charts[0].series.map((s) => s.label),
    ["e3", "e4", "e5", "e6", "e7", "e8", "e9", "e10"],
  );
  assert.equal(many.omitted.series, 3);
  const similar = seriesOf(
    ["t", "p.x", "count"],
    [null, "null", "", 1, "1"].map((key) => [day(1), key, 1]),
  );
  assert.deepEqual(new Set(similar.charts[0].series.map((s) => s.label)), new Set(["null", '"null"', '""', "1", '"1"']));
  const terms = ["max(s)", "count", "sum(a)", "sum(b)", "sum(c)", "sum(d)"];
  assert.deepEqual(seriesOf(["t", ...terms], [[day(1), "a", 1, 1, 1, 1, 1]]).omitted.terms, ["max(s)", "sum(d)"]);
});

test("a bucket is incomplete if the period divides it, or it has not ended", () => {
  const groups = [0, 1, 2].map((n) => [day(n), 1]);
  const incomplete = (key, options) => seriesOf([key, "count"], groups, options).incomplete;
  assert.deepEqual(incomplete("bucket(t,1d)", { period: { from: 1, to: 3 * 86400 - 1 } }), [true, false, true]);
  assert.deepEqual(incomplete("bucket(t,1d)", { period: { from: 0, to: 3 * 86400 } }), [false, false, false]);
  assert.deepEqual(incomplete("bucket(t,1d)", { now: 86400 }), [false, true, false]);
  assert.deepEqual(incomplete("bucket(other,1d)", { period: { from: 1, to: Infinity } }), [false, false, false]);
});
