// What changed, when, and who requested it.

import { get } from "../api.js";
import { ago, capital, dateTime } from "../format.js";
import { withLinks } from "../manual.js";
import { badge, empty, notice, paged, soft, table, tabs } from "../ui.js";

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function events(c) {
  /** @type {ClusterEvents} */
  const { events: all, missing } = await get("/api/v1/events", c.signal);
  const kinds = ["node", "connector", "table", "export", "failure", "recovery", ...(c.overview.admin ? ["definition", "request"] : [])];
  const chosen = all.filter((e) => !c.query.get("kind") || e.kind === c.query.get("kind"));
  /** @param {(typeof all)[0]} e */
  const row = (e) => [
    withLinks(capital(e.text)),
    badge("plain", capital(e.kind)),
    e.who,
    dateTime(e.time),
    soft(ago(e.time, c.overview.time)),
  ];
  const list = paged(c, chosen, 50, (some) => table(["*Event", "Kind", "Who", "Time (UTC)", "#Age"], some.map(row)));
  return {
    title: "Events",
    actions: tabs(c, "kind", [
      ["", "All"],
      ...kinds.map((k) => /** @type {[string, string]} */ ([k, `${capital(k).replace(/y$/, "ie")}s`])),
    ]),
    command: `curl ${location.origin}/api/v1/events`,
    body: [
      missing && notice("warn", `The events that only ${missing.join(", ")} recorded are missing, because there was no response.`),
      chosen.length ? list : empty("No such events", "Nodes keep recent events in memory, until they restart."),
    ],
  };
}
