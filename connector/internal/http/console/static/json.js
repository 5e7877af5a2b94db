// Reads JSON without rounding its numbers.

const string = /"[^"\\]*(?:\\.[^"\\]*)*"/.source;
const stringOrNumber = new RegExp(`${string}|-?\\d[\\d.eE+-]*`, "g");
const stringOrMark = new RegExp(`${string}|[{}[\\],:]`, "g");

/**
 * Is JSON.parse, except that an integer that a number would round becomes a string.
 * @param {string} text
 */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text.replace(stringOrNumber, (t) => (/^-?\d+$/.test(t) && !Number.isSafeInteger(Number(t)) ? `"${t}"` : t)));
}

/**
 * Splits a valid JSON object into the texts of its values, so that decimals and documents keep every digit.
 * @param {string} text
 * @returns {Row}
 */
export function members(text) {
  const out = new Map();
  let [depth, name, start] = [0, "", 0];
  for (const { 0: token, index } of text.matchAll(stringOrMark)) {
    if (depth === 1 && start && (token === "," || token === "}")) {
      out.set(name, text.slice(start, index).trim());
      start = 0;
    } else if (depth === 1 && !start) {
      if (token === ":") start = index + 1;
      else if (token[0] === '"') name = JSON.parse(token);
    }
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
  }
  return out;
}

/**
 * Splits a JSON array of objects into their texts. It throws if the array is truncated, which a proxy may hide.
 * @param {string} text
 */
export function elements(text) {
  const out = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of text.matchAll(stringOrMark)) {
    if (token === "{" && depth++ === 0) start = index;
    if (token === "}" && --depth === 0) out.push(text.slice(start, index + 1));
  }
  try {
    JSON.parse(text);
  } catch {
    throw new Error("the node ended its response early");
  }
  return out;
}

/**
 * Returns a row's value as text, or null.
 * @param {Row} row @param {string} column
 * @returns {string | null}
 */
export function cell(row, column) {
  const text = row.get(column) ?? "null";
  return text === "null" || text[0] === '"' ? JSON.parse(text) : text;
}
