// The rebuilds, restores, purges, replays, backups and exports that run or are scheduled.

import { actionButton } from "../action.js";
import { get, post } from "../api.js";
import { bytes, capital, count, duration, nyala } from "../format.js";
import { badge, empty, paged, soft, table } from "../ui.js";

/** @type {Record<string, Tone>} */
const tones = { running: "good", scheduled: "plain", waiting: "warn", cancelling: "warn" };

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function jobs(c) {
  /** @type {Job[]} */
  const all = await get("/api/v1/jobs", c.signal);
  /** @param {Job} j */
  const row = (j) => [
    j.id,
    j.subject,
    j.node,
    badge(tones[j.state] ?? "bad", capital(j.state)),
    j.seconds ? duration(j.seconds) : "",
    j.state === "running" ? left(j.progress) : "",
    [capital(j.reason ?? j.step ?? ""), j.progress ? soft(` ${amount(j.progress)}`) : !!j.bytes && soft(` ${bytes(j.bytes)} copied`)],
    c.overview.admin && j.cancellation && j.state !== "scheduled" && cancel(j),
  ];
  const heads = ["Job", "*Subject", "Node", "State", "#For", "#Left", "*Step or reason", "Action"];
  const list = paged(c, all, 50, (some) => table(heads, some.map(row)));
  return {
    title: "Jobs",
    command: nyala("job", "list"),
    body: all.length ? list : empty("No jobs", "Rebuilds, restores, purges, replays, backups and exports appear here."),
  };
}

/** @param {JobProgress} p */
function amount(p) {
  const number = p.unit === "bytes" ? bytes : count;
  const unit = p.unit === "bytes" ? "" : ` ${p.unit}`;
  return p.total ? `${Math.floor((100 * p.done) / p.total)} % of ${number(p.total)}${unit}` : number(p.done) + unit;
}

/** @param {JobProgress} [p] */
const left = (p) => (p?.remaining_seconds ? duration(p.remaining_seconds) : soft("unknown"));

/** @param {Job} j */
function cancel(j) {
  return actionButton("Cancel", {
    title: `Cancel the ${j.kind} of ${j.subject}`,
    label: "Cancel the job",
    effect: j.cancellation ?? "",
    command: () => nyala("job", "cancel", j.id),
    async apply() {
      await post("/api/v1/jobs/cancel", { job: j.id });
      return "The job is cancelled.";
    },
  });
}
