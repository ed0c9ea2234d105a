/** Guesses from names whether a path belongs to the app of an ExternalSecret. A guess never grants anything. */

import { closestMatch } from '../../core/closest-match.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { PathMemory } from './last-readers.ts';

const genericWord =
  /^(?:apps?|secrets?|config|env|credentials|creds|db|database|postgres|redis|api|auth|oidc|admin|keys?|token|password|external|vault|prod|production|staging|dev|)$/;

function wordsOf(name: string): readonly string[] {
  return name.toLowerCase().split(/[^a-z0-9]/);
}

export function countSharedWords(a: VaultPath, b: VaultPath): number {
  return wordsOf(a).filter((word) => wordsOf(b).includes(word)).length;
}

/** Ends with a hyphen, so that `shop-` starts `shop-web-`, but not `shopping-`. */
function stemOf(name: string): string {
  return wordsOf(name)
    .map((word) => (genericWord.test(word) ? '' : `${word}-`))
    .join('');
}

function stemsOf({ path, readers }: PathMemory): readonly string[] {
  const own = path.split('/').map(stemOf).findLast(Boolean) ?? '';
  return [own, ...readers.flatMap(({ name, targetSecret }) => [name, targetSecret].map(stemOf))].filter(
    Boolean,
  );
}

/** `path` is the one that `readers` are waiting for. */
export function resembles(path: VaultPath, readers: PathMemory['readers']): (old: PathMemory) => boolean {
  const stems = stemsOf({ path, readers });
  return (old) =>
    stemsOf(old).some((stem) => stems.some((each) => each.startsWith(stem) || stem.startsWith(each))) ||
    closestMatch(path, [old.path]) !== undefined;
}
