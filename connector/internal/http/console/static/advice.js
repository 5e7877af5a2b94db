// Turns the status into advice: where to look for each problem, how old the last backup is, and why a connector is behind.

import { capital, count, duration, plural, rate } from "./format.js";

/**
 * Splits a problem's text after its first statement, which may follow a subject: "node n1: the disk is full: free up space".
 * A statement also ends with its sentence.
 * @param {string} reason
 */
export function split(reason) {
  const [, text = reason, detail = ""] = /^((?:\w+ [^\s:]+: ){0,2}.*?)(?:[:.] (.*))?$/s.exec(reason) ?? [];
  return { text: capital(text), detail };
}

/**
 * Returns the screen that has a problem's details.
 * @param {Problem} p
 * @returns {[label: string, screen: string, name?: string] | undefined}
 */
export function subject(p) {
  const { kind, name } = p.subject ?? {};
  if (p.code === "dead_letters") return ["Dead letters", "dead-letters"];
  if (p.cause === "kafka") return ["Connectors", "connectors"];
  if (kind === "node" || p.cause === "no_quorum") return ["Nodes", "nodes"];
  return kind ? [capital(kind), `${kind}s`, name] : undefined;
}

/**
 * Splits a connector's lag into the records that are not decoded yet, and those that wait for their tablets' logs.
 * @param {Connector} connector
 */
export function backlog(connector) {
  let [unread, writing] = [0n, 0n];
  for (const p of connector.partitions ?? []) {
    if (p.lag_unknown) continue;
    const [lag, sent] = [BigInt(p.lag_records), BigInt(p.position) - BigInt(p.watermark)];
    const part = sent < 0n ? 0n : sent > lag ? lag : sent;
    [unread, writing] = [unread + lag - part, writing + part];
  }
  return { unread, writing };
}

/**
 * Describes the last complete backup of the destination that is worst off. It is overdue after two intervals, as in the status.
 * @param {BackupSchedule[]} schedules
 * @returns {{ figure: string, detail: string, tone?: Tone }}
 */
export function lastBackup(schedules) {
  if (!schedules.length) return { figure: "Not scheduled", detail: "The definition has no backups" };
  /** @param {BackupSchedule} b @returns {[rank: number, figure: string, detail: string, tone?: Tone]} */
  const judge = (b) => {
    const [age, failing] = [`${duration(Math.max(1, Math.round(b.age_seconds))).replace(/\.\d+/, "")} ago`, b.state === "failed"];
    if (b.overdue_seconds && !b.last && !failing) return [1, "Overdue", `Due every ${duration(b.every_seconds)}`, "bad"];
    if (b.none) return failing ? [0, "None yet", "None has succeeded", "bad"] : [3, "None yet", "The first is not complete", "warn"];
    if (!b.last && failing) return [1, "Unknown", "Cannot list the backups", "bad"];
    if (!b.last) return [3, "Unknown", b.state === "unassigned" ? "No node writes backups" : "Not listed yet", "warn"];
    if (b.age_seconds > 2 * b.every_seconds) return [2, age, `Overdue: due every ${duration(b.every_seconds)}`, "bad"];
    return failing ? [4, age, "The last attempt failed", "warn"] : [5, age, `Due every ${duration(b.every_seconds)}`];
  };
  const [worst] = [...schedules].sort((a, b) => judge(a)[0] - judge(b)[0] || b.age_seconds - a.age_seconds);
  const [, figure, detail, tone] = judge(worst);
  return { figure, detail: schedules.length > 1 ? `${detail} (${worst.to})` : detail, tone };
}

/** @param {Partition} p */
export const isBlocked = (p) => !!p.held || p.state === "failed" || p.state === "topic_recreated";

/**
 * Returns the problem of a cluster without a quorum, in which a connector's state is starting. It omits single tablets.
 * @param {Problem[]} problems
 */
export const lostQuorum = (problems) => problems.find((p) => p.code === "catalog_quorum");

/** A connector within this many seconds of Kafka counts as keeping up. */
const keepingUp = 5;

/**
 * Says what a connector waits for.
 * @param {Connector} k @param {Problem[]} problems of the cluster
 * @param {{ produced: number, consumed: number }} [rates] of the last minute
 * @returns {[tone: Tone, headline: string, explanation: string]}
 */
