/** Describes the state of Vault's nodes in words. */

import type { Text } from '../../core/cards/card.ts';
import type { ExpiringCertificate, Replica, VaultFault } from '../../core/ports/vault.ts';
import {
  certificateTitles,
  describeFault,
  isLoginFault,
  mayBeActive,
  renewCertificateAdvice,
} from '../../core/ports/vault-health.ts';
import { count, listInProse } from '../../core/text.ts';
import type { Entry } from './incident.ts';
import {
  needsUnsealKeys,
  type ObservedReplica,
  type ReplicaState,
  type SealState,
  type UnsealableReplica,
} from './seal-state.ts';

export const servedAgain = 'Vault is serving secrets again';

/**
 * Words an entry for the Slack thread under an incident's alert. The entry says which Vault nodes changed state
 * between two polls. If `outcome` is given (such as "Vault serves secrets again"), it becomes the headline, and the
 * nodes' changes go on a second line. Returns undefined if no node changed and there is no outcome.
 */
export function describeChange(
  before: SealState,
  after: SealState,
  outcome?: string,
): Pick<Entry, 'title' | 'line'> | undefined {
  const changes = after.replicas.flatMap((replica) => {
    const previous = before.replicas.find(({ name }) => name === replica.name);
    const change =
      previous && conditionOf(previous) === conditionOf(replica)
        ? describeConnectionChange(replica, previous)
        : describeReplicaChange(replica, previous?.state);
    return change === undefined ? [] : [{ name: replica.name, change }];
  });
  const title = [...Map.groupBy(changes, ({ change: [one] }) => one).values()]
    .map((same) => {
      const names = listInProse(same.map(({ name }) => name));
      return `${names} ${same[0]?.change[same.length === 1 ? 0 : 1]}`;
    })
    .join('; ')
    .slice(0, 290);
  if (outcome === undefined) return title === '' ? undefined : { title };
  return title === '' ? { title: outcome } : { title: outcome, line: `${title}.` };
}

/** A removed node calls itself sealed, but needs a different repair. */
type Condition = ReplicaState | 'removed';

function conditionOf({ state, isRemoved }: Pick<Replica, 'state' | 'isRemoved'>): Condition {
  return isRemoved ? 'removed' : state;
}

const removedWords = ['was removed from the Raft cluster', 'were removed from the Raft cluster'] as const;

const cutOffWords = ['is cut off from the leader', 'are cut off from the leader'] as const;

function describeConnectionChange(
  { isCutOff }: ObservedReplica,
  previous: ObservedReplica,
): readonly [one: string, several: string] | undefined {
  if (isCutOff === previous.isCutOff) return undefined;
  return isCutOff ? cutOffWords : ['has reconnected to the leader', 'have reconnected to the leader'];
}

/** Describes a node's change, in the singular and the plural. */
function describeReplicaChange(
  replica: ObservedReplica,
  previousState: ReplicaState | undefined,
): readonly [one: string, several: string] | undefined {
  const isBack = previousState === 'unreachable';
  const condition = conditionOf(replica);
  if (condition === 'sealed')
    return isBack
      ? ['is reachable again, but sealed', 'are reachable again, but sealed']
      : ['is now sealed', 'are now sealed'];
  const problem = problemWords.get(condition);
  if (problem !== undefined) return problem;
  if (previousState === 'sealed') return ['was unsealed', 'were unsealed'];
  if (isBack) return ['is reachable again', 'are reachable again'];
  // Only the new leader is reported, not the old one.
  return replica.state === 'active' ? ['is now the leader', 'are now leaders'] : undefined;
}

interface ReplicaStates {
  readonly replicas: readonly Pick<
    ObservedReplica,
    'name' | 'state' | 'sealedNamespace' | 'certificate' | 'isCutOff' | 'isRemoved'
  >[];
}

const problemWords = new Map<Condition, readonly [one: string, several: string]>([
  ['removed', removedWords],
  ['sealed', ['is sealed', 'are sealed']],
  ['uninitialised', ['is not initialised', 'are not initialised']],
  ['unreachable', ['can’t be reached', 'can’t be reached']],
]);

/**
 * Returns text like `vault-0 and vault-1 are sealed, vault-2 can’t be reached`, or nothing if all nodes work.
 */
export function describeProblem({ replicas }: ReplicaStates): string {
  const cutOff = replicas.filter(({ isCutOff }) => isCutOff).map(({ name }) => name);
  return [
    ...[...problemWords].map(([state, words]) => ({ names: namesInState(replicas, state), words })),
    { names: cutOff, words: cutOffWords },
  ]
    .filter(({ names }) => names.length > 0)
    .map(({ names, words }) => `${listInProse(names)} ${words[names.length === 1 ? 0 : 1]}`)
    .join(', ');
}

