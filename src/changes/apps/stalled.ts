/** Finds the pods that may be waiting for a Secret, among those that no unmet reference explains. It does no I/O. */

import { formatObjectName } from '../../core/names/names.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { KeysAt, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { RequiredSecret } from '../../core/ports/workloads.ts';
import { keepSomeKeys } from '../../core/text.ts';
import { formatWorkload } from '../delivery/state.ts';
import {
  awaitedSecrets,
  findStuckReferences,
  findUnusedNamesake,
  hasSecret,
  lackedBy,
  readersIn,
  type StuckPorts,
  type StuckReference,
  startableSince,
  type WaitingPods,
} from '../references/stuck.ts';
import { type AppSurvey, podsOf } from './survey.ts';
import { readersConcerned, retryMs, type UnmetReference } from './unmet.ts';

/** It isn't a to-do item, but no view may call the app healthy. */
export interface StalledApp extends Pick<UnmetReference, 'workload' | 'secret' | 'readers'> {
  readonly reason: StuckReference['reason'];
}

type Candidate = WaitingPods & Pick<StalledApp, 'workload'>;

export function findStalled(
  ports: StuckPorts,
  survey: AppSurvey,
  keysAt: KeysAt,
  unmet: readonly UnmetReference[],
): readonly StalledApp[] {
  const explained = new Set(
    unmet.flatMap(({ workload, isStuck }) => (isStuck ? formatWorkload(workload) : [])),
  );
  return candidatesIn(survey)
    .filter(({ workload }) => !explained.has(formatWorkload(workload)))
    .flatMap((candidate) => {
      const { workload, pods } = candidate;
      const certain = findStuckReferences(ports, candidate, pods, keysAt);
      const found =
        certain.length > 0
          ? certain
          : awaitedSecrets(candidate, pods).flatMap(
              (secret) => findSuspected(ports, candidate, secret) ?? [],
            );
      return found.flatMap((stuck) => {
        const { secret, reason } = stuck;
        const readers = readersConcerned(survey, workload, stuck);
        const isEarly = isGuess(reason) && survey.at - stuck.since < retryMs;
        return readers === undefined || isEarly ? [] : { workload, secret, readers, reason };
      });
    });
}

function isGuess(reason: StalledApp['reason']): boolean {
  return reason.code === 'mount-pending' || (reason.code === 'secret-misnamed' && reason.isGuess === true);
}

/** The workloads without a ready pod, and each unready pod that belongs to none of the surveyed ones. */
function candidatesIn(survey: AppSurvey): readonly Candidate[] {
  const workloads = [...survey.unready, ...survey.downElsewhere];
  const known = new Set(workloads.map(formatWorkload));
  const strays = [...survey.namespaces].flatMap(([namespace, pods]) =>
    ('code' in pods ? [] : pods)
      .filter(
        ({ owner, isReady }) =>
          !isReady &&
          !(owner && known.has(formatWorkload({ ...owner, namespace } as StalledApp['workload']))),
      )
      .map((pod) => ({
        workload: { kind: 'Pod', namespace, name: pod.name } as StalledApp['workload'],
        namespace,
        requires: requirementsOf(pod),
        pods: [pod],
      })),
  );
  return [
    ...workloads
      .map((workload) => ({ ...workload, workload, pods: podsOf(survey, workload) ?? [] }))
      .filter(({ pods }) => !pods.some(({ isReady, phase }) => isReady && phase === 'active')),
    ...strays,
  ];
}

/** A reference doesn't say whether its key is optional, so only the kubelet can name one. */
function requirementsOf({ containers }: Pod): readonly RequiredSecret[] {
  return containers
    .flatMap(({ references }) => references)
    .flatMap(({ secret, isOptional }) => (isOptional ? [] : { secret, keys: [] }));
}

function findSuspected(
  ports: StuckPorts,
  { namespace, pods }: Candidate,
  secret: string,
): StuckReference | undefined {
  const writer = readersIn(ports, namespace).find(({ targetSecret }) => targetSecret === secret);
  const owner = ports.secretSync.secretOwners(namespace).find((each) => each.secret === secret);
  const since = startableSince(pods, writer && hasSecret(writer) ? writer.ready.since : undefined);
  const lacked = pods.flatMap((pod) => lackedBy(pod, secret));
  if (lacked.length > 0) {
    const [key] = lacked;
    const target = owner && formatObjectName({ namespace, name: owner.name });
    return { secret, reader: writer, since, reason: { code: 'secret-awaited', secret, key, target } };
  }
  const guess = guessMount(
    pods,
    secret,
    writer,
    owner ? undefined : findUnusedNamesake(ports, { namespace, pods }, secret),
  );
  return guess && { secret, since, ...guess };
}

function guessMount(
  pods: readonly Pod[],
  secret: string,
  writer: SyncedSecret | undefined,
  similar: SyncedSecret | undefined,
): Pick<StuckReference, 'reader' | 'reason'> | undefined {
  if (writer === undefined && similar !== undefined) {
    const names = { secret, target: formatObjectName(similar), similar: similar.targetSecret };
    return { reader: similar, reason: { code: 'secret-misnamed', ...names, isGuess: true } };
  }
  const keys = mountedKeys(pods, secret);
  return writer && keys.length === 0
    ? undefined
    : { reader: writer, reason: { code: 'mount-pending', secret, keys } };
}

function mountedKeys(pods: readonly Pod[], secret: string): string[] {
  const keys = pods
    .flatMap(({ containers }) => containers.flatMap(({ references }) => references))
    .filter((each) => each.secret === secret && each.readAt !== 'container-start')
    .flatMap((each) => each.keys ?? []);
  return keepSomeKeys([...new Set(keys)]);
}
