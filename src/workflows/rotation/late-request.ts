/**
 * The one rule for a request that runs late: it changes nothing if its target has changed since the request arrived. A
 * person who sees no result types the command again, and the two requests may be saved in either order, by different
 * bot pods. Grants, freezes and the gate aren't part of the target, and always use the present state.
 */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import { errorBeforeChange } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { RequestContext } from '../../engine/operation.ts';
import type { StartContext } from '../../engine/start.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';

type Arrival = Pick<RequestContext, 'askedAt' | 'clock'>;

/** A later date comes from a wrong clock. It would stop every request until then. */
const maxClockSkewMs = 60_000;

export function isAfterArrival({ askedAt, clock }: Arrival, changedAt = 0): boolean {
  return askedAt !== undefined && askedAt < changedAt && changedAt < clock.now() + maxClockSkewMs;
}

const changed = 'The secret changed after you sent this command.';

const wording = {
  rotation: {
    title: (target: string) => `${target} was not rotated again`,
    cause: 'Another rotation ran after you sent this command.',
  },
  undo: {
    title: (target: string) => `Nothing more was undone in ${target}`,
    cause: 'The secret changed after you sent this command, for example by another undo.',
  },
  set: { title: (target: string) => `${target} was not set again`, cause: changed },
  sync: { title: (target: string) => `${target} was not synced again`, cause: changed },
  revocation: { title: (target: string) => `Nothing more was revoked in ${target}`, cause: changed },
};

interface Change {
  readonly is: keyof typeof wording;
  readonly target: string;
  /** Reads when the target was last changed, in milliseconds since 1970. */
  readonly changedAt: () => Promise<number | undefined> | undefined;
  /** Must run the check before its first change. `start` does so once it has the locks. */
  readonly run: (check: Pick<StartContext, 'checkUnderLock'>) => Promise<CommandReply>;
}

export async function runUnlessChanged(
  arrival: Arrival,
  { is, target, changedAt, run }: Change,
): Promise<CommandReply> {
  if (arrival.askedAt === undefined) return run({});
  const outdated = errorBeforeChange({
    code: 'already-at-work',
    activity: `changing ${target}`,
    problem: 'it was changed after this request arrived',
    next: 'No action is needed.',
  });
  const checkUnderLock = async (): Promise<void> => {
    if (isAfterArrival(arrival, await changedAt())) throw outdated;
  };
  try {
    return await run({ checkUnderLock });
  } catch (error) {
    if (error !== outdated) throw error;
    return { card: alreadyChangedCard(is, target) };
  }
}

/** When Chatelaine last wrote one of the paths. A path that can't be read is left to the operation, which reports it. */
export async function lastOwnWrite(
  { vault, call }: Pick<RequestContext, 'vault' | 'call'>,
  paths: readonly VaultPath[],
): Promise<number> {
  const read = await Promise.allSettled(paths.map((path) => vault.metadata(path, call)));
  const newest = read.flatMap(
    (each) => (each.status === 'fulfilled' && readVersionRecords(each.value)[0]) || [],
  );
  return Math.max(0, ...newest.map(({ at }) => Date.parse(at) || 0));
}

function alreadyChangedCard(is: Change['is'], target: string): Card {
  const { title, cause } = wording[is];
  return {
    state: 'info',
    title: title(target),
    lines: [`${cause} Check the status to see how it ended.`],
    actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
  };
}
