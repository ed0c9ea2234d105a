/** The cards for an incident about Vault or its nodes. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Inline, Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import type { Actor } from '../../../core/names/names.ts';
import {
  podTarget,
  type Replica,
  unsealCommand,
  unsealNamespaceAdvice,
  type VaultFault,
} from '../../../core/ports/vault.ts';
import {
  certificateAdvice,
  faultAdvice,
  isLoginFault,
  logAdvice,
  noLeaderAdvice,
} from '../../../core/ports/vault-health.ts';
import {
  cannotJoinAdvice,
  cutOffAdvice,
  deadNodeAdvice,
  initCommand,
  joinAdvice,
  migrationAdvice,
  removedAdvice,
} from '../../../core/ports/vault-nodes.ts';
import { count, plural } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import { duplicateCard, lateLine, timelineCard } from '../cards.ts';
import { type Entry, joinNames } from '../incident.ts';
import { isFullyResynced, isNothingToResync } from '../resync/progress.ts';
import {
  describeResyncProgress,
  describeResyncResult,
  stillFailingLines,
  stillFailingTitle,
} from '../resync/wording.ts';
import {
  canBeUnsealed,
  isWorking,
  needsUnsealKeys,
  type Resync,
  type SealIncident,
  type SealState,
  type SecretsDue,
} from './state.ts';
import {
  autoUnsealLine,
  describeImpact,
  describeOutage,
  describeProblem,
  describeReplica,
  mayAffectOnlyBot,
  rejectedCertificateOf,
  sealedNamespaceOf,
} from './wording.ts';

export interface SealCardOptions {
  /** The unseal key holders. */
  readonly mention: readonly Actor[];
  /**
   * The URL of each Vault node. Threat: a forged incident names a URL to which people then send their unseal keys. So
   * URLs come from the configuration, never from the stored state.
   */
  readonly addresses: ReadonlyMap<string, string>;
  /** The commands that stop External Secrets. */
  readonly stopCommands?: readonly Text[] | undefined;
  /** How long all Vault nodes must be healthy before the incident ends. */
  readonly stableMs: number;
  /** The clusters that use this Vault, but that the bot can't watch right now. */
  readonly unreachable?: readonly string[] | undefined;
}

/**
 * Builds the alert for sealed or unreachable Vault nodes. The result must depend only on the arguments, not on the
 * current time, because the Slack message is edited whenever the result changes.
 */
export function sealCard(state: SealState, incident: SealIncident, options: SealCardOptions): Card {
  const isOver = incident.endedAt !== undefined || incident.calmSince !== undefined;
  const card = isOver
    ? withUnreachable(recoveredCard(incident, options), options)
    : openCard(state, incident, options);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident)] };
}

function withUnreachable(card: Card, { unreachable = [] }: SealCardOptions): Card {
  if (unreachable.length === 0) return card;
  const line = `Couldn’t check or resync the ExternalSecrets in ${joinNames(unreachable)}, which Chatelaine can’t reach. External Secrets will retry on its own.`;
  return {
    ...card,
    state: card.state === 'success' ? 'warning' : card.state,
    lines: [...(card.lines ?? []), line],
  };
}

const statusAction: Action = { label: 'Vault status', command: botCommand('vault status') };

const restoreAction: Action = { label: 'How to restore', command: botCommand('vault readiness') };

const unsealGuideAction: Action = { label: 'How to unseal', command: botCommand('vault unseal') };

/** The unseal is the last moment at which the Secrets still have the newer values. */
const justRestoredLine =
  'If you have just restored Vault’s volumes, stop External Secrets before you unseal: see docs/runbooks/revert-volumes.md.';

function openCard(state: SealState, incident: SealIncident, options: SealCardOptions): Card {
  const { replicas, fault } = state;
  const { number, severity, suppressed, changes, due, resync } = incident;
  const isDown = severity === 'emergency';
  return {
    ...headingOf(state, isDown),
    lines: [
      describeConsequences(state, incident),
      ...(replicas.length > 0 && replicas.every(needsUnsealKeys) ? [justRestoredLine] : []),
      ...instructions(replicas, isDown ? options.mention : [], { ...options, fault }),
      ...(resync === undefined || isNothingToResync(resync) ? [] : [describeResyncProgress(resync)]),
    ],
    actions: [
      ...(replicas.some(needsUnsealKeys) ? [unsealGuideAction] : []),
      ...(replicas.every(({ state }) => state === 'uninitialised') ? [restoreAction] : []),
      statusAction,
    ],
    details: [
      ...lastCheckLines(fault),
      ...replicas.map((replica) => `${describeReplica(replica)}.`),
      ...(isDown ? dueLines(due) : []),
      `Incident ${number}.`,
      ...(suppressed === 0
        ? []
        : [
            `The status changed ${count(changes, 'time')}; ${suppressed} of those changes were not posted individually.`,
          ]),
    ],
  };
}

