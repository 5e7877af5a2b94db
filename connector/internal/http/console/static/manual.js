// The element <nyala-manual>, which shows a section of the manual, or a link to it. It requests the section itself, so that a
// screen never waits for a node that has stopped responding.

import { get, RequestError } from "./api.js";
import { h, update } from "./dom.js";
import { splitReferences } from "./references.js";

/** Any other element is shown as a span. */
const tags = new Set("p pre code em strong blockquote ul ol li table thead tbody tr th td hr br".split(" "));
const timeout = 15000;

/** @type {Map<string, Promise<ManualSection | undefined>>} by reference; undefined if the node lacks the section */
const sections = new Map();

/** @param {ManualSpec} spec */
const element = (spec) => h("nyala-manual", { spec, "data-key": spec.reference });

/**
 * Shows the text of a problem's runbook, which the user can expand.
 * @param {string} reference
 */
export const runbook = (reference) => element({ reference, show: expandable, fallback: h("p", null, `Runbook: ${reference}`) });

/**
 * Returns a sentence of the node, in which each reference to the manual is a link.
 * @param {string} sentence
 * @returns {Child}
 */
export function withLinks(sentence) {
  return splitReferences(sentence).map(({ text, isReference }) =>
    isReference ? element({ reference: text, show: titleLink, fallback: text }) : text,
  );
}

/** @param {string} href @param {Child} label */
const newTabLink = (href, label) => h("a", { href, target: "_blank", rel: "noreferrer" }, label);

/** @param {ManualSection} section @param {string} reference */
const titleLink = (section, reference) => newTabLink(`/${reference}`, section.title);

/** @param {ManualSection} section @param {string} reference */
function expandable(section, reference) {
  const page = h("p", null, newTabLink(`/${reference}`, "Open this page of the manual"));
  return h("details.runbook", null, h("summary", null, `Runbook: ${section.title}`), h("div.prose", null, section.body.map(build), page));
}

/**
 * @param {ManualElement} e
 * @returns {Child}
 */
function build(e) {
  if (!e.tag) return e.text;
  const children = e.children?.map(build);
  if (e.href && /^(\/docs\/|https:\/\/)/.test(e.href)) return newTabLink(e.href, children);
  if (/^h\d$/.test(e.tag)) return h("h3", null, children);
  return h(tags.has(e.tag) ? e.tag : "span", { start: e.start }, children);
}

/**
 * Requests a section once. After a failure that may pass, the next call tries again.
 * @param {string} reference
 */
function load(reference) {
  const request =
    sections.get(reference) ??
    get("/console/manual", AbortSignal.timeout(timeout), { name: reference }).catch((error) => {
      const absent = error instanceof RequestError && error.status === 404;
      if (!absent) sections.delete(reference);
    });
  sections.set(reference, request);
  return request;
}

class Manual extends HTMLElement {
  /** @type {ManualSpec | undefined} */
  #spec;
  #complete = false;

  get spec() {
    return this.#spec;
  }

  /** Each refresh of the screen sets it, always with the same reference, because that is the element's key. */
  set spec(spec) {
    this.#spec = spec;
    if (this.isConnected) this.#draw();
  }

  connectedCallback() {
    this.#draw();
  }

  async #draw() {
    if (!this.#spec || this.#complete) return;
    const { reference, show, fallback } = this.#spec;
    const section = await load(reference);
    this.#complete = !!section;
    update(this, section ? show(section, reference) : fallback);
  }
}

customElements.define("nyala-manual", Manual);
