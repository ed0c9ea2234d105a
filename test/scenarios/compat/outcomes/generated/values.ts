/* Describes a new value in terms that don't depend on chance. */

/** The narrowest comes first. Letters and digits alone aren't a kind, because a short value may lack `-._~` by chance. */
const kinds = Object.entries({
  digits: /^\d+$/,
  hex: /^[\da-f]+$/,
  UUID: /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/,
  'URL-safe': /^[\w.~-]+$/,
  base64: /^[A-Za-z\d+/]+=+$/,
  'with symbols': /^[!-~]+$/,
});

/** The longest value that `rotate` generates. It lacks one of the URL-safe characters about once in 100,000 runs. */
export const revealingLength = 1024;

export function describeGenerated(value: string): string {
  const [kind = 'with white space or other characters'] =
    kinds.find(([, pattern]) => pattern.test(value)) ?? [];
  const alphabet = JSON.stringify([...new Set(value)].toSorted().join(''));
  return `generated, ${value.length} characters, ${value.length < revealingLength ? kind : alphabet}`;
}
