/** Finds the secret that a Slack message names. */

import { locate, noFocus } from '../../core/names/locate.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { uniqueBy } from '../../core/unique-by.ts';

/**
 * Finds the secret that a text names, preferring `namespace/name` to a bare name. Returns undefined unless exactly
 * one secret matches.
 */
export function findNamedSecret(text: string, secrets: readonly ObjectName[]): string | undefined {
  // Drop the cluster prefixes, so that a name that exists in several clusters is one match. The command that uses the
  // name later decides which clusters it means.
  const plain = secrets.map((each) => ({ namespace: locate(noFocus, each).namespace, name: each.name }));
  const all = uniqueBy(plain, formatObjectName);
  const inFull = all.filter((each) => hasName(text, formatObjectName(each)));
  const named = inFull.length > 0 ? inFull : all.filter(({ name }) => hasName(text, name));
  const [only] = named;
  return only === undefined || named.length > 1 ? undefined : formatObjectName(only);
}

/** Whether the text contains the name as a whole, rather than as part of a longer name. */
function hasName(text: string, name: string): boolean {
  for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1)) {
    const isWhole = !/[\w.-]/.test(text.charAt(at - 1)) && !/[\w-]/.test(text.charAt(at + name.length));
    if (isWhole) return true;
  }
  return false;
}
