/** The cards of `/secret sync`. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, formatMarkup, sentence } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncFailureCause } from '../../../core/reasons/sync-failures.ts';
import { count, nameOrCount, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { adviceLines, syncAction } from '../../delivery/cards/advice.ts';
import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  type StopReason,
} from '../../delivery/cards/delivery.ts';
import { describeDeletion } from '../../delivery/cards/kept-versions.ts';
import { describeWayBack, wayBackActions } from '../../delivery/cards/way-back.ts';
import { describeRestarts } from '../../delivery/cards/workloads.ts';
import { otherHolder } from '../../delivery/inventory.ts';
import { hasFailure, isUpToDate } from '../../delivery/state.ts';
import { visibilityFor } from '../../delivery/visible-state.ts';
import { isVisible, type Visibility } from '../../verdict/inventory.ts';
import { nameHolders, reasonsOf } from '../../verdict/inventory-cards.ts';
import { unhealthyWorkloads, unverifiedWorkloads } from './inventory.ts';
import type { SyncState } from './state.ts';

export function syncCard(fullState: SyncState, status: OperationStatus): Card {
  const canSee = visibilityFor(fullState, status);
  const requested = fullState.leakedVersions?.find(
    ({ isRequested, deleted }) => isRequested && deleted?.length,
  );
  const deletion = requested && describeDeletion(requested);
  const card = deliveryCard(fullState, status, (state) => ({
    working: { title: `Syncing ${state.target}` },
    newValue: 'the current value',
    noun: 'value',
    failure: status.fault && stopped(state, status.fault),
    incomplete: {
      explain: (reason) => reason,
      unsyncedTitle: (names) => `Couldn’t sync ${names}`,
      insteadOfSync: findCause(state),
      ...restartBesideProblem(state, canSee),
    },
    unverified:
      state.readers.length === 0
        ? noExternalSecret(state)
        : (describeUnhealthy(state, canSee) ??
          unknownWorkloads(state, canSee) ??
          copiedLeak(state) ??
          keptVersions(state) ??
          unsupportedPaths(state)),
    omitsUpToDateWorkloads: true,
    complete: () => ({
      title: deletion ?? `${state.target} is up to date`,
      lines: restartLines(state),
    }),
  }));
  const left = status.phase === 'working' ? [] : stepsAfterCopy(fullState);
  if (left.length === 0 && deletion === undefined) return card;
  const repeated = card.title === deletion ? `${deletion}.` : undefined;
  return { ...card, lines: [...(card.lines ?? []), ...left].filter((line) => line !== repeated) };
}

const vagueCauses: readonly SyncFailureCause[] = ['key-missing', 'path-missing', 'read-failed'];

/** External Secrets doesn't say which key is missing, but `status` compares the manifest with Vault. */
function findCause({ target, readers }: SyncState): DeliveryWording['incomplete']['insteadOfSync'] {
  const mayLackKey = readers.some(
    ({ reason }) =>
      reason?.code === 'still-failing' ||
      (reason?.code === 'sync-failed' && vagueCauses.includes(reason.cause)),
  );
  if (!mayLackKey) return undefined;
  const command = botCommand('secret status', { target });
  return {
    line: ['To check whether a key is missing from Vault, run ', command],
    action: { label: 'Status', command, style: 'primary' },
  };
}

/** The old Secret is still needed until the new one has synced. */
function stepsAfterCopy({ copiedSecrets = [], readers }: SyncState): readonly string[] {
  if (!readers.every(isUpToDate)) return [];
  return copiedSecrets.flatMap(({ from, to, hasSwitched }) => {
    if (from === to) return `Next, stop whatever made the Secret ${from} from updating it.`;
    if (hasSwitched) return [];
    return `Next, point the app at the Secret ${to} instead of ${from}, for example with its chart’s \`existingSecret\`.`;
  });
}

function stopped(state: SyncState, fault: StopReason): Conclusion {
  const { target } = state;
  const isFrozen = fault.code === 'frozen';
  const isPartly = state.readers.some(isUpToDate);
  return {
    state: isPartly ? 'warning' : 'failure',
    title: `${target} was ${isPartly ? 'only partly' : 'not'} synced`,
    lines: [
      formatMarkup(`${sentence(fault.problem)} ${isFrozen ? '' : fault.state}`.trim()),
      ...(isFrozen ? adviceLines(state, target, isFrozen) : [adviceLine(fault)]),
    ],
    actions: [syncAction(target, isFrozen)],
  };
}

function describeSynced({ readers }: SyncState): string {
  return `${nameOrCount(readers.map(formatObjectName), 'ExternalSecret')} ${plural(readers.length, 'has', 'have')} the current value from Vault.`;
}

