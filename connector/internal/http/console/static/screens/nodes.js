// The nodes, and the replicas that are moving between them.

import { actionButton } from "../action.js";
import { path, post } from "../api.js";
import { h } from "../dom.js";
import { bytes, capital, count, duration, nyala, plural } from "../format.js";
import { withLinks } from "../manual.js";
import { badge, card, facts, meter, notice, section, soft, state } from "../ui.js";

/**
 * @param {Context} c
 * @returns {View}
 */
export function nodes(c) {
  const { healing, nodes: all } = c.overview;
  const moving = all.filter((n) => n.joining || n.leaving || n.to_move);
  /** @param {ClusterNode} n */
  const move = (n) => {
    const parts = [
      n.joining && `receiving ${count(n.joining)}`,
      n.leaving && `deleting ${count(n.leaving)}`,
      n.to_move && `${count(n.to_move)} left to move`,
    ];
    const label = `${n.id}: ${parts.filter(Boolean).join(", ")}`;
    return n.joining
      ? meter(n.placed_replicas - n.joining, n.placed_replicas, `${label} of its ${plural(n.placed_replicas, "replica")}`)
      : h("p", null, label);
  };
  const moves = [moving.map(move), healing.waits?.map((wait) => h("p", null, capital(wait)))].flatMap((part) => part ?? []);
  const cards = h(
    "div.nodes",
    null,
    all.map((n) => nodeCard(c, n)),
  );
  const aside = healing.changing_tablets > 0 && `${plural(healing.changing_tablets, "tablet")} changing`;
  return {
    title: "Nodes",
    command: "nyala node list",
    body: [
      cards,
      section("Fault tolerance", null, card(h("p", null, tolerance(c)))),
      section("Moves", aside, card(moves.length ? moves : soft("No replica is moving."))),
    ],
  };
}

/** @param {Context} c */
function tolerance(c) {
  const t = c.overview.can_lose;
  if (!t || c.stale) return "What the cluster can lose is unknown.";
  return `The cluster can lose ${t.text}${t.limited_by ? `: ${t.limited_by} has no replica to spare` : ""}.`;
}

/** @param {ClusterNode} n */
function service(n) {
  if (!n.withdrawn) return state(n.state);
  return n.withdrawn.quarantined ? badge("bad", "Quarantined") : badge("warn", "Withdrawn");
}

/** @param {Context} c @param {ClusterNode} n */
function nodeCard(c, n) {
  const answers = n.state !== "down";
  const used = n.disk_total_bytes - n.disk_free_bytes;
  const syncs = c.history.samples.slice(-12).flatMap((s) => s.nodes[n.id]?.sync_seconds ?? []);
  const reasons = [n.reason, n.memory, n.disk, n.disk_fault, n.reads].flatMap((text) =>
    text ? h("p", null, withLinks(capital(text))) : [],
  );
  const details = facts(
    ["Address", n.http],
    ["Rack", n.rack],
    ["Release", n.version ?? soft("unknown")],
    ["Catalog", answers && ({ leads: "leader", votes: "voter" }[n.catalog ?? ""] ?? "non-voter")],
    ["Leaders", answers && count(n.leaders)],
    ["Replicas", count(n.placed_replicas)],
    ["Data", answers && bytes(n.bytes)],
    [
      "Slowest sync",
      answers && (syncs.length ? [duration(Math.max(...syncs)), soft(" in the last minute")] : soft("none in the last minute")),
    ],
    ["Replaced by", n.successor],
  );
  return h(
    "article.card",
    { "data-key": n.id, "aria-label": `Node ${n.id}` },
    h("header", null, h("h2", null, n.id), service(n), n.draining && badge("warn", "Drained"), c.overview.admin && drain(n)),
    reasons.length > 0 && notice(n.state === "starting" ? "warn" : "bad", reasons),
    n.withdrawn?.quarantined === false && notice("warn", [`It leaves its work to the others, because ${n.withdrawn.reason}.`]),
    answers &&
      meter(n.memory_used_bytes, n.memory_limit_bytes, `Memory for rows: ${bytes(n.memory_used_bytes)} of ${bytes(n.memory_limit_bytes)}`),
    n.disk_total_bytes > 0 &&
      meter(used, n.disk_total_bytes, `Disks: ${bytes(used)} of ${bytes(n.disk_total_bytes)}`, n.disk ? "bad" : "plain"),
    details,
  );
}

/** @param {ClusterNode} n */
function drain(n) {
  const [label, effect, result] = n.draining
    ? ["Undrain", "The node leads tablets and receives replicas again.", "The node is back in service."]
    : ["Drain", "The node gives up its leaderships, and its replicas move to other nodes if there are any.", "The node is draining."];
  const verb = label.toLowerCase();
  const apply = () => post(path`/api/v1/nodes/${n.id}/${verb}`).then(() => result);
  return actionButton(label, { title: `${label} node ${n.id}`, label, effect, command: () => nyala("node", verb, n.id), apply });
}
