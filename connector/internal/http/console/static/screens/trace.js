// What became of one Kafka record.

import { get } from "../api.js";
import { h } from "../dom.js";
import { capital, count, nyala, plural } from "../format.js";
import { badge, card, empty, facts, field, href, link, message, notice, section, table, valuesOf, visit } from "../ui.js";
import { content } from "./dead-letter.js";

/** @type {Record<string, Tone>} the other outcomes are plain */
const tones = { stored: "good", "dead letter": "warn", gap: "warn", late: "warn", unknown: "warn", unmatched: "bad" };

/** @param {string} record */
const traceOf = (record) => href("trace", "", { record });

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function trace(c) {
  const record = c.query.get("record") ?? "";
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    visit(traceOf(valuesOf(/** @type {HTMLFormElement} */ (event.currentTarget)).record));
  }
  const topic = c.overview.connectors?.flatMap((k) => k.partitions ?? [])[0]?.topic ?? "app-events";
  const input = field("Record, as topic:partition:offset", "record", { value: record, placeholder: `${topic}:0:1234`, required: true });
  const form = h("form.card.lookup", { onsubmit }, input, h("button.primary", null, "Trace"));
  const view = { title: "Trace a record", command: nyala("trace", record || "TOPIC:PARTITION:OFFSET") };
  if (!record) {
    const purpose = "A trace reads it from Kafka again, and shows what each connector of its topic did with it.";
    return { ...view, body: [form, empty("What became of a record?", purpose)] };
  }
  // An error is kept too, because a trace may read an entire topic and must not repeat at each poll.
  /** @type {Trace[] | Error} */
  const traces = await c.memo("traces", 0, () => get("/api/v1/trace", c.signal, { record }).catch((error) => error));
  return { ...view, body: [form, traces instanceof Error ? notice("bad", message(traces)) : traces.map(outcome)] };
}

/** @param {Trace} t */
function outcome(t) {
  const rows = (t.rows ?? []).map((row) => [
    row.key,
    badge(tones[row.outcome] ?? "plain", capital(row.outcome)),
    row.by && link(traceOf(row.by), row.by),
    [row.columns && `Differs in ${row.columns.join(", ")}. `, capital(row.reason ?? "")],
  ]);
  const tone = t.key || t.value ? "bad" : (tones[t.outcome] ?? "plain"); // only a record that stops its partition has these
  const reason = t.reason && h("p", null, t.outcome === "dead letter" ? t.reason : capital(t.reason)); // that starts with a code
  return section(
    `Connector ${t.connector}`,
    [t.outcome === "rows" && `${plural(rows.length + (t.more_rows ?? 0), "row")} · `, "Table ", link(href("tables", t.table), t.table)],
    (t.outcome !== "rows" || reason) && notice(tone, h("h2", null, capital(t.outcome)), reason),
    rows.length > 0 && table(["*Key", "Outcome", "Because of", "*Details"], rows),
    !!t.more_rows && h("p.soft", null, `And ${count(t.more_rows)} more.`),
    (t.key || t.value) && card(facts(["Key", t.key && content(t.key, false)], ["Value", t.value && content(t.value, false)])),
  );
}