function restartLines(state: SyncState): readonly string[] {
  return [describeRestarts(state).trim()].filter(Boolean);
}

function noExternalSecret({ target }: SyncState): DeliveryWording['unverified'] {
  return {
    holders: [{ type: 'other', name: target, state: 'unverifiable' }],
    conclusion: { state: 'warning', title: `${target} has no ExternalSecret to sync` },
  };
}

function copiedLeak({ target, hasCopiedLeak }: SyncState): DeliveryWording['unverified'] {
  if (!hasCopiedLeak) return undefined;
  return {
    holders: [{ type: 'other', name: target, state: 'unverifiable' }],
    conclusion: {
      state: 'warning',
      title: `Synced ${target}, but it has a leaked value that must be replaced`,
      actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
    },
  };
}

function keptVersions({ target, leakedVersions = [] }: SyncState): DeliveryWording['unverified'] {
  const open = leakedVersions.filter(({ isRequested, deleted, kept }) => isRequested && (kept ?? !deleted));
  if (open.length === 0) return undefined;
  const command = botCommand('secret sync', { target, restart: true, deleteLeaked: true });
  return {
    holders: open.map(({ path }) => ({ type: 'other', name: path, state: 'unverifiable' })),
    conclusion: {
      state: 'warning',
      title: `Synced ${target}, but a leaked version is still readable`,
      ...(open.some(({ needsRestart }) => needsRestart) && {
        actions: [{ label: 'Restart, then delete', command }],
      }),
    },
  };
}

function unsupportedPaths(state: SyncState): DeliveryWording['unverified'] {
  const { target, unsupported } = state;
  if (unsupported === undefined) return undefined;
  const holders = unsupported.map(otherHolder);
  return {
    holders,
    conclusion: {
      state: 'info',
      title: `Synced ${target}, but couldn’t verify all of its keys`,
      lines: [...reasonsOf(holders), ...restartLines(state)],
      actions: [{ label: 'Restart', command: botCommand('secret sync', { target, restart: true }) }],
    },
  };
}

function describeUnhealthy(state: SyncState, canSee: Visibility): DeliveryWording['unverified'] {
  const unhealthy = unhealthyWorkloads(state);
  if (unhealthy.length === 0) return undefined;
  const failing = unhealthy.filter((each) => each.state === 'failing');
  const worst = failing.length > 0 ? failing : unhealthy;
  const names = worst.every((each) => isVisible(each, canSee))
    ? nameHolders(worst, 'workload')
    : count(worst.length, 'workload');
  const problem =
    failing.length > 0
      ? `${names} ${plural(failing.length, 'is', 'are')} failing`
      : `couldn’t verify ${names}`;
  const holders = unverifiedWorkloads(state);
  return {
    holders,
    conclusion: {
      state: failing.length > 0 ? 'failure' : 'warning',
      title: `Synced ${state.target}, but ${problem}`,
      lines: [
        describeSynced(state),
        ...reasonsOf(holders.filter((each) => isVisible(each, canSee))),
        ...(state.wayBack ? [describeWayBack(state.target, state.wayBack)] : []),
      ],
      actions: [
        ...wayBackActions(state.target, state.wayBack),
        { label: 'History', command: botCommand('secret history', { target: state.target }) },
      ],
    },
  };
}

/** The workloads for which the bot can't tell whether they have restarted since the value was written. */
function unknownWorkloads(state: SyncState, canSee: Visibility): DeliveryWording['unverified'] {
  const { target, unknown } = state;
  if (unknown.length === 0) return undefined;
  const holders = unverifiedWorkloads(state);
  const areAllVisible = holders.every((each) => isVisible(each, canSee));
  const names = areAllVisible ? nameOrCount(unknown, 'workload') : count(unknown.length, 'workload');
  return {
    holders,
    conclusion: {
      state: 'info',
      title: `Synced ${target}, but ${names} may need a restart`,
      lines: [
        `${describeSynced(state)} Chatelaine can’t tell whether ${names} restarted after the value was written.`,
      ],
      actions: state.mayRestart
        ? [
            {
              label: 'Restart',
              command: botCommand('secret sync', { target, restart: true }),
              style: 'primary',
            },
          ]
        : [],
    },
  };
}

/** Another doubt mustn't hide a restart that may be needed, because settling that doubt could then close a leak. */
function restartBesideProblem(state: SyncState, canSee: Visibility): Pick<Card, 'lines' | 'actions'> {
  const restart =
    hasFailure(state) || !state.readers.every(isUpToDate) ? undefined : unknownWorkloads(state, canSee);
  if (restart === undefined) return {};
  const { lines = [], actions = [] } = restart.conclusion;
  return { lines: [...lines, 'A restart settles that, so do it first.'], actions };
}
