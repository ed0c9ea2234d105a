/** Reads a user's part of the to-do list for their home page. */

import type { Call } from '../../../core/async/call.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, sentence } from '../../../core/cards/card.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { readUnrecordedWrites } from '../../../keys/catalog/unrecorded-writes.ts';
import { describeOutage } from '../../incidents/seal/wording.ts';
import { buttonsOf, mayWorkOn } from '../../todo/actions.ts';
import { findOpenWork, type WorkItem } from '../../todo/items.ts';
import { describeFailedSync, kindsOfWork } from '../../todo/kinds.ts';
import { failingAmong, joinWork } from '../../todo/read.ts';
import { describeWork, renewalLinks } from '../../todo/wording.ts';
import { markChecksInProgress } from '../checks-in-progress.ts';
import { readVisibleObjectWork } from '../open-work.ts';
import { type HomeMount, homeReadTimeoutMs } from './mounts.ts';
import type { Task } from './tasks.ts';

export interface HomeWork {
  readonly tasks: readonly Task[];
  /** The failing syncs, which have a card of their own. */
  readonly failing: readonly WorkItem[];
  readonly checked: readonly SyncedSecret[];
  readonly isComplete: boolean;
}

/** A warning is shown to everyone who can see the secret, and any other item only to those who can act on it. */
export async function readHomeWork(
  viewer: Parameters<typeof readVisibleObjectWork>[0],
  mounts: readonly HomeMount[],
  now: number,
  call: Call,
): Promise<HomeWork> {
  const { actor, records } = viewer;
  const reading = Promise.all(
    mounts.map(async ({ view, rotations, replicas, failures }) => {
      const secrets = secretsIn(view, actor).all();
      // An outage has its own card, which also explains the syncs that fail because of it.
      const isDown = describeOutage(await replicas()) !== undefined;
      const catalog = await rotations.catalogWithLeaks(isDown ? [] : secrets, call, {
        waitMs: homeReadTimeoutMs,
      });
      const failing = failingAmong(
        secrets,
        (await failures()).filter(({ bySeal }) => !(isDown && bySeal)),
      );
      const { unrecorded, gaps } = await readUnrecordedWrites(records, catalog, call);
      const open = await markChecksInProgress(
        { records, vault: view.vault, call },
        findOpenWork(
          { ...catalog, unrecorded, workloads: view.workloads, secretSync: view.secretSync },
          now,
          failing,
        ),
      );
      return {
        items: open.map((item) => ({
          ...item,
          mayAct: mayWorkOn({ permissions: view.permissions, actor }, item),
        })),
        secrets,
        isComplete: isDown ? secrets.length === 0 : catalog.unread.size + gaps.length === 0,
      };
    }),
  );
  const [lists, objects] = await Promise.all([reading, readVisibleObjectWork(viewer, call)]);
  const all = joinWork([...lists.map(({ items }) => items), objects.items]);
  const shown = all.filter(
    ({ kind, mayAct }) => kind !== 'sync-failing' && (mayAct || kindsOfWork[kind].isWarning),
  );
  const buttons = buttonsOf(shown);
  return {
    tasks: shown.map((item) => ({
      text: describeWork(item, now),
      ...(item.mayAct && { action: buttons.get(item), link: renewalLinks([item])[0] }),
      isUrgent: kindsOfWork[item.kind].isWarning,
    })),
    failing: all.filter(({ kind }) => kind === 'sync-failing'),
    checked: lists.flatMap(({ secrets }) => secrets),
    isComplete: objects.gaps.length === 0 && lists.every(({ isComplete }) => isComplete),
  };
}

const maxFailures = 5;

export function failingSyncCards({ failing }: HomeWork): readonly Card[] {
  const [first, second] = failing;
  if (first === undefined) return [];
  return [
    second === undefined
      ? {
          state: 'warning',
          title: `${first.target} can’t be synced`,
          lines: [sentence(describeFailedSync(first))],
          actions: [{ label: 'Status', command: botCommand('secret status', { target: first.target }) }],
        }
      : {
          state: 'warning',
          title: `${failing.length} secrets can’t be synced`,
          lines: failing.slice(0, maxFailures).map((each) => `${each.target}: ${describeFailedSync(each)}`),
          actions: [{ label: 'List failing secrets', command: botCommand('secret list', { failing: true }) }],
        },
  ];
}

/** External Secrets keeps reporting an outage until its next attempt, so a green card would contradict it. */
export function qualifyHealthyVault(card: Card, work: HomeWork | undefined): Card {
  if (card.state !== 'success' || !work?.failing.some(({ failure }) => failure?.bySeal)) return card;
  return { ...card, state: 'info', title: 'Vault is available, but not every secret has synced again' };
}