export function diagnose(k, problems, rates) {
  const partitions = k.partitions ?? [];
  const share = (/** @type {Partition[]} */ some) => `${count(some.length)} of ${plural(partitions.length, "partition")}`;
  const waiting = (/** @type {string[]} */ ...codes) => partitions.filter((p) => codes.includes(p.code ?? ""));
  const own = (/** @type {string} */ code) => k.problems?.find((p) => p.code === code);
  const ofItsKafka = problems.filter((p) => p.kafka === k.kafka);
  const outage = k.lag_unknown && ofItsKafka.find((p) => p.cause === "kafka" || p.cause === "kafka_login");
  const kafka = outage ? outage.text : (own("unreadable_topic") ?? own("topic_denied"))?.text;
  const stall = own("group_denied") ?? own("quota") ?? own("open_transaction");
  const [blocked, unassigned] = [partitions.filter(isBlocked), partitions.filter((p) => p.state === "unassigned")];
  const [disk, memory] = [waiting("paused_disk"), waiting("paused_memory", "paused_log")];
  const [why, quorum] = [capital(k.reason ?? ""), lostQuorum(problems)];

  const misfit = own("other_kafka") ?? own("log_diverged");
  if (misfit) return ["bad", "Its checkpoints do not fit Kafka", `${capital(misfit.text)}. ${capital(misfit.remedy ?? "")}`];
  if (blocked.length) {
    const [p] = blocked;
    const advice = own("stopped_partition")?.remedy;
    const remedy = p.held || p.code === "topic_copied" ? "" : ` ${capital(advice ?? "fix the cause, then restart the connector")}`;
    return ["bad", `${share(blocked)} ${p.held ? "blocked" : "stopped"}`, `Partition ${p.partition} of ${p.topic}: ${p.reason}.${remedy}`];
  }
  if (k.state === "failed") return ["bad", "It has failed", why];
  if (k.state === "pausing") return ["warn", "It is pausing", why];
  if (k.state === "suspended" || k.state === "stopped") return ["warn", "It is paused", `${why}. It reads nothing until it is resumed.`];
  if (quorum) return ["bad", "The cluster has no quorum", capital(quorum.remedy ?? "")];
  if (kafka) return ["bad", "It is waiting for Kafka", capital(kafka)];
  if (stall) return [stall.severity === "ok" ? "warn" : "bad", "Kafka holds its records back", `${capital(stall.text)}; ${stall.remedy}.`];
  if (k.state === "starting" || k.state === "unassigned") return ["warn", "It is not reading yet", why];
  if (disk.length) return ["bad", "It is waiting for disk space", `Node ${disk[0].node}, ${disk[0].reason}`];
  if (unassigned.length) {
    const reason = own("unread_partition")?.text ?? unassigned[0].reason ?? "";
    return ["bad", `No node reads ${share(unassigned)}`, capital(reason)];
  }
  if (k.lag_unknown) return ["warn", "Its lag is not known yet", "Kafka has not reported the end of every partition."];
  if (memory.length) {
    const what = memory[0].code === "paused_log" ? "the log" : "memory";
    return ["warn", `It is waiting for ${what}`, `Backpressure in ${share(memory)}. Node ${memory[0].node}, ${memory[0].reason}.`];
  }
  if (BigInt(k.lag_records) === 0n) return ["good", "It is up to date", why || "It has processed every record that Kafka has reported."];
  if (k.lag_seconds < keepingUp) return ["good", "It is keeping up", why || `It is less than ${keepingUp} s behind Kafka.`];
  return behind(k, rates);
}

/**
 * @param {Connector} k @param {{ produced: number, consumed: number }} [rates]
 * @returns {[Tone, string, string]}
 */
function behind(k, rates) {
  const { unread, writing } = backlog(k);
  const [what, check] =
    writing > unread
      ? ["the log", "Check the nodes' sync times, and that all tablets have a leader."]
      : ["Kafka or decoding", "Check the nodes' CPU and the brokers; more partitions or nodes read faster."];
  const gain = rates ? rates.consumed - rates.produced : 0;
  let trend = rates ? `Kafka receives ${rate(rates.produced)}, and it consumes ${rate(rates.consumed)}.` : "";
  if (gain > 0) trend += ` At that rate it catches up in ${duration(Number(k.lag_records) / gain)}.`;
  return ["warn", `It is waiting for ${what}`, `${trend} ${k.reason ? capital(k.reason) : check}`.trim()];
}
