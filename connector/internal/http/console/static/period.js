// The time picker. Its choice is in the URL: a preset in period, or else from and to.

import { h } from "./dom.js";
import { dateTime } from "./format.js";
import { field, valuesOf, varied, visit } from "./ui.js";

/** @typedef {Map<string, number>} Presets the seconds of each, by its label */

const usual = "Last hour";

/** @type {Presets} nodes keep an hour of samples */
export const chartPresets = new Map([
  ["Last 5 minutes", 300],
  ["Last 15 minutes", 900],
  [usual, 3600],
]);

/** @type {Presets} */
export const rowPresets = new Map([
  ...chartPresets,
  ["Last day", 86400],
  ["Last 7 days", 7 * 86400],
  ["Last 30 days", 30 * 86400],
  ["All time", Infinity],
]);

/** @type {Record<string, number>} */
const units = { s: 1, m: 60, h: 3600, d: 86400, w: 7 * 86400 };

/**
 * Returns seconds since 1970. A time without an offset is in UTC. The node could parse it for a condition, but "5m ago" would
 * then be another time in each request.
 * @param {string} text @param {number} now
 */
export function parseTime(text, now) {
  if (text === "now") return now;
  const back = /^(\d{1,4}) ?([smhdw]) ago$/.exec(text);
  if (back) return now - Number(back[1]) * units[back[2]];
  const [, day, time = "00:00", zone = "Z"] = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d)?)(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  const ms = day ? Date.parse(`${day}T${time}${zone}`) : NaN;
  // Date.parse turns February 30 into a day of March.
  if (Number.isNaN(ms) || !dateTime(day).startsWith(day)) {
    throw new Error(`"${text}" is not a time: write one such as ${dateTime(now * 1000).slice(0, 16)} or 30m ago`);
  }
  return ms / 1000;
}

/** @param {URLSearchParams} query @param {Presets} presets */
function choice(query, presets) {
  const [from, to] = [query.get("from") ?? "", query.get("to") ?? ""];
  const preset = from || to ? "" : ([...presets.keys()].find((p) => p === query.get("period")) ?? usual);
  return { from, to, preset };
}

/**
 * Returns the period in a URL, and throws if it is invalid.
 * @param {URLSearchParams} query @param {Presets} presets @param {number} now seconds since 1970
 * @returns {Period}
 */
export function periodOf(query, presets, now) {
  const { from, to, preset } = choice(query, presets);
  if (preset) return { from: now - (presets.get(preset) ?? 0), to: Infinity };
  const period = { from: from ? parseTime(from, now) : -Infinity, to: to ? parseTime(to, now) : Infinity };
  if (period.from >= period.to) throw new Error(`the period is empty: ${from} is not before ${to}`);
  return period;
}

/** @param {URLSearchParams} query @param {Presets} presets */
export function periodLabel(query, presets) {
  const { from, to, preset } = choice(query, presets);
  const sameDay = from.length > 10 && to.length > 10 && from.slice(0, 11) === to.slice(0, 11);
  return preset || (from && to ? `${from} to ${sameDay ? to.slice(11) : to}` : from ? `Since ${from}` : `Before ${to}`);
}

/**
 * Returns the parameters with which a link keeps the period.
 * @param {Context} c
 */
export const periodParams = (c) => Object.fromEntries(["period", "from", "to"].map((name) => [name, c.query.get(name) ?? ""]));

/**
 * @param {Context} c
 * @returns {ChartSpec["zoom"]}
 */
export const zoom = (c) => (from, to) =>
  visit(varied(c, { period: "", page: "", from: dateTime(Math.floor(from) * 1000), to: dateTime(Math.ceil(to) * 1000) }));

/** @param {Context} c @param {Presets} presets @param {string} note what the period applies to */
export function picker(c, presets, note) {
  const { from, to, preset } = choice(c.query, presets);
  const url = (/** @type {Params} */ changes) => varied(c, { period: "", from: "", to: "", page: "", ...changes });
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    closePickers();
    visit(url(valuesOf(/** @type {HTMLFormElement} */ (event.currentTarget))));
  }
  const links = [...presets.keys()].map((p) =>
    h("a", { href: url({ period: p }), onclick: () => closePickers(), "aria-current": p === preset && "true" }, p),
  );
  const form = h(
    "form",
    { onsubmit },
    field("From (UTC)", "from", { value: from, placeholder: `${dateTime(c.overview.time).slice(0, 13)}:00, or 30m ago` }),
    field("To (UTC)", "to", { value: to, placeholder: "now" }),
    h("button.primary", null, "Apply"),
  );
  return h(
    "details.picker",
    { "data-key": "picker" },
    h("summary.button", null, h("span.soft", null, "Period"), periodLabel(c.query, presets)),
    h("div.card", null, h("nav", { "aria-label": "Periods" }, links), form, h("p.soft", null, note)),
  );
}

/** @param {EventTarget | null} [clicked] a picker that contains it stays open */
export function closePickers(clicked) {
  for (const open of document.querySelectorAll(".picker[open]")) {
    if (clicked instanceof Node && open.contains(clicked)) continue;
    if (open.contains(document.activeElement)) open.querySelector("summary")?.focus();
    open.removeAttribute("open");
  }
}