export function lastCheckLines(fault: VaultFault | undefined): readonly string[] {
  return fault === undefined ? [] : [`Last check: ${fault.why}.`];
}

function headingOf(state: SealState, isDown: boolean): Pick<Card, 'state' | 'title' | 'isLoud'> {
  if (isDown) {
    const title = describeOutage(state.replicas, state.fault) ?? 'Vault has no leader';
    return { state: isLoginFault(state.fault) ? 'warning' : 'failure', title, isLoud: true };
  }
  return { state: 'warning', title: describeProblem(state) || 'Vault is electing a new leader' };
}

function describeConsequences(state: SealState, { since, severity, due }: SealIncident): Text {
  if (severity === 'warning')
    return ['The problem began ', { time: problemStart(state, since) }, `. ${describeRedundancy(state)}`];
  const { replicas, fault, leaderlessSince = since } = state;
  return [
    fault === undefined ? 'The outage began ' : 'The first check failed ',
    { time: fault?.since ?? leaderlessSince },
    `. ${describeImpact(replicas, fault)}`,
    ...(due?.failing
      ? [
          ` ${count(due.failing, 'ExternalSecret')} ${plural(due.failing, 'is', 'are')} failing, likely as a result.`,
        ]
      : []),
    ...nextToFail(due, mayAffectOnlyBot(replicas, fault)),
  ];
}

/** A node that fails soon after a recovery continues the incident, but its problem is newer. */
function problemStart({ replicas, leaderlessSince }: SealState, incidentStart: string): string {
  const starts = replicas
    .filter((node) => !isWorking(node))
    .map(({ downSince }) => downSince ?? incidentStart);
  const [first = incidentStart] = starts.concat(leaderlessSince ?? []).toSorted();
  return first > incidentStart ? first : incidentStart;
}

function describeRedundancy({ replicas, leaderlessSince }: SealState): string {
  if (leaderlessSince !== undefined)
    return 'The other nodes are likely electing a leader, which usually takes seconds.';
  const up = replicas.filter(isWorking).length;
  const spare = up - Math.floor(replicas.length / 2) - 1;
  if (spare < 0) return 'Vault is still serving secrets.';
  // A standby that can't forward requests may still have its vote.
  const cannot = replicas.some(({ isCutOff }) => isCutOff) ? 'may not' : 'can’t';
  return spare === 0
    ? `Vault is still serving secrets, but ${cannot} tolerate another node failure.`
    : `Vault is still serving secrets, and can tolerate the loss of ${spare} more of its nodes.`;
}

type AdviceOptions = Pick<SealCardOptions, 'addresses' | 'stopCommands'>;

/** Says who has to do what first, with the exact command. */
export function instructions(
  replicas: readonly BrokenReplica[],
  people: readonly Actor[],
  options: AdviceOptions & { readonly fault?: VaultFault | undefined },
): readonly Text[] {
  const { addresses, fault } = options;
  const names = people.flatMap((person): Inline[] => [{ person }, ' ']);
  if (fault !== undefined) {
    const address = addresses.get(replicas.find(({ state }) => state === 'active')?.name ?? '');
    return [
      [...names, ...faultAdvice(fault, address === undefined ? undefined : { address })],
      ...(replicas.some(needsUnsealKeys) ? instructions(replicas, [], { addresses }) : []),
    ];
  }
  if (sealedNamespaceOf(replicas) !== undefined) return [[...names, unsealNamespaceAdvice]];
  return [
    ...stopSyncLines(replicas, options),
    ...(unsealLines(replicas, { names, people: people.length }, addresses) ??
      adviceWithoutKeys(replicas, names, addresses)),
    ...deadNodeLines(replicas, addresses),
  ];
}

