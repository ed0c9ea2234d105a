/** Finds the failing workloads of many secrets, with a bounded number of requests. */

import {
  expectsPods,
  findHealthProblem,
  type HealthLimits,
  observeConsumers,
} from '../../changes/delivery/observe-pods.ts';
import { formatWorkload } from '../../changes/delivery/state.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Text } from '../../core/cards/card.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { type FailureReason, isFailure } from '../../core/reasons/pods.ts';
import { count } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Context } from '../../engine/operation.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';

interface FailingConsumer extends Consumer {
  readonly reason: FailureReason;
}

/** A workload that uses several of the secrets is listed once for each. */
export interface WorkloadSurvey {
  readonly failing: readonly FailingConsumer[];
  /** Those whose pods should have been checked, but couldn't be. */
  readonly unchecked: readonly Consumer[];
  /** Those that were left out to save requests. Kubernetes reports all their pods as ready. */
  readonly skipped: readonly Consumer[];
}

type SurveyContext = Pick<Context, 'workloads' | 'clock' | 'call'> & { readonly settings: HealthLimits };

/** Up to this size, every workload is checked, with one request for each namespace. */
const maxPods = 500;

const maxNamespaces = 50;

/** Beyond that size, only this many workloads with unready pods are checked, with one request each. */
const maxSuspects = 20;

const timeoutMs = 2_000;

export async function surveyWorkloads(
  context: SurveyContext,
  secrets: readonly SyncedSecret[],
): Promise<WorkloadSurvey> {
  const all = secrets.flatMap((reader) =>
    context.workloads
      .workloadsUsing(reader.namespace, reader.targetSecret)
      .filter(expectsPods)
      .map((workload) => ({ workload, reader })),
  );
  const isSmall = isSmallEnough(all);
  const isWanted = ({ workload }: Consumer): boolean => isSmall || workload.ready < workload.replicas;
  const wanted = all.filter(isWanted);
  const limit = isSmall ? wanted.length : maxSuspects;
  const options = { maxListsPerNamespace: isSmall ? 1 : maxSuspects, timeoutMs };
  const judged = (await observeConsumers(context, wanted.slice(0, limit), options)).map(
    ({ pods = [], ...consumer }) => ({
      ...consumer,
      reason: findHealthProblem(pods, context.clock, context.settings),
    }),
  );
  return {
    failing: judged.filter((each): each is FailingConsumer => isFailure(each.reason)),
    unchecked: [...judged.filter(({ reason }) => reason?.code === 'pods-unreadable'), ...wanted.slice(limit)],
    skipped: all.filter((each) => !isWanted(each)),
  };
}

function isSmallEnough(consumers: readonly Consumer[]): boolean {
  const replicas = new Map<string, number>();
  for (const { workload } of consumers) {
    if (replicas.set(formatWorkload(workload), workload.replicas).size > maxPods) return false;
  }
  const namespaces = new Set(consumers.map(({ workload }) => workload.namespace));
  return (
    namespaces.size <= maxNamespaces && [...replicas.values()].reduce((sum, each) => sum + each, 0) <= maxPods
  );
}

/** Joins the surveys of several mounts, and keeps the workloads of the secrets that pass the test. */
export function joinSurveys(
  surveys: readonly WorkloadSurvey[],
  isKept: (consumer: Consumer) => boolean = () => true,
): WorkloadSurvey {
  return {
    failing: surveys.flatMap(({ failing }) => failing.filter(isKept)),
    unchecked: surveys.flatMap(({ unchecked }) => unchecked.filter(isKept)),
    skipped: surveys.flatMap(({ skipped }) => skipped.filter(isKept)),
  };
}

/** Keeps one entry for each workload. */
export function distinctWorkloads<Entry extends Consumer>(entries: readonly Entry[]): readonly Entry[] {
  return uniqueBy(entries, (each) => formatWorkload(each.workload));
}

/** Says which workloads weren't checked. */
export function coverageLines({ unchecked, skipped }: WorkloadSurvey): readonly Text[] {
  const missed = distinctWorkloads(unchecked).length;
  return [
    ...(missed === 0 ? [] : [`Couldn’t check the pods of ${count(missed, 'workload')}.`]),
    ...(skipped.length === 0
      ? []
      : [
          [
            'There are too many pods to check, so workloads that Kubernetes reports as ready were skipped. To check them, run ',
            botCommand('secret list', { namespace: 'NAMESPACE' }),
            ' or ',
            botCommand('secret status', { target: 'NAME' }),
          ],
        ]),
  ];
}
