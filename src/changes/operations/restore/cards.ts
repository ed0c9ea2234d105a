/** The cards of an operation that restores an earlier KV version. */

import { type BotCommand, botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Step, Text } from '../../../core/cards/card.ts';
import { exemptPermit } from '../../../core/permit.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { isUnready } from '../../delivery/inventory.ts';
import { nameServer, refusedLogins } from '../../delivery/logins/holders.ts';
import { formatWorkload, isFailingConsumer } from '../../delivery/state.ts';
import { visibilityFor, visibleState } from '../../delivery/visible-state.ts';
import { restoreCommand } from '../../entry/command.ts';
import { credentialWarnings, severalCredentialsWarnings, withCredentials } from '../../issuers/cards.ts';
import { openCredentials } from '../../issuers/state.ts';
import { isOtherVersion } from '../../write/compare-restored.ts';
import { versionCard } from '../version/cards.ts';
import { effectLines, restoredLeakLines, withHazards } from './effects.ts';
import type { RestoreState } from './state.ts';

/** `command` confirms exactly this rollback. */
export function restorePreviewCard(state: RestoreState, command: BotCommand): Card {
  const { target, restores, warnings } = state;
  return {
    state: 'info',
    title: `Undo the changes to ${target} since v${restores}?`,
    lines: [
      describeRestore(state),
      ...effectLines(state, { phase: 'working' }),
      ...openCredentials(state, 'issue').map(
        ({ issuer }) =>
          `The credential in v${restores} will be enabled at ${issuer}, and the current one revoked once the apps have switched.`,
      ),
      ...severalCredentialsWarnings(state),
      ...credentialWarnings(state),
      ...warnings,
    ],
    actions: [{ label: `Undo changes since v${restores}`, command, confirms: true }],
  };
}

function describeRestore({ mount, path, before, restores }: RestoreState): string {
  return `Nothing has been undone yet. If you confirm, a copy of v${restores} will replace v${before} of ${mount}/${path}, and Chatelaine will sync it.`;
}

export function restoreCard(state: RestoreState, status: OperationStatus): Card {
  const card = withCredentials(
    versionRestoreCard(state, status),
    state,
    status,
    `Undoing the changes to ${state.target} since v${state.restores}`,
  );
  return withHazards(card, state);
}

function versionRestoreCard(state: RestoreState, status: OperationStatus): Card {
  const { target, restores, write } = state;
  const card = restoreDeliveryCard(state, status, [...effectLines(state, status), ...state.warnings]);
  if (card.state === 'working')
    return { ...card, title: `Undoing the changes to ${target} since v${restores}` };
  if (card.state === 'success')
    return { ...card, title: `Undid the changes to ${target} since v${restores}` };
  if (write.version !== undefined) return { ...card, title: incompleteTitle(state, status) };
  return {
    ...card,
    title: `The change to ${target} ${write.state === 'waiting' ? 'was not' : 'may have been'} undone`,
    lines: [
      ...(card.lines ?? []),
      ...restoredLeakLines(state),
      ...manualRestoreLines(state, status.fault?.code),
    ],
  };
}

/** The card of the delivery. Its titles call the value new, so callers replace them. */
export function restoreDeliveryCard(
  state: RestoreState,
  status: OperationStatus,
  lines: readonly Text[],
): Card {
  const { restores, writer } = state;
  return versionCard(state, status, {
    gerund: 'Undoing',
    done: 'undone',
    retryVerb: 'undo',
    value: `copied from v${restores} ${writer === 'worker' ? 'by the worker' : 'with a personal Vault login'}`,
    write: restoreStep(state),
    lines: [
      ...(status.phase === 'ended' ? [...repeatLines(state), ...stuckLines(state, status)] : []),
      ...lines,
    ],
  });
}

function restoreStep({ write, restores, before, mount, path }: RestoreState): Step {
  const took = write.tookMs === undefined ? {} : { tookMs: write.tookMs };
  const what = `v${restores} of ${mount}/${path}`;
  switch (write.state) {
    case 'waiting':
      return { state: 'waiting', text: `copy ${what}` };
    case 'intended':
      return { state: 'working', text: `copying ${what}` };
    case 'written':
      return { state: 'done', text: `copied ${what} as v${write.version}, replacing v${before}`, ...took };
    case 'unknown':
      return {
        state: 'unverifiable',
        text: `Vault has v${write.version}, but it may not be a copy of v${restores}`,
        ...took,
      };
  }
}

/** The title if Vault has a new version, but the rollback wasn't verified. */
export function incompleteTitle(state: RestoreState, status: OperationStatus): string {
  const { target, restores, write } = state;
  if (isOtherVersion(state)) return `v${write.version} of ${target} is not a copy of v${restores}`;
  if (write.state === 'unknown')
    return `Couldn’t confirm that v${write.version} of ${target} is a copy of v${restores}`;
  const { consumers } = visibleState(state, visibilityFor(state, status));
  const failing = consumers
    .filter(
      (each) => isFailingConsumer(each) || isUnready(each) || each.reason?.code === 'update-blocked-by-pod',
    )
    .map(formatWorkload);
  const [refused] = refusedLogins(state);
  const unverified = refused ? `${nameServer(refused)} refuses ${refused.key}` : 'couldn’t verify the result';
  const rest =
    failing.length === 0
      ? unverified
      : `${nameOrCount(failing, 'workload')} ${plural(failing.length, 'doesn’t', 'don’t')} work`;
  return `Undid the changes to ${target} since v${restores}, but ${rest}`;
}

function repeatLines({ write, target, path, restores }: RestoreState): readonly Text[] {
  if (write.state !== 'unknown') return [];
  return [['To repeat the undo, run ', botCommand('secret undo', { target, path, version: restores }), '.']];
}

function stuckLines(state: RestoreState, status: OperationStatus): readonly Text[] {
  const { consumers } = visibleState(state, visibilityFor(state, status));
  return consumers
    .filter((each) => each.kind === 'StatefulSet' && isUnready(each))
    .slice(0, 2)
    .map(
      (each) =>
        `${formatWorkload(each)} won’t replace a pod that isn’t ready. If its pod from before the undo is still there, delete that pod.`,
    );
}

const manualWarnings: Readonly<Record<string, string>> = {
  'vault-conflict': ' This also reverts the newer version.',
  'already-at-work': ' This also reverts anything that the other operation writes.',
};

/** Says how to roll back without the worker. `code` is the error that kept the bot from doing so. */
export function manualRestoreLines(
  state: Pick<RestoreState, 'target' | 'mount' | 'path' | 'restores' | 'credentials'>,
  code: string | undefined,
): readonly Text[] {
  // A rollback in Vault alone would deliver a credential that its issuer may no longer accept.
  if (state.credentials !== undefined) return [];
  // The command would bypass the gate's refusal.
  if (code === 'not-rotatable') return [];
  const warning = manualWarnings[code ?? ''] ?? '';
  return [
    [
      'To undo it by hand, run ',
      restoreCommand(state, state.restores, exemptPermit('repair')),
      ' with your own Vault login, and then ',
      botCommand('secret sync', { target: state.target, restart: true }),
      `.${warning}`,
    ],
  ];
}