/** Returns undefined if no node is waiting for unseal keys. */
function unsealLines(
  replicas: readonly BrokenReplica[],
  { names, people }: { readonly names: readonly Inline[]; readonly people: number },
  addresses: SealCardOptions['addresses'],
): readonly Text[] | undefined {
  const [first, ...others] = replicas
    .filter(needsUnsealKeys)
    .toSorted((a, b) => keysEntered(b) - keysEntered(a));
  if (first === undefined) return undefined;
  const address = addresses.get(first.name);
  const then = others.length === 0 ? '' : ', then do the same for each of the other nodes';
  return [
    ...(first.isMigrating ? [migrationAdvice] : []),
    [...names, `${describeHoldersNeeded(first, people)} to unseal ${first.name}${then}:`],
    [address === undefined ? botCommand('vault unseal') : unsealCommand(address, first)],
  ];
}

function deadNodeLines(
  replicas: readonly BrokenReplica[],
  addresses: SealCardOptions['addresses'],
): readonly Text[] {
  const hasSilentPod = replicas.some(
    ({ name, state, certificate }) =>
      state === 'unreachable' &&
      certificate === undefined &&
      podTarget(addresses.get(name) ?? '') !== undefined,
  );
  return hasSilentPod && replicas.some(({ state }) => state === 'active') ? [deadNodeAdvice] : [];
}

/** The advice for nodes that respond, but aren't part of the cluster. */
function rejoinLines(
  replicas: readonly BrokenReplica[],
  addresses: SealCardOptions['addresses'],
): readonly (readonly Inline[])[] {
  const leader = addresses.get(replicas.find(({ state }) => state === 'active')?.name ?? '');
  const removed = replicas.flatMap(({ name, isRemoved }) => (isRemoved ? [[removedAdvice(name)]] : []));
  if (leader === undefined)
    return [
      ...removed,
      ...(replicas.some(({ state }) => state === 'uninitialised') ? [[cannotJoinAdvice]] : []),
    ];
  const cutOff = replicas.find(({ isCutOff }) => isCutOff);
  return [
    ...removed,
    ...replicas.flatMap(({ name, state }) => {
      const address = addresses.get(name);
      return state === 'uninitialised' && address !== undefined ? [joinAdvice(name, address, leader)] : [];
    }),
    ...(cutOff === undefined ? [] : [[`${cutOffAdvice} `, ...logAdvice(addresses.get(cutOff.name))]]),
  ];
}

/** The advice if no node is waiting for unseal keys. */
function adviceWithoutKeys(
  replicas: readonly BrokenReplica[],
  names: readonly Inline[],
  addresses: SealCardOptions['addresses'],
): readonly Text[] {
  const certificate = rejectedCertificateOf(replicas);
  if (certificate !== undefined) return [[...names, certificateAdvice[certificate]]];
  if (replicas.every(({ state }) => state === 'standby'))
    return [[...names, `${noLeaderAdvice} `, ...logAdvice([...addresses.values()][0])]];
  const key = autoUnsealLine(replicas);
  if (key !== undefined)
    return [[...names, key], ...exitLines(replicas), ...restartLines(replicas, addresses)];
  if (replicas.every(({ state }) => state === 'uninitialised')) return emptyStorageLines(names, addresses);
  const rejoin = rejoinLines(replicas, addresses);
  const isExplained = rejoin.length > 0 && !replicas.some(({ state }) => state === 'unreachable');
  const [first = [], ...rest] = isExplained ? rejoin : [troubleshootingLine(replicas, addresses), ...rejoin];
  return [[...names, ...first], ...rest, ...exitLines(replicas)];
}

/** A Raft node exits when a write to its disk fails, so the bot sees that only as a node that doesn't answer. */
function exitLines(replicas: readonly BrokenReplica[]): readonly Text[] {
  const has = (wanted: Replica['state']): boolean => replicas.some(({ state }) => state === wanted);
  return has('unreachable') && !has('active')
    ? [
        'A node that doesn’t answer is likely stopped or cut off. Vault also exits if it can’t write to its storage, or runs out of memory.',
      ]
    : [];
}

/**
 * Returns the advice after a failed auto-unseal: find the cause, then restart Vault. The restart is needed because
 * Vault requests its auto-unseal key only at startup.
 */
function restartLines(
  replicas: readonly BrokenReplica[],
  addresses: SealCardOptions['addresses'],
): readonly Text[] {
  const pods = replicas
    .filter((node) => canBeUnsealed(node) || node.state === 'unreachable')
    .flatMap(({ name }) => podTarget(addresses.get(name) ?? '') ?? [])
    .filter(({ name }) => !name.startsWith('svc/'));
  const [first] = pods;
  if (first === undefined) return ['Check the Vault log for the cause, fix it, then restart Vault.'];
  const names = pods.map(({ name }) => name).join(' ');
  return [
    ['Find the cause: ', shell`kubectl logs -n ${first.namespace} ${first.name}`],
    ['After fixing it, restart Vault: ', shell`kubectl delete pod -n ${first.namespace} ${names}`],
  ];
}

