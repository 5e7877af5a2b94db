// The last hour of samples, and what is derived from it.

const hour = 3600;
const firstBucketSeconds = 125e-6;

/**
 * Adds newly fetched samples. Of two for one step, it keeps the one to which more nodes have contributed.
 * @param {Samples} old @param {Samples} fetched @param {number} now seconds since 1970
 * @returns {Samples}
 */
export function extend(old, fetched, now) {
  const steps = new Map(old.samples.map((s) => [s.time, s]));
  const nodes = (/** @type {Sample | undefined} */ s) => Object.keys(s?.nodes ?? {}).length;
  for (const s of fetched.samples) if (nodes(s) >= nodes(steps.get(s.time))) steps.set(s.time, s);
  const samples = [...steps.values()].filter((s) => s.time > now - hour && s.time <= now + 60).sort((a, b) => a.time - b.time);
  return { ...fetched, samples };
}

/**
 * Returns the steps of a period, as far as the history reaches. That counts as at least two minutes.
 * @param {Samples} history @param {number} now seconds since 1970 @param {Period} [period]
 */
function timeAxis(history, now, period = { from: -Infinity, to: Infinity }) {
  const step = history.step_seconds;
  const end = Math.max(history.samples.at(-1)?.time ?? 0, (Math.floor(now / step) - 2) * step);
  const times = [];
  for (let t = Math.min(history.samples[0]?.time ?? end, end - 120); t <= end; t += step) {
    if (period.from <= t && t < period.to) times.push(t);
  }
  return { times, past: period.to <= end };
}

/**
 * Returns a connector's values at each step of a period. A step without a sample is null.
 * @param {Samples} history @param {string} connector @param {number} now seconds since 1970 @param {Period} [period]
 */
export function timeline(history, connector, now, period) {
  const steps = new Map(
    history.samples.map((s) => [s.time, s.connectors && Object.hasOwn(s.connectors, connector) && s.connectors[connector]]),
  );
  const { times, past } = timeAxis(history, now, period);
  const samples = times.map((t) => steps.get(t) || undefined);
  const values = (/** @type {(s: ConnectorSample) => number | undefined} */ pick) => samples.map((s) => (s && pick(s)) ?? null);
  return {
    axis: { times, past, approximate: samples.map((s) => !!s && s.sampled_partitions !== s.partitions) },
    produced: values((s) => (s.lag_unknown ? undefined : s.produced)),
    consumed: values((s) => s.consumed),
    lag: values((s) => (s.lag_unknown ? undefined : Number(s.lag_records))),
    freshness: values((s) => s.freshness_seconds),
    deadLetters: values((s) => s.dead_letters),
  };
}

/**
 * Returns the cluster's gets or puts at each step of a period. If a node has not reported them, a step is approximate, and
 * a rate of zero is unknown. missing lists such nodes for the last step.
 * @param {Samples} history @param {"gets" | "puts"} kind @param {string[]} nodes @param {number} now @param {Period} [period]
 */
export function requestTimeline(history, kind, nodes, now, period) {
  const { times, past } = timeAxis(history, now, period);
  const byTime = new Map(history.samples.map((s) => [s.time, s.nodes]));
  const steps = times.map((t) => {
    const sampled = byTime.get(t) ?? {};
    return { parts: Object.values(sampled).flatMap((n) => n[kind] ?? []), missing: nodes.filter((id) => !sampled[id]?.[kind]) };
  });
  const rates = (/** @type {"requests" | "failed" | "rejected"} */ field) =>
    steps.map(({ parts, missing }) => {
      const total = parts.reduce((sum, p) => sum + (p[field] ?? 0), 0);
      return total || (parts.length && !missing.length) ? total / history.step_seconds : null;
    });
  return {
    axis: { times, past, approximate: steps.map((s) => s.missing.length > 0) },
    missing: steps.at(-1)?.missing ?? nodes,
    requests: rates("requests"),
    failed: rates("failed"),
    rejected: rates("rejected"),
    median: steps.map((s) => latency(s.parts, 0.5)),
    p99: steps.map((s) => latency(s.parts, 0.99)),
  };
}

/**
 * Returns a quantile of all nodes' requests in seconds, interpolated within its bucket, or null without requests.
 * @param {RequestSample[]} parts @param {number} quantile
 */
function latency(parts, quantile) {
  const length = Math.max(0, ...parts.map((p) => p.latency?.length ?? 0));
  const buckets = Array.from({ length }, (_, i) => parts.reduce((sum, p) => sum + (p.latency?.[i] ?? 0), 0));
  let rank = quantile * buckets.reduce((a, b) => a + b, 0);
  for (const [i, n] of buckets.entries()) {
    const high = firstBucketSeconds * 2 ** i;
    const low = i ? high / 2 : 0;
    if (rank <= n) return low + ((high - low) * rank) / n;
    rank -= n;
  }
  return null;
}

/**
 * Returns the mean rates of the last minute's exact samples, or undefined if there are fewer than three.
 * @param {ReturnType<typeof timeline>} t
 */
export function recentRates(t) {
  const steps = [...t.axis.times.keys()].slice(-12).filter((i) => t.produced[i] !== null && !t.axis.approximate[i]);
  const mean = (/** @type {(number | null)[]} */ values) => steps.reduce((sum, i) => sum + (values[i] ?? 0), 0) / steps.length;
  return steps.length < 3 ? undefined : { produced: mean(t.produced), consumed: mean(t.consumed) };
}

/**
 * Returns the seconds until a node's disks are full, by a linear fit: Infinity if they are not filling, and
 * undefined with less than ten minutes of samples.
 * @param {Samples} history @param {string} node
 */
export function diskLasts(history, node) {
  const points = history.samples.flatMap((s) => (s.nodes[node] ? { t: s.time, free: s.nodes[node].disk_free_bytes } : []));
  if (points.length * history.step_seconds < 600) return undefined;
  const last = points[points.length - 1];
  const sum = (/** @type {(p: typeof last) => number} */ f) => points.reduce((total, p) => total + f(p), 0);
  const middle = sum((p) => p.t) / points.length;
  const slope = sum((p) => (p.t - middle) * (p.free - last.free)) / sum((p) => (p.t - middle) ** 2);
  return slope < 0 ? last.free / -slope : Infinity;
}
