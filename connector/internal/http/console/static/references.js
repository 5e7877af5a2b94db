// Finds the references to the manual in the node's sentences.

/** The same as manual.Reference in Go. The group makes split keep the matches. */
const reference = /(\bdocs\/[\w/-]+\.md(?:#[\w-]+)?)/;

/**
 * Splits a sentence into its text, and references such as docs/operate/runbooks.md#a-lost-node.
 * @param {string} sentence
 * @returns {{ text: string, isReference: boolean }[]}
 */
export function splitReferences(sentence) {
  return sentence
    .split(reference)
    .map((text, i) => ({ text, isReference: i % 2 === 1 }))
    .filter((part) => part.text);
}
