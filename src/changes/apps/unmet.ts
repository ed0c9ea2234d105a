/** Finds the keys and Secrets that workloads ask for and don't get, from their specs and their pods. It does no I/O. */

import { formatObjectName, type ObjectName, type ResourceName } from '../../core/names/names.ts';
import type { KeysAt, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { runsPods, type UnreadyWorkload } from '../../core/ports/workloads.ts';
import { formatWorkload } from '../delivery/state.ts';
import type { Orphan } from '../orphans/read.ts';
import { findMissingIn } from '../references/compare.ts';
import { missingKeyReason } from '../references/holders.ts';
import {
  findStuckReferences,
  hasSecret,
  isGuessedGap,
  lackedKeys,
  type StuckPorts,
  type StuckReason,
  type StuckReference,
} from '../references/stuck.ts';
import { type AppSurvey, podsOf } from './survey.ts';

export interface UnmetReference {
  /** The ExternalSecret stands in for the unknown users of a Secret that gets no value. */
  readonly workload: ObjectName & { readonly kind: string };
  /** The Secret that it names. */
  readonly secret: string;
  /** The surveyed secrets that this concerns. Empty if none makes that Secret, has a similar name, or serves the workload. */
  readonly readers: readonly SyncedSecret[];
  readonly reason: StuckReason | Orphan['reason'] | { readonly code: 'template-ignores-values' };
  /** Empty if it is about the whole Secret. */
  readonly keys: readonly string[];
  /** Set if a pod is waiting already. Otherwise the next one will. */
  readonly isStuck?: true;
  /** Set if the workload should have a ready pod, and has none. */
  readonly isDown?: boolean;
}

/** After a Secret's first sync, the kubelet needs a moment to try again. */
export const retryMs = 30_000;

/** Leaves out the Secret of an ExternalSecret that isn't Ready, because that has a cause of its own. */
export function findUnmet(ports: StuckPorts, survey: AppSurvey, keysAt: KeysAt): readonly UnmetReference[] {
  const stuck = survey.unready.flatMap((workload) => findStuck(ports, survey, workload, keysAt));
  const fromSpecs: UnmetReference[] = [];
  for (const consumer of survey.consumers) {
    const { workload, reader } = consumer;
    if (reader.ready.status !== 'True') continue;
    for (const found of findMissingIn(ports.secretSync, consumer, keysAt)) {
      const reason = missingKeyReason(found);
      fromSpecs.push({ workload, secret: reader.targetSecret, readers: [reader], keys: found.keys, reason });
    }
  }
  // The specs name every missing key, and a pod only the first one.
  const same = Map.groupBy<string, UnmetReference>([...fromSpecs, ...stuck], identify).values();
  return [
    ...[...same].map((each) => each.reduce((first, other) => ({ ...other, ...first }))),
    ...survey.secrets
      .filter(({ template, merges }) => (template === undefined ? merges : template.takes.length === 0))
      .flatMap((reader) => findIgnored(ports, reader, keysAt))
      .filter(({ readers }) => !fromSpecs.some((each) => each.readers[0] === readers[0])),
  ];
}

/** Adds the workloads whose Secret was deleted with its ExternalSecret. That also explains a pod that waits for it. */
export function withOrphans(
  unmet: readonly UnmetReference[],
  survey: AppSurvey,
  orphans: readonly Orphan[],
): readonly UnmetReference[] {
  const idOf = ({ workload, secret }: UnmetReference): string => `${formatWorkload(workload)} ${secret}`;
  const all = new Map<string, UnmetReference>();
  for (const { secret, workload, reason } of orphans) {
    const readers = readersServing(survey, workload);
    if (secret.isKept || (readers.length === 0 && !survey.includes(secret))) continue;
    const found = { workload, secret: secret.name, readers, reason, keys: [] };
    all.set(idOf(found), { ...unmet.find((each) => idOf(each) === idOf(found)), ...found });
  }
  return [...all.values(), ...unmet.filter((each) => !all.has(idOf(each)))];
}

function readersServing(survey: AppSurvey, workload: UnmetReference['workload']): readonly SyncedSecret[] {
  return survey.consumers
    .filter((each) => formatWorkload(each.workload) === formatWorkload(workload))
    .map((each) => each.reader);
}

function findIgnored(
  { secretSync }: StuckPorts,
  reader: SyncedSecret,
  keysAt: KeysAt,
): readonly UnmetReference[] {
  const { namespace, name, targetSecret: secret, ready } = reader;
  if (ready.status !== 'True' || !secretSync.secretContents(reader, keysAt).ignoresValues) return [];
  const workload = { kind: 'ExternalSecret', namespace, name };
  return [{ workload, secret, readers: [reader], keys: [], reason: { code: 'template-ignores-values' } }];
}

function identify({ workload, secret, reason }: UnmetReference): string {
  const cause = 'cause' in reason ? reason.cause : reason.code;
  return [formatWorkload(workload), secret, cause, isGuessedGap(reason)].join(' ');
}

function findStuck(
  ports: StuckPorts,
  survey: AppSurvey,
  workload: UnreadyWorkload,
  keysAt: KeysAt,
): readonly UnmetReference[] {
  const pods = podsOf(survey, workload) ?? [];
  const isDown = runsPods(workload.kind) && !pods.some(({ isReady }) => isReady);
  return findStuckReferences(ports, workload, pods, keysAt).flatMap((stuck): UnmetReference | readonly [] => {
    const { secret, reason } = stuck;
    const readers = readersConcerned(survey, workload, stuck);
    return readers
      ? { workload, secret, readers, keys: lackedKeys(reason), reason, isStuck: true, isDown }
      : [];
  });
}

/** Undefined if the reference is outside the survey's scope, or its ExternalSecret's state explains it. */
export function readersConcerned(
  survey: AppSurvey,
  workload: UnmetReference['workload'],
  { secret, reader, reason, since }: StuckReference,
): readonly SyncedSecret[] | undefined {
  const isMade = reader?.targetSecret === secret;
  if (isMade && (!hasSecret(reader) || (reason.code === 'secret-awaited' && survey.at - since < retryMs)))
    return undefined;
  const own = survey.secrets.filter((each) => reader && formatObjectName(each) === formatObjectName(reader));
  const readers = [...own, ...(isMade ? [] : readersServing(survey, workload))];
  const name = { namespace: workload.namespace, name: secret as ResourceName };
  return readers.length > 0 || (reader === undefined && survey.includes(name)) ? readers : undefined;
}
