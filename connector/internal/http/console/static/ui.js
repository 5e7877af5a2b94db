// The parts that screens are made of.

import { search } from "./api.js";
import { h } from "./dom.js";
import { capital, count } from "./format.js";

/** @param {string} screen @param {string} [name] @param {Params} [params] */
export const href = (screen, name, params = {}) => `#/${screen}${name ? `/${encodeURIComponent(name)}` : ""}${search(params)}`;

/**
 * Returns the URL of the current screen with other parameters.
 * @param {Context} c @param {Params} changes
 */
export const varied = (c, changes) => (location.hash.split("?")[0] || "#/") + search({ ...Object.fromEntries(c.query), ...changes });

/**
 * Opens a URL of the console. If that is the current one, the screen reads its data again.
 * @param {string} to
 */
export function visit(to) {
  if (to === location.hash) dispatchEvent(new Event("refresh"));
  else location.hash = to;
}

/** @param {string} to @param {Child[]} children */
export const link = (to, ...children) => h("a", { href: to }, children);

/** @param {string} label @param {() => void} onclick */
export const button = (label, onclick) => h("button", { type: "button", onclick }, label);

/** @param {Child[]} children */
export const soft = (...children) => h("span.soft", null, children);

/** @param {Tone} tone @param {string} word */
export const badge = (tone, word) => h(`span.badge.${tone}`, null, word);

/** @type {Record<string, [Tone, string?]>} */
const states = {
  up: ["good"],
  running: ["good"],
  replayed: ["good"],
  waiting: ["good", "scheduled"],
  asleep: ["plain"],
  new: ["plain"],
  dropped: ["plain"],
  stopped: ["warn"],
  suspended: ["warn", "paused"],
  paused: ["warn", "backpressure"],
  pausing: ["warn"],
  starting: ["warn"],
  drained: ["warn"],
  joining: ["warn"],
  leaving: ["warn"],
  moving: ["warn"],
  replaying: ["warn"],
  under_replicated: ["warn", "lacks a replica"],
  leaderless: ["bad", "no leader"],
};

/** @param {string} name a state of the API; an unknown one looks like an error */
export const state = (name) => badge(states[name]?.[0] ?? "bad", capital(states[name]?.[1] ?? name.replaceAll("_", " ")));

/** @param {string} severity @returns {Tone} */
export const severityTone = (severity) => (severity === "ok" ? "good" : severity === "degraded" ? "warn" : "bad");

/** @param {string} title @param {Child} aside @param {Child[]} children */
export function section(title, aside, ...children) {
  return h(
    "section",
    { "data-key": title, "aria-label": title },
    h("header", null, h("h2", null, title), h("div.aside", null, aside)),
    children,
  );
}

/** @param {Child[]} children */
export const card = (...children) => h("div.card", null, children);

/** @param {Tone} tone @param {Child[]} children */
export const notice = (tone, ...children) => h(`div.notice.${tone}`, { "data-key": "notice" }, children);

/** @param {string} title @param {Child[]} children */
export const empty = (title, ...children) => h("div.card.empty", null, h("h3", null, title), h("p", null, children));

/** @param {unknown} error */
export const message = (error) => capital(error instanceof Error ? error.message : String(error));

/**
 * Shows a part's error in its place, so that the rest of the screen still works.
 * @param {Promise<Child>} part
 */
export const orError = (part) => part.catch((error) => notice("bad", message(error)));

/** @param {[label: string, value: Child, detail?: Child][]} items */
export function stats(...items) {
  const stat = (/** @type {(typeof items)[0]} */ [label, value, detail]) =>
    h("div.card", null, h("dt", null, label), h("dd.figure", null, value), h("dd.detail", null, detail));
  return h("dl.stats", null, items.map(stat));
}

/** @param {[label: string, value: Child][]} items those without a value are omitted */
export function facts(...items) {
  return h(
    "dl.facts",
    null,
    items.map(([label, value]) => value && h("div", null, h("dt", null, label), h("dd", null, value))),
  );
}

