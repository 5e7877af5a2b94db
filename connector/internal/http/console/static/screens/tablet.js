// One tablet: its replicas and their files.

import { actionButton } from "../action.js";
import { get, path, post } from "../api.js";
import { h } from "../dom.js";
import { bytes, count, nyala, plural } from "../format.js";
import { sizeColumns, sizeStats, totalBytes } from "../sizes.js";
import { badge, href, meter, notice, section, soft, state, stats, table } from "../ui.js";

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function tablet(c) {
  /** @type {Tablet} */
  const t = await get(path`/api/v1/tablets/${c.name}`, c.signal);
  const open = t.replicas.filter((r) => r.hash);
  const sizes = sizeColumns(open);
  const [tone, headline, explanation] = agreement(t);
  /** @param {Replica} r */
  const replica = (r) => {
    const figures = r.hash ? [count(r.applied_index), count(r.durable_index), h("code", null, r.hash.slice(0, 12))] : [null, null, null];
    return [[r.node, " ", r.leader && badge("plain", "Leader")], state(r.state), ...figures, r.reason];
  };
  /** @param {Replica} r */
  const files = (r) => {
    const dead = meter(r.dead_bytes, totalBytes(r), `${bytes(r.dead_bytes)} in ${plural(r.dead_rows, "row")}`);
    return [r.node, count(r.disk_rowsets), ...sizes.cells(r), r.height, dead, r.merges_behind ?? soft("Not behind")];
  };
  return {
    title: `Tablet ${t.id}`,
    trail: [
      ["Tables", href("tables")],
      [t.table, href("tables", t.table)],
    ],
    actions: c.overview.admin && [
      work(t, "Flush", "This writes the tablet's rows in memory to a file."),
      work(t, "Compact", "This rewrites the tablet's small files as one, without their deleted rows."),
    ],
    command: nyala("tablet", "list", t.table),
    body: [
      notice(tone, h("h2", null, headline), h("p", null, explanation)),
      stats(
        ["Leader", t.leader || "None", t.asleep && "It needs none while it sleeps"],
        ["Rows", count(t.rows)],
        ...sizeStats(t, "On disk and in memory"),
        ["Bucket", t.bucket, t.range.replaceAll("T00:00:00Z", "")],
      ),
      section("Replicas", null, table(["Node", "State", "#Applied index", "#Durable index", "Hash", "*Reason"], t.replicas.map(replica))),
      open.length > 0 &&
        section("Files", null, table(["Node", "#Rowsets", ...sizes.heads, "#Overlap", "Dead", "*Compaction"], open.map(files))),
    ],
  };
}

/**
 * Hashes are comparable only between replicas that have the same flushes and compactions.
 * @param {Tablet} t
 * @returns {[Tone, string, string]}
 */
export function agreement(t) {
  const open = t.replicas.filter((r) => r.hash);
  const point = (/** @type {Replica} */ r) => `${r.durable_index} ${r.committed_index}`;
  const lacking = t.replicas.filter((r) => r.state !== "running" && r.state !== "asleep");
  if (open.some((a) => open.some((b) => point(a) === point(b) && a.hash !== b.hash))) {
    return ["bad", "The replicas' hashes differ", "Their files differ at the same index. Check the nodes' logs, and run nyala verify."];
  }
  if (!t.leader && !t.asleep) return ["bad", "It has no leader", "Allow 2 s for an election. If it persists, bring nodes back."];
  if (lacking.length) return ["warn", "Not all replicas are running", `${lacking.map((r) => `On ${r.node}: ${r.state}`).join(". ")}.`];
  if (t.asleep) return ["plain", "It is asleep", "It has no writes, and stays readable. A late row wakes it."];
  if (open.length === 1) return ["good", "Its only replica is running", "There is no other to compare it with."];
  if (new Set(open.map(point)).size > 1)
    return ["plain", "The replicas are at different indexes", "Hashes are compared after the flush or compaction."];
  return ["good", "The replicas' hashes agree", "All have the same files at the same durable index."];
}

/** @param {Tablet} t @param {string} label @param {string} effect */
function work(t, label, effect) {
  const verb = label.toLowerCase();
  const size = (/** @type {Files} */ f) => `${plural(f.disk_rowsets, "rowset")} of ${bytes(totalBytes(f))}`;
  async function apply() {
    /** @type {TabletWork} */
    const w = await post(path`/api/v1/tablets/${t.id}/${verb}`);
    return w.done ? `Done: ${size(w.before)} before, ${size(w.after)} now.` : "There was nothing to do.";
  }
  return actionButton(label, { title: `${label} tablet ${t.id}`, label, effect, command: () => nyala("tablet", verb, t.id), apply });
}
