/** Reduces a controller's status message to the words that are the same in every such message. */

/**
 * Returns those of `phrases` that the message contains, in its order, or `otherwise` if there is none. Threat: a
 * controller appends the error that it got, and that can quote a secret value or a credential.
 */
export function fixedWords(message: string, phrases: readonly string[], otherwise: string): string {
  const found = phrases.filter((each) => message.includes(each));
  const longest = found.filter((each) => !found.some((other) => other !== each && other.includes(each)));
  return longest.toSorted((a, b) => message.indexOf(a) - message.indexOf(b)).join(' … ') || otherwise;
}