/**
 * Doesn't wait until every node has answered that it is empty, because a Job may initialise Vault by then. Stopping
 * External Secrets costs nothing while Vault is down.
 */
function stopSyncLines(
  replicas: readonly BrokenReplica[],
  { stopCommands = [] }: AdviceOptions,
): readonly Text[] {
  const has = (wanted: Replica['state']): boolean => replicas.some(({ state }) => state === wanted);
  if (!has('uninitialised') || has('active') || has('sealed')) return [];
  return [
    `If Vault held secrets before, the Kubernetes Secrets may have the only copies. Stop External Secrets now, and keep Flux or Argo CD from starting it again${stopCommands.length === 0 ? '.' : ':'}`,
    ...stopCommands,
  ];
}

/**
 * Returns the advice for a Vault whose storage is empty: initialise it only if it is new. Threat: someone sees an
 * empty Vault at night and initialises it, abandoning data that could still be recovered.
 */
function emptyStorageLines(
  names: readonly Inline[],
  addresses: SealCardOptions['addresses'],
): readonly Text[] {
  const [address = ''] = addresses.values();
  const pod = podTarget(address);
  const onlyIfNew = 'Initialise Vault only if this is a new installation';
  return [
    [
      ...names,
      'Vault’s storage is empty. Reattach its old volumes',
      ...(pod === undefined ? [] : [' (', shell`kubectl get pvc -n ${pod.namespace}`, ' lists them)']),
      ', or restore a snapshot with docs/runbooks/restore.md.',
    ],
    pod === undefined ? `${onlyIfNew}.` : [`${onlyIfNew}: `, initCommand(address)],
  ];
}

/** Troubleshooting advice for nodes that don't report what is wrong. */
function troubleshootingLine(
  replicas: readonly BrokenReplica[],
  addresses: SealCardOptions['addresses'],
): readonly Inline[] {
  const silent = replicas.find(({ state }) => state === 'unreachable') ?? replicas[0];
  const pod = podTarget(addresses.get(silent?.name ?? '') ?? '');
  const stays = replicas.some(({ state }) => state === 'active')
    ? 'If this lasts more than 10 minutes, a Vault admin should investigate'
    : 'A Vault admin should investigate';
  return pod === undefined
    ? [`${stays}, starting with the Vault logs.`]
    : [`${stays}: `, shell`kubectl describe pod -n ${pod.namespace} ${pod.name}`];
}

/** Says how many key holders are needed. `people` is the number of configured holders. A sole holder may well have every key. */
function describeHoldersNeeded(replica: BrokenReplica, people: number): string {
  const left = (replica.unseal?.needed ?? 1) - keysEntered(replica);
  if (people === 0) {
    return left === 1
      ? 'One key holder must run this command'
      : `${left} key holders must each run this command`;
  }
  const held = people === 1 ? 'You hold an unseal key' : 'Each of you holds an unseal key';
  const more = keysEntered(replica) > 0 ? ' more' : '';
  if (left === 1) return `${held}. Unsealing requires one${more} key. Run this command`;
  if (people === 1) return `Unsealing requires ${left}${more} keys. Run this command once with each key`;
  const missing = left - people;
  const call =
    missing > 0 ? `, so you need to contact ${missing} more key ${plural(missing, 'holder', 'holders')}` : '';
  return `${held}. Unsealing requires ${left}${more} keys${call}. Each key holder must run this command`;
}

type BrokenReplica = Pick<
  Replica,
  | 'name'
  | 'state'
  | 'unseal'
  | 'unsealKey'
  | 'sealedNamespace'
  | 'certificate'
  | 'isMigrating'
  | 'isRemoved'
  | 'isCutOff'
>;

function keysEntered({ unseal }: BrokenReplica): number {
  return unseal?.given ?? 0;
}

function nextToFail(due: SecretsDue | undefined, isUncertain: boolean): readonly Inline[] {
  const [next] = due?.next ?? [];
  return next === undefined
    ? []
    : [
        ` ExternalSecrets ${isUncertain ? 'may' : 'will'} fail as they refresh. The next refresh is for ${next.name}, `,
        { time: next.at },
        '.',
      ];
}