/**
 * A table. On a phone, each row becomes a block with labels.
 * @param {string[]} heads a leading # marks a column of numbers, and a leading * one of long text
 * @param {Child[][]} rows
 */
export function table(heads, rows) {
  const kind = (/** @type {number} */ i) => ({ "#": ".n", "*": ".long" })[heads[i][0]] ?? "";
  const labels = heads.map((head) => head.replace(/^[#*]/, ""));
  const head = labels.map((label, i) => h(`th${kind(i)}`, { scope: "col" }, label));
  const cells = (/** @type {Child[]} */ row) => row.map((cell, i) => h(`td${kind(i)}`, { "data-label": labels[i] }, cell));
  const body = rows.map((row) => h("tr", null, cells(row)));
  return h("div.card.list", null, h("table", null, h("thead", null, h("tr", null, head)), h("tbody", null, body)));
}

/**
 * Shows one page of a list. The page's number is in the URL.
 * @template T
 * @param {Context} c @param {T[]} items @param {number} size @param {(items: T[]) => Child} show
 */
export function paged(c, items, size, show) {
  const pages = Math.ceil(items.length / size);
  const page = Math.max(1, Math.min(Math.trunc(Number(c.query.get("page"))) || 1, pages));
  const [from, to] = [(page - 1) * size, Math.min(page * size, items.length)];
  const turn = (/** @type {string} */ label, /** @type {number} */ n) =>
    h("a.button", { href: n >= 1 && n <= pages && varied(c, { page: n }) }, label);
  const position = soft(`${count(from + 1)}–${count(to)} of ${count(items.length)}`);
  return [show(items.slice(from, to)), pages > 1 && h("div.pager", null, position, turn("Previous", page - 1), turn("Next", page + 1))];
}

/**
 * Links that set one parameter of the URL.
 * @param {Context} c @param {string} name @param {[value: string, label: string][]} choices the first is the default
 */
export function tabs(c, name, choices) {
  const chosen = c.query.get(name) ?? choices[0][0];
  const tab = (/** @type {string[]} */ [value, label]) =>
    h("a", { href: varied(c, { [name]: value, page: "" }), "aria-current": value === chosen && "true" }, label);
  return h("div.tabs", null, choices.map(tab));
}

/** @param {number} part @param {number} total @param {string} label @param {Tone} [tone] */
export function meter(part, total, label, tone = "plain") {
  const width = `width: ${total ? Math.min(100, (100 * part) / total).toFixed(1) : 0}%`;
  return h(`div.meter.${tone}`, null, h("span", null, label), h("div", { "aria-hidden": "true" }, h("i", { style: width })));
}

/** @param {string} text lines to paste elsewhere */
export function snippet(text) {
  /** @param {Event} event */
  const onclick = async (event) => {
    const target = /** @type {HTMLElement} */ (event.currentTarget);
    getSelection()?.selectAllChildren(/** @type {Element} */ (target.previousElementSibling));
    try {
      await navigator.clipboard.writeText(text);
      target.textContent = "Copied";
    } catch {
      target.textContent = document.execCommand("copy") ? "Copied" : "Selected"; // plain HTTP has no clipboard API
    }
  };
  return h("div.snippet", null, h("pre", null, text), h("button.link", { type: "button", onclick }, "Copy"));
}

/** @param {string} label @param {string} name @param {Record<string, unknown>} attributes */
export const field = (label, name, attributes) =>
  h("label", null, label, h("input", { name, autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes }));

/** @param {HTMLFormElement} form */
export const valuesOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value).trim()]));

/** @param {string} right */
export const lacks = (right) => empty("Your token cannot read this", "It needs the right ", h("code", null, right), ".");

/** @param {string} table */
export const needsRight = (table) => lacks(`read:${table}`);
