// Requests to the node that served the page.

import { elements, members, parse } from "./json.js";

/** An error response. Its status is 0 if there was no complete response. */
export class RequestError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** @param {Params} params those that are undefined or empty are omitted */
export function search(params) {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(params)) {
    for (const value of [values].flat()) if (value !== undefined && value !== "") query.append(name, String(value));
  }
  return query.size ? `?${query}` : "";
}

/**
 * A template tag that escapes each value as one element of a path.
 * @param {TemplateStringsArray} parts @param {string[]} values
 */
export function path(parts, ...values) {
  return String.raw(parts, ...values.map(encodeURIComponent));
}

/** @param {string} url @param {RequestInit} init */
async function request(url, init) {
  const [response, text] = await fetch(url, init)
    .then(async (r) => /** @type {const} */ ([r, await r.text()]))
    .catch(() => {
      throw new RequestError(0, "the node did not respond, or ended its response early");
    });
  if (response.ok) return { text, headers: response.headers };
  let message = `HTTP ${response.status} ${response.statusText}`;
  try {
    const body = JSON.parse(text);
    message = body.error?.message ?? body.message ?? message;
  } catch {
    // The response is a proxy's.
  }
  throw new RequestError(response.status, message);
}

/** @param {string} url @param {AbortSignal} signal @param {Params} [params] */
export async function get(url, signal, params = {}) {
  return parse((await request(url + search(params), { signal })).text);
}

/**
 * Returns the response or, if it is a stream of lines, its last line.
 * @param {string} url @param {Params} [params] @param {object} [body]
 */
export async function post(url, params = {}, body = undefined) {
  const { text, headers } = await request(url + search(params), { method: "POST", body: body && JSON.stringify(body) });
  const last = headers.get("Content-Type")?.includes("ndjson") ? text.trimEnd().split("\n").at(-1) : text;
  return last ? parse(last) : undefined;
}

/** @param {string} table */
export const rowsPath = (table) => path`/api/v1/tables/${table}/rows`;

/**
 * Reads rows, and the timestamp at which later reads see the same.
 * @param {string} table @param {AbortSignal} signal @param {Params} params
 */
export async function readRows(table, signal, params) {
  const { text, headers } = await request(rowsPath(table) + search({ ...params, format: "json" }), { signal });
  return { rows: elements(text).map(members), at: headers.get("Nyala-Timestamp") ?? "" };
}

/**
 * Returns each group as an array: the values of group_by, then those of aggregate.
 * @param {string} table @param {AbortSignal} signal @param {Params} params
 * @returns {Promise<any[][]>}
 */
export async function aggregate(table, signal, params) {
  return (await get(rowsPath(table), signal, { ...params, format: "json" })).map(Object.values);
}

/**
 * Quotes text for a condition, in this API and in SQL.
 * @param {string} text
 */
export const literal = (text) => `'${text.replaceAll("'", "''")}'`;

/**
 * Quotes a column's name for a condition, unless it cannot be a keyword.
 * @param {string} name
 */
export const identifier = (name) => (/^[a-z]+_\w+$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`);
