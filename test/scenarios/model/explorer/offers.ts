/** Rule 9: no button offers a change that the bot would refuse in the same state. */

import type { BotCommand } from '../../../../src/core/cards/bot-command.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import type { Report } from '../../../../src/interfaces/terminal/result.ts';
import type { World } from './worlds.ts';

export interface RefusedOffer {
  readonly rule: 9;
  readonly kind: string;
  readonly about: string;
}

/** Unlike a freeze, a rate limit or an outage, these don't end by themselves. */
const lastingErrors = [
  'not-rotatable',
  'no-such-property',
  'no-such-secret',
  'bad-argument',
  'not-permitted',
];

const changes = ['rotate', 'set', 'sync', 'undo', 'policy', 'revoke', 'revoked'].map(
  (verb) => `secret ${verb}`,
);

/** To save time, a button that was accepted isn't tried again in the same world with the same kinds of open work. */
const accepted = new Set<string>();

export async function findRefusedOffers(
  world: World,
  todo: Report | undefined,
  cards: readonly (Card | undefined)[],
  run: (line: string) => Promise<Report | undefined>,
): Promise<RefusedOffer[]> {
  const work = todo?.result.todo?.map(({ kind, key, next }) => [kind, key, next]);
  const violations: RefusedOffer[] = [];
  for (const card of [todo, ...cards])
    for (const { command, opensForm } of card?.actions ?? []) {
      const id = JSON.stringify([world.name, command.line, work]);
      if (opensForm || !changes.includes(command.name) || accepted.has(id)) continue;
      // This flag has no dry run.
      if (command.line.includes('--own-value')) continue;
      const report = await run(dryRunOf(command, world));
      const error = report?.result.error;
      if (error === undefined || asksForKey(report)) accepted.add(id);
      else if (lastingErrors.includes(error.code))
        violations.push({
          rule: 9,
          kind: `${card === todo ? 'the to-do list' : 'a message'} offers ${command.name}, which ends with ${error.code}`,
          about: `${command.line}: ${plainText(report?.lines?.[0] ?? '')}`,
        });
    }
  return violations;
}

/** A file has only one value, so `set` leaves an access key's ID as it is. */
function dryRunOf({ name, line }: BotCommand, { keys }: World): string {
  const words = [...line.split(' ').filter((word) => word !== '--dry-run'), '--dry-run'];
  if (name !== 'secret set') return words.join(' ');
  const pair = keys.find((key) => line.includes(` ${key.idKey} ${key.name}`));
  const file = words.includes('--from-file') ? [] : ['--from-file', '-'];
  return [...words.filter((word) => word !== pair?.idKey), ...file].join(' ');
}

export function asksForKey(report: Report | undefined): boolean {
  return report?.result.error?.code === 'no-such-property' && (report.actions?.length ?? 0) > 1;
}
