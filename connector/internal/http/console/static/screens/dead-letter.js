// One dead letter: its position, its reason and its record.

import { actionButton } from "../action.js";
import { literal, RequestError, readRows } from "../api.js";
import { h } from "../dom.js";
import { bytes, hexDump, nyala } from "../format.js";
import { cell } from "../json.js";
import { card, facts, href, link, needsRight, notice, section, state, table, tabs } from "../ui.js";
import { keyColumns, letters, previewReplay, readStates, replayEffect } from "./dead-letters.js";

/** A record may have 32 MiB, which would freeze the page. */
const bytesShown = 64 << 10;

/**
 * @param {Context} c
 * @returns {Promise<View>}
 */
export async function deadLetter(c) {
  /** @type {View["trail"]} */
  const trail = [["Dead letters", href("dead-letters")]];
  if (!c.overview.readable.includes(letters))
    return { title: "Dead letter", trail, command: "nyala dead-letters list", body: needsRight(letters) };
  const [id, partition = "0", offset = "0"] = c.name.split(":");
  const connector = c.query.get("connector") ?? "";
  const where = [id, partition, offset, connector].map((value, i) => `"${keyColumns[i]}" = ${literal(value)}`);
  const [row] = (await c.memo("row", 0, () => readRows(letters, c.signal, { where }))).rows;
  if (!row) throw new RequestError(404, "there is no such dead letter: it may have been deleted, or have expired");
  const [replay] = await readStates(c, [row]);
  const topic = cell(row, "topic") ?? "";
  const record = `${topic}:${partition}:${offset}`;
  const hex = c.query.get("as") === "hex";
  /** @type {{ key: string, value: string | null }[]} */
  const headers = JSON.parse(row.get("headers") ?? "null") ?? [];
  const headerRows = headers.map(({ key, value }) => [key, content(value, hex)]);
  const forms = tabs(c, "as", [
    ["text", "Text"],
    ["hex", "Hex"],
  ]);
  const action = {
    title: `Replay ${record}`,
    label: "Replay",
    effect: replayEffect,
    command: () =>
      nyala("dead-letters", "replay", "--connector", connector, "--topic", topic, "--partition", partition, "--offset", offset),
    preview: () => previewReplay({ connector, topic, partition, from: offset, to: String(BigInt(offset) + 1n) }),
  };
  const position = facts(
    ["Connector", c.overview.monitor ? link(href("connectors", connector), connector) : connector],
    ["Stage", cell(row, "stage")],
    ["Kafka timestamp", cell(row, "timestamp")],
    ["Rejected at", cell(row, "time")],
  );
  return {
    title: record,
    heading: [record, replay && state(replay)],
    trail,
    actions: c.overview.admin && [h("a.button", { href: href("trace", "", { record }) }, "Trace"), actionButton("Replay", action)],
    command: c.overview.monitor ? nyala("trace", record) : "nyala dead-letters list",
    body: [
      notice("plain", h("h2", null, "Why it was rejected"), h("p", null, cell(row, "reason"))),
      card(position),
      section("Value", forms, card(content(cell(row, "value"), hex))),
      section("Key", null, card(content(cell(row, "key"), hex))),
      headers.length > 0 && section("Headers", null, table(["Name", "*Value"], headerRows)),
    ],
  };
}

/**
 * Shows bytes as text if they are UTF-8, and otherwise in hex.
 * @param {string | null} base64 @param {boolean} hex
 */
export function content(base64, hex) {
  if (!base64) return h("span.null", null, base64 === null ? "null" : "empty");
  const all = atob(base64);
  const data = Uint8Array.from(all.slice(0, bytesShown), (c) => c.charCodeAt(0));
  const cut = all.length > data.length;
  let text;
  try {
    if (!hex) text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data, { stream: cut });
  } catch {
    // It is not text.
  }
  const rest = cut && h("p.soft", null, `The first ${bytes(data.length)} of ${bytes(all.length)}.`);
  return [text === undefined ? h("pre.hex", { tabindex: 0 }, hexDump(data)) : h("pre", null, text), rest];
}