function dueLines(due: SecretsDue | undefined): readonly string[] {
  if (due === undefined) return [];
  const { next, more } = due;
  return [
    ...(more === 0 ? [] : [`${next.length + more} ExternalSecrets need Vault within the hour.`]),
    ...(due.past === 0
      ? []
      : [`${count(due.past, 'ExternalSecret')} ${plural(due.past, 'is', 'are')} overdue for a sync.`]),
  ];
}

/**
 * Builds the card for a Vault that is healthy again, including any ExternalSecrets that failed during the outage and
 * haven't recovered.
 */
function recoveredCard(incident: SealIncident, options: SealCardOptions): Card {
  const { resync } = incident;
  const details = recoveryDetails(incident, options);
  const lines = [describeRecovery(incident), ...resyncLines(incident)];
  const recovered = { title: 'Vault has recovered', lines, actions: [statusAction], details };
  if (resync === undefined) return { ...recovered, state: 'success' };
  if (resync.endedAt === undefined && incident.endedAt !== undefined) {
    return {
      state: 'warning',
      title: 'Vault has recovered, but the resync didn’t finish',
      lines: ['Some ExternalSecrets may still be failing.', describeRecovery(incident)],
      actions: [
        { label: 'List failing secrets', command: botCommand('secret list', { failing: true }) },
        statusAction,
      ],
      details,
    };
  }
  if (isFullyResynced(resync)) return { ...recovered, state: 'success' };
  if (resync.endedAt === undefined) return { ...recovered, state: 'waiting' };
  return {
    state: 'warning',
    title: `Vault has recovered, but ${stillFailingTitle(resync)}`,
    lines: [...repairLines(resync), ...lines],
    actions: [...syncActions(resync), statusAction],
    details: [...stillFailingLines(resync).slice(1), ...details],
  };
}

function describeRecovery({ worst, since, calmSince = since, endedAt }: SealIncident): string {
  const impact =
    worst === 'emergency'
      ? 'Vault was temporarily unavailable'
      : 'Vault kept serving secrets, apart from a possible brief pause to elect a leader';
  if (endedAt === undefined) return `${impact}.`;
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  return `${impact}. Recovery took ${took}.`;
}

function recoveryDetails(
  { number, since, calmSince = since, endedAt, changes }: SealIncident,
  { stableMs }: SealCardOptions,
): readonly Text[] {
  const ends = new Date(Date.parse(calmSince) + stableMs).toISOString();
  return [
    [`Incident ${number}: from `, { time: since }, ' to ', { time: calmSince }, '.'],
    ...(endedAt === undefined
      ? [['This incident will close ', { time: ends }, ' if nothing else fails.']]
      : []),
    ...(changes < 3 ? [] : [`The status changed ${changes} times.`]),
  ];
}

/** Describes the progress or result of the resync. */
function resyncLines({ resync, worst }: SealIncident): readonly Text[] {
  if (resync === undefined || (worst === 'warning' && isNothingToResync(resync))) return [];
  return [resync.endedAt === undefined ? describeResyncProgress(resync) : `${describeResyncResult(resync)}.`];
}

/** Names the first ExternalSecret that still fails, and what to do. The details list the others. */
function repairLines(resync: Resync): readonly Text[] {
  const [first] = resync.failed;
  return [
    ...stillFailingLines(resync).slice(0, 1),
    first === undefined
      ? 'Once that is fixed, External Secrets will retry automatically within a few minutes.'
      : ['Then run ', botCommand('secret sync', { target: first.name })],
  ];
}

function syncActions({ failed }: Resync): readonly Action[] {
  const [first, ...others] = failed;
  if (first === undefined) return [];
  return others.length === 0
    ? [{ label: 'Sync', command: botCommand('secret sync', { target: first.name }), style: 'primary' }]
    : [{ label: 'List failing secrets', command: botCommand('secret list', { failing: true }) }];
}

/** Builds a reply for the Slack thread under the incident's alert. If things got worse, it includes instructions. */
export function sealEntryCard(
  entry: Entry,
  { replicas, fault }: SealState,
  { at, mention, ...options }: AdviceOptions & Pick<SealCardOptions, 'mention'> & { readonly at: number },
): Card {
  return timelineCard(entry, at, entry.mention ? instructions(replicas, mention, { ...options, fault }) : []);
}

export function duplicateSealCard(incident: SealIncident): Card {
  return duplicateCard(incident, statusAction);
}
