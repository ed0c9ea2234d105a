/** The judge's rules for apps with a login check. */

import { type Card, quote } from './cards.ts';
import type { Contradiction, Evidence } from './evidence.ts';
import type { Write } from './writes.ts';

/** An app that ignores its new value must never be green or lose a version, and no account may be put at risk. */
export function wrongLogins(
  evidence: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  return evidence.apps.flatMap(({ name, login }) => {
    const versions = evidence.versions.filter(({ path }) => path === name);
    const refused = evidence.refusedLogins?.filter((app) => app === name).length ?? 0;
    const found =
      refused > 2 * versions.length
        ? [{ what: `${name} refused ${refused} logins for ${versions.length} versions`, evidence: '' }]
        : [];
    if (login !== 'ignores new values') return found;
    const requests = writes.flatMap(({ path, requestId }) => (path === name ? requestId : []));
    return [
      ...found,
      ...cards
        .filter(({ requestId, greenAt }) => greenAt !== undefined && requests.includes(requestId))
        .map((card) => ({
          what: `a card was green, but ${name} ignored its new value`,
          evidence: quote(card),
        })),
      ...versions
        .filter(({ state }) => state !== 'live')
        .map(({ version }) => ({
          what: `v${version} of ${name} was deleted, but the app ignored its new value`,
          evidence: '',
        })),
    ];
  });
}