/** Returns text like `Vault is sealed and can’t serve secrets`, or undefined while an active node has no fault. */
export function describeOutage(replicas: ReplicaStates['replicas'], fault?: VaultFault): string | undefined {
  if (replicas.some(({ state }) => state === 'active')) return fault && describeFault(fault);
  const certificate = replicas.find((each) => each.certificate !== undefined)?.certificate;
  return certificate !== undefined && mayBeActive(replicas)
    ? certificateTitles[certificate]
    : describeMissingLeader(replicas);
}

function describeMissingLeader(replicas: ReplicaStates['replicas']): string {
  const has = (state: ReplicaState): boolean => namesInState(replicas, state).length > 0;
  const namespace = sealedNamespaceOf(replicas);
  if (namespace !== undefined) return `The Vault namespace ${namespace} is sealed and can’t serve secrets`;
  if (mayBeActive(replicas)) return `${has('standby') ? 'The Vault leader' : 'Vault'} can’t be reached`;
  const problem = has('sealed') ? 'is sealed' : has('uninitialised') ? 'is not initialised' : 'has no leader';
  return `Vault ${problem} and can’t serve secrets`;
}

export function sealedNamespaceOf(replicas: ReplicaStates['replicas']): string | undefined {
  return replicas.find((each) => each.sealedNamespace !== undefined)?.sealedNamespace;
}

/** Describes the effect of an outage on the cluster. */
export function describeImpact(replicas: ReplicaStates['replicas'], fault?: VaultFault): string {
  const apps = 'Running apps keep their current secrets.';
  if (fault?.cause === 'policy-denied') return `Chatelaine can’t check or change any secret. ${apps}`;
  if (isLoginFault(fault)) return `Chatelaine can’t change secrets once it has no valid token. ${apps}`;
  return mayAffectOnlyBot(replicas, fault)
    ? `If External Secrets can’t reach Vault either, no secrets can be synced. ${apps}`
    : apps;
}

/** Whether External Secrets, which has its own route and login, may still be served. */
export function mayAffectOnlyBot(replicas: ReplicaStates['replicas'], fault?: VaultFault): boolean {
  if (fault === undefined) return mayBeActive(replicas);
  return !['requests-failing', 'requests-hanging', 'writes-failing'].includes(fault.cause);
}

function namesInState(replicas: ReplicaStates['replicas'], state: Condition): readonly string[] {
  return replicas.filter((replica) => conditionOf(replica) === state).map(({ name }) => name);
}

/** Returns text like `vault-1 is sealed: 1 of 3 unseal keys entered` or `vault-2 can’t be reached: it refused the connection`. */
export function describeReplica({ name, state, unseal, isRemoved, why }: SeenReplica): string {
  if (isRemoved) return `${name} ${removedWords[0]}`;
  if (state === 'unreachable') return `${name} can’t be reached${why === undefined ? '' : `: it ${why}`}`;
  const progress = describeShares({ state, unseal });
  return `${name} is ${state.replace('uninitialised', 'not initialised').replace('standby', 'a standby')}${progress && `: ${progress}`}`;
}

type SeenReplica = Pick<Replica, 'name' | 'state' | 'unseal' | 'isRemoved' | 'why'>;

/** Returns text like `1 of 3 unseal keys entered`, or nothing unless the node is waiting for unseal keys. */
export function describeShares({ state, unseal }: Pick<Replica, 'state' | 'unseal'>): string {
  return unseal === undefined || state !== 'sealed'
    ? ''
    : `${unseal.given} of ${count(unseal.needed, 'unseal key')} entered`;
}

/** Names the likely cause of a node that is down, if the nodes use a KMS key or another Vault to unseal. */
export function autoUnsealLine(replicas: readonly UnsealableReplica[]): string | undefined {
  const unsealKey = replicas.some(needsUnsealKeys)
    ? undefined
    : replicas.find((each) => each.unsealKey !== undefined)?.unsealKey;
  if (unsealKey === undefined) return undefined;
  // A node that can't use its key at startup exits, so it appears unreachable.
  const locked = listInProse([...namesInState(replicas, 'sealed'), ...namesInState(replicas, 'unreachable')]);
  if (locked === '') return undefined;
  return `Unseal keys won’t help, because Vault auto-unseals. Unless it was stopped or sealed on purpose, ${locked} likely can’t use the ${unsealKey}.`;
}

export function expiryLine({ host, expiresAt, isAuthority }: ExpiringCertificate): Text {
  const which = isAuthority ? `A CA of the certificate at ${host}` : `The certificate at ${host}`;
  return [
    `${which} expires `,
    { time: expiresAt },
    `. Clients can’t connect after that. ${renewCertificateAdvice}`,
  ];
}
