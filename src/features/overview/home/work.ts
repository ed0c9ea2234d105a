/** Reads a user's part of the to-do list for their home page. */

import type { Call } from '../../../core/async/call.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { readUnrecordedWrites } from '../../../keys/catalog/unrecorded-writes.ts';
import { describeOutage } from '../../../workflows/health/wording.ts';
import type { Task } from '../../../workflows/review/home.ts';
import { buttonsOf, mayWorkOn } from '../../../workflows/todo/actions.ts';
import { markChecksInProgress } from '../../../workflows/todo/checks-in-progress.ts';
import { findOpenWork, type WorkItem } from '../../../workflows/todo/items.ts';
import { kindsOfWork } from '../../../workflows/todo/kinds.ts';
import { readVisibleObjectWork } from '../../../workflows/todo/open-work.ts';
import { distinctProblems } from '../../../workflows/todo/problems.ts';
import { failingAmong, joinWork, type WorkSource } from '../../../workflows/todo/read.ts';
import { describeWork, renewalLinks } from '../../../workflows/todo/wording.ts';
import { type HomeMount, homeReadTimeoutMs } from './mounts.ts';

export interface HomeWork {
  readonly tasks: readonly Task[];
  readonly failing: readonly WorkItem[];
  readonly checked: readonly SyncedSecret[];
  readonly isComplete: boolean;
}

/** A warning is shown to everyone who can see the secret, and any other item only to those who can act on it. */
export async function readHomeWork(
  viewer: Parameters<typeof readVisibleObjectWork>[0] & Pick<WorkSource, 'todoSources'>,
  mounts: readonly HomeMount[],
  now: number,
  call: Call,
): Promise<HomeWork> {
  const { actor, records, todoSources } = viewer;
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
          { ...catalog, unrecorded, todoSources, workloads: view.workloads, secretSync: view.secretSync },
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
  const shown = distinctProblems(all).filter(({ kind, mayAct }) => mayAct || kindsOfWork[kind].isWarning);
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

/** External Secrets keeps reporting an outage until its next attempt, so a green card would contradict it. */
export function qualifyHealthyVault(card: Card, work: HomeWork | undefined): Card {
  if (card.state !== 'success' || !work?.failing.some(({ failure }) => failure?.bySeal)) return card;
  return { ...card, state: 'info', title: 'Vault is available, but not every secret has synced again' };
}
