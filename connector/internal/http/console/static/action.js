// The dialog in which an administrator confirms a change.

import { h, update } from "./dom.js";
import { message, notice, snippet, valuesOf } from "./ui.js";

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} label of the button that applies it
 * @property {string} effect what it will do
 * @property {Child} [fields]
 * @property {(values: Record<string, string>) => string} command
 * @property {(values: Record<string, string>) => Promise<Plan>} [preview] a dry run, which must precede the change
 * @property {() => Promise<Child>} [apply] the change, for an action without a preview
 *
 * @typedef {{ body: Child, apply?: () => Promise<Child> }} Plan without apply, there is nothing to confirm
 */

/**
 * Returns a button that opens an action's dialog.
 * @param {string} label @param {Action} action
 */
export const actionButton = (label, action) => h("button", { type: "button", "data-key": label, onclick: () => open(action) }, label);

/** @param {Action} action */
function open(action) {
  let [apply, busy, done] = [action.apply, false, false];
  /** @type {Child} */
  let outcome;
  const [fields, footer] = [h("fieldset", null, action.fields), h("div.outcome", { "aria-live": "polite" })];
  const form = /** @type {HTMLFormElement} */ (
    h("form", { onsubmit, oninput }, h("h2", { id: "action" }, action.title), h("p", null, action.effect), fields, footer)
  );
  const dialog = /** @type {HTMLDialogElement} */ (h("dialog", { "aria-labelledby": "action" }, form));

  function draw() {
    const close = h("button", { type: "button", onclick: () => dialog.close() }, done || busy ? "Close" : "Cancel");
    const next = h("button.primary", { "aria-disabled": busy && "true" }, busy ? "Working…" : apply ? action.label : "Preview");
    const buttons = h("div.actions", { "data-key": "buttons" }, close, !done && next);
    update(footer, h("div.result", { "data-key": "result" }, outcome), snippet(action.command(valuesOf(form))), buttons);
    for (const input of fields.querySelectorAll("input")) input.readOnly = busy || done;
    if (done) footer.querySelector("div.actions")?.querySelector("button")?.focus();
  }

  function oninput() {
    [apply, outcome] = [action.apply, undefined]; // the preview was of other values
    draw();
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (busy || done) return;
    busy = true;
    draw();
    try {
      if (apply) [outcome, done] = [notice("good", await apply()), true];
      else if (action.preview) ({ body: outcome, apply } = await action.preview(valuesOf(form)));
    } catch (error) {
      [outcome, apply] = [notice("bad", message(error)), action.apply];
    }
    busy = false;
    draw();
    dispatchEvent(new Event("refresh"));
  }

  draw();
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  dialog.showModal();
  (form.querySelector("input") ?? footer.querySelector("div.actions")?.querySelector("button"))?.focus();
}
