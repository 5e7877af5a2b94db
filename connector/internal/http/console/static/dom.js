// Creates elements, and merges new ones into the page. Text only ever becomes text nodes and attribute values.

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it finds
const invisible = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/**
 * Escapes the characters that hide or reorder text, as the commands do on a terminal.
 * @param {string} text
 */
export function visible(text) {
  return text.replace(invisible, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** These are set as properties, and copied by a merge. */
const properties = ["onclick", "onsubmit", "oninput", "spec"];

/**
 * Creates an element.
 * @param {string} selector a tag and its classes: "p.soft.small"
 * @param {Record<string, unknown> | null} [attributes] false and undefined omit one
 * @param {Child[]} children
 */
export function h(selector, attributes, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  if (classes.length) element.className = classes.join(" ");
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === false || value === undefined) continue;
    if (properties.includes(name)) Reflect.set(element, name, value);
    else setAttribute(element, name, value === true ? "" : String(value));
  }
  append(element, children);
  return element;
}

/** @param {HTMLElement} element @param {Child} child */
function append(element, child) {
  if (Array.isArray(child)) for (const c of child) append(element, c);
  else if (child instanceof Node) element.append(child);
  else if (child || child === 0) element.append(visible(String(child)));
}

/** @param {HTMLElement} element @param {string} name @param {string} value */
function setAttribute(element, name, value) {
  if (name === "style")
    element.style.cssText = value; // the page's policy forbids the attribute
  else element.setAttribute(name, value);
}

/**
 * Gives an element these children. It keeps the nodes that match, and with them focus, selection and typed text.
 * @param {HTMLElement} element @param {Child[]} children
 */
export function update(element, ...children) {
  mergeChildren(element, h("div", null, children));
}

/** @param {HTMLElement} old @param {HTMLElement} next */
function mergeChildren(old, next) {
  const wanted = [...next.childNodes];
  const keys = new Set(wanted.map(keyOf));
  for (const node of [...old.childNodes]) if (!keys.has(keyOf(node))) node.remove();
  let at = old.firstChild;
  for (const node of wanted) {
    if (at && keyOf(at) === keyOf(node)) {
      merge(at, node);
      at = at.nextSibling;
    } else {
      old.insertBefore(node, at);
    }
  }
  while (at) {
    const following = at.nextSibling;
    at.remove();
    at = following;
  }
}

/**
 * Siblings that come and go have a data-key, so that the others are not merged with their neighbours.
 * @param {Node} node
 */
function keyOf(node) {
  return node instanceof HTMLElement ? `${node.nodeName} ${node.dataset.key ?? ""}` : node.nodeName;
}

/** @param {Node} old @param {Node} next */
function merge(old, next) {
  if (!(old instanceof HTMLElement && next instanceof HTMLElement)) {
    if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
    return;
  }
  for (const name of old.getAttributeNames()) if (!next.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) setAttribute(old, name, value);
  for (const name of properties) {
    if (Reflect.get(old, name) !== Reflect.get(next, name)) Reflect.set(old, name, Reflect.get(next, name));
  }
  if (!old.nodeName.includes("-")) mergeChildren(old, next); // a custom element owns its children
}
