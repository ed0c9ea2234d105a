/** Reads a user's part of the to-do list for their home page. */

import { type AppScope, surveyApps } from '../../../changes/apps/survey.ts';
import type { Call } from '../../../core/async/call.ts';
import { mapInTurns } from '../../../core/async/map-in-turns.ts';
import type { Card, Text } from '../../../core/cards/card.ts';
import type { SyncedSecret, SyncFailure } from '../../../core/ports/secret-sync.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { hasNeverSynced } from '../../../keys/selection/missing.ts';
import type { Task } from '../../../workflows/review/home.ts';
import { buttonsOf, mayWorkOn } from '../../../workflows/todo/actions.ts';
import { hasLeader, isVaultDown } from '../../../workflows/todo/health.ts';
import type { WorkItem } from '../../../workflows/todo/items.ts';
import { kindsOfWork } from '../../../workflows/todo/kinds.ts';
import { readVisibleObjectWork } from '../../../workflows/todo/open-work.ts';
import { type Overview, readOverview } from '../../../workflows/todo/overview.ts';
import { distinctProblems } from '../../../workflows/todo/problems.ts';
import { joinWork, type WorkSource } from '../../../workflows/todo/read.ts';
import { describeWork, renewalLinks } from '../../../workflows/todo/wording.ts';
import { type HomeMount, type HomeMountOptions, homeReadTimeoutMs } from './mounts.ts';

export interface HomeWork {
  readonly tasks: readonly Task[];
  readonly failing: readonly WorkItem[];
  readonly overviews: readonly Overview[];
  readonly checked: readonly SyncedSecret[];
  readonly isComplete: boolean;
}

/** A warning is shown to everyone who can see the secret, and any other item only to those who can act on it. */
export async function readHomeWork(
  viewer: Parameters<typeof readVisibleObjectWork>[0] &
    Pick<WorkSource, 'todoSources'> &
    Pick<HomeMountOptions, 'clock' | 'settings'>,
  mounts: readonly HomeMount[],
  call: Call,
): Promise<HomeWork> {
  const { actor } = viewer;
  const reading = Promise.all(
    mounts.map(async ({ view, rotations, healthReads, failures, pods }) => {
      const { workloads, permissions } = view;
      const scope: AppScope = {
        secrets: secretsIn(view, actor).all(),
        includes: ({ namespace }) => permissions.allows(actor, 'read', { namespace }),
      };
      const survey = await surveyApps({ workloads, pods, call, clock: viewer.clock }, scope, 'all');
      // An outage has its own card, which also explains the syncs that fail because of it.
      const readFailures = async (): Promise<readonly SyncFailure[]> => {
        const [all, nodes] = await Promise.all([failures(), healthReads.replicas()]);
        return all.filter(({ bySeal }) => !bySeal || hasLeader(nodes));
      };
      const context = { ...viewer, ...view, call, metadataCache: rotations, readFailures, healthReads };
      const overview = await readOverview(context, survey, {
        waitMs: homeReadTimeoutMs,
        // Nothing from the cache is shown then either, because its buttons would fail.
        whileVaultIsDown: { isOffline: true, maxAgeMs: 0 },
      });
      const { open, catalog, gaps, health } = overview;
      return {
        overview,
        items: await mapInTurns(open, call, (item) => ({ ...item, mayAct: mayWorkOn(context, item) })),
        isComplete: isVaultDown(health)
          ? scope.secrets.length === 0
          : catalog.unread.size + gaps.length === 0,
      };
    }),
  );
  const [lists, objects] = await Promise.all([reading, readVisibleObjectWork(viewer, call)]);
  const all = joinWork([...lists.map(({ items }) => items), objects.items]);
  const shown = distinctProblems(all).filter(({ kind, mayAct }) => mayAct || kindsOfWork[kind].isWarning);
  const buttons = buttonsOf(shown);
  return {
    tasks: await mapInTurns(shown, call, (item) => ({
      // Only the first few tasks are shown.
      get text(): Text {
        return describeWork(item, viewer.clock.now());
      },
      ...(item.mayAct && { action: buttons.get(item), link: renewalLinks([item])[0] }),
      isUrgent: kindsOfWork[item.kind].isWarning,
    })),
    failing: all.filter(({ kind }) => kind === 'sync-failing'),
    overviews: lists.map(({ overview }) => overview),
    checked: lists.flatMap(({ overview }) => overview.survey.secrets),
    isComplete: objects.gaps.length === 0 && lists.every(({ isComplete }) => isComplete),
  };
}

/** External Secrets keeps reporting an outage until its next attempt, so a green card would contradict it. */
export function qualifyHealthyVault(card: Card, work: HomeWork | undefined): Card {
  const mayBeLeftOver = ({ failure, readers }: WorkItem): boolean =>
    failure?.bySeal === true && !readers.every(hasNeverSynced);
  if (card.state !== 'success' || !work?.failing.some(mayBeLeftOver)) return card;
  return { ...card, state: 'info', title: 'Vault is available, but not every secret has synced again' };
}
