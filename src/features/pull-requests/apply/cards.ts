/** The cards of the operation that applies a merged proposal. */

import { cardStateOf, verdictOf } from '../../../changes/verdict/verdict.ts';
import { isWriteFinished } from '../../../changes/write/write-step.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, type Card, formatMarkup, sentence, type Text } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { ageKeyRunbook } from '../../../core/formats/sops/summary.ts';
import { listKeys, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { generatedSources, keyNamesOf } from '../../../keys/values/sources.ts';
import { ApplyState, type ProposalProgress } from '../../../workflows/proposals/proposal.ts';
import { lacksApproval } from '../../../workflows/proposals/unapproved-merges.ts';
import { changedSubject, describeProposed, describeStep, proposalCard, verbFor } from '../cards.ts';
import { applyByHandLines } from '../encrypted/steps.ts';
import { describeNeed, replaceLine, unfitKeys, unfitLines } from '../unfit-values.ts';
import { setValuesAction } from '../watch/merge-cards.ts';
import { applyInventory } from './inventory.ts';
import { wasWithdrawn } from './withdrawal.ts';

export function applyCard(state: ApplyState, status: OperationStatus): Card {
  const { progress } = state;
  const isUnfit = progress.unfit !== undefined && status.fault === undefined && !wasWithdrawn(progress);
  const card = isUnfit ? unfitCard(state, status) : cardOfStatus(state, status);
  if (status.phase === 'working' || !lacksApproval(progress)) return card;
  return { ...card, lines: [unapprovedWarning(progress), ...(card.lines ?? [])] };
}

export function unapprovedWarning({ target }: ProposalProgress): Text {
  return [
    'The pull request was merged without an approval from a second person. It stays on the to-do list until someone has reviewed the change and dismissed the item: ',
    botCommand('secret dismiss', { target, kind: 'unapproved-merge', reason: 'reviewed' }),
  ];
}

function cardOfStatus(state: ApplyState, status: OperationStatus): Card {
  const { progress } = state;
  if (status.phase === 'working' && progress.applied?.state === 'waiting')
    return proposalCard(progress, delayNotice(progress));
  if (status.phase === 'working') {
    return proposalCard(progress, {
      state: 'working',
      title: `${describeProposed(progress)}: merged, now applying`,
    });
  }
  if (status.fault !== undefined) return stoppedCard(state, status.fault);
  if (wasWithdrawn(progress)) return withdrawnCard(progress);
  if (state.exposure !== undefined) return exposedCard(progress, state.exposure);
  return progress.live?.state === 'done' ? liveCard(state) : notLiveCard(state);
}

type Exposure = NonNullable<ApplyState['exposure']>;

export const exposureWarnings: Readonly<Record<Exposure, string>> = {
  'leaked-key': `A leaked age key may open this file, so treat the new value as leaked too. Follow ${ageKeyRunbook}.`,
  damaged:
    'The merged file is missing, damaged or has a value in plaintext. Treat any such value as leaked, and repair the file in your own pull request.',
};

function exposedCard(progress: ProposalProgress, exposure: Exposure): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but the new value isn’t safe`,
    lines: [exposureWarnings[exposure]],
  });
}

/** Says what a person has to do before the change reaches the cluster. */
export function delayNotice(progress: ProposalProgress): Card {
  const { applied } = progress;
  return {
    state: 'waiting',
    title: `${describeProposed(progress)}: merged, but not applied yet`,
    lines: [
      ...(applied === undefined ? [] : [describeStep(applied)]),
      'Chatelaine will continue automatically once the change is in the cluster.',
    ],
  };
}

function unfitCard(state: ApplyState, { phase }: OperationStatus): Card {
  const { progress } = state;
  const isEnded = phase === 'ended';
  const isDeployed = progress.change !== 'new' || (isEnded && progress.live?.state !== 'failed');
  return proposalCard(progress, {
    state: isEnded ? 'warning' : 'waiting',
    title: `${describeProposed(progress)}: merged, but ${describeNeed(progress)}`,
    lines: [
      ...unfitLines(progress),
      'Chatelaine has restarted nothing, but the change is in Git, so an app may still get that value.',
      replaceLine(progress, isDeployed ? '' : ' once the ExternalSecret is in the cluster'),
      ...(isEnded ? missingValueLines(state) : []),
    ],
    actions: isEnded && isDeployed ? [setValuesAction(progress, unfitKeys(progress))] : [],
  });
}

export function withdrawnCard(progress: ProposalProgress): Card {
  const { applied, version, where } = progress;
  return proposalCard(progress, {
    state: 'warning',
    title: `The change to ${changedSubject(progress)} was merged, but then reverted or moved`,
    lines: [
      ...(applied === undefined ? [] : [describeStep(applied)]),
      ...(version === undefined ? [] : [`The new values remain in ${where}.`]),
      'If you still need the change, run the same command again.',
    ],
  });
}

function stoppedCard(state: ApplyState, fault: NonNullable<OperationStatus['fault']>): Card {
  const { path, write } = state;
  // A generated private key is stored only in Vault, so it is lost if it was never written there. Hide its public key
  // then, so that nobody installs it.
  const isWritten = path === undefined || (write !== undefined && write.state !== 'waiting');
  const progress = isWritten ? state.progress : { ...state.progress, keys: undefined };
  // A conflict means that someone else wrote a value to Vault.
  const hasConflict = fault.code === 'vault-conflict';
  return proposalCard(progress, {
    state: 'warning',
    title: unfinishedTitle(progress),
    lines: [
      formatMarkup(
        `${sentence(fault.problem)} ${hasConflict ? fault.state : 'The change remains in Git, and will still be deployed.'}`,
      ),
      ...(hasConflict ? [] : missingValueLines(state)),
      adviceLine(fault),
    ],
    actions: actionsOf(progress),
  });
}

/** `The change to media/jellyseerr is merged, but hasn’t taken effect yet`, or for a removal `… has not been removed yet`. */
export function unfinishedTitle(progress: ProposalProgress): string {
  const subject = changedSubject(progress);
  return progress.change === 'remove'
    ? `${subject} ${verbFor(progress, 'has', 'have')} not been removed yet`
    : `The change to ${subject} is merged, but hasn’t taken effect yet`;
}

/** Lists the values that Vault is missing, with the command that provides them. */
function missingValueLines({ progress, sources, write, missing = [] }: ApplyState): readonly Text[] {
  const isWritten = write !== undefined && isWriteFinished(write);
  const generated = isWritten ? [] : keyNamesOf(generatedSources(sources));
  return [
    ...(generated.length === 0
      ? []
      : [
          `${progress.where} may not have a value for ${listKeys(generated)} yet. Once the problem is fixed, run the same ${commandExample('secret new')} command again. You won’t need a new pull request.`,
        ]),
    ...(missing.length === 0
      ? []
      : [
          [
            plural(missing.length, 'Enter its value: ', 'Enter their values: '),
            botCommand('secret set', { target: progress.target, properties: missing }),
          ],
        ]),
  ];
}

/**
 * Returns the buttons for the final card. A bootstrap secret gets no Status button, because its status would only say
 * that Flux or Argo CD has applied it.
 */
function actionsOf({ change, kind, target, properties: keys, live }: ProposalProgress): readonly Action[] {
  if (change === 'adopt' && live?.state === 'done')
    return [{ label: 'Rotate', command: botCommand('secret rotate', { target, properties: keys }) }];
  if (change === 'overlap' && live?.state === 'done')
    return [
      { label: 'Restart', command: botCommand('secret sync', { target, restart: true }), style: 'primary' },
    ];
  return change === 'remove' || kind === 'Secret'
    ? []
    : [{ label: 'Status', command: botCommand('secret status', { target }) }];
}

const outcomes: Readonly<Record<ProposalProgress['change'], readonly [one: string, several: string]>> = {
  new: ['has been created', 'have been created'],
  add: ['has been added', 'have been added'],
  adopt: ['can now be rotated', 'can now be rotated'],
  overlap: ['now has two database users', 'now have two database users'],
  remove: ['has been removed', 'have been removed'],
  edit: ['has been updated', 'have been updated'],
};

function liveCard(state: ApplyState): Card {
  const { progress, missing = [] } = state;
  const { change, applied, deleted, written } = progress;
  const unfinished = [written, deleted, applied].find((each) => each !== undefined && each.state !== 'done');
  const shown = unfinished ?? deleted;
  const outcome = `${changedSubject(progress)} ${verbFor(progress, ...outcomes[change])}`;
  return proposalCard(progress, {
    state: cardStateOf(verdictOf(applyInventory(state))),
    title: `${outcome}${caveatOf(state)}`,
    lines: [
      ...(shown === undefined || shown === written ? [] : [describeStep(shown)]),
      ...unverifiedClusters(progress).map(describeStep),
      ...unconfirmedWriteLines(progress),
      ...missingValueLines(state),
      ...nextStepLines(state),
    ],
    actions:
      missing.length === 0
        ? [...restartActions(state), ...actionsOf(progress)]
        : [setValuesAction(progress, missing)],
  });
}

function nextStepLines(state: ApplyState): readonly Text[] {
  const { progress, needsRestart } = state;
  if (needsRestart)
    return [
      [
        `Your app takes every key of this Secret when it starts, and Chatelaine hasn’t seen it restart. To restart it with the new ${plural(progress.properties.length, 'key', 'keys')}, run `,
        botCommand('secret sync', { target: progress.target }),
      ],
    ];
  // Without a pull request, the user wrote the manifest, and knows the keys of its Secret.
  return [...(progress.proposal === undefined ? [] : usageLines(state)), ...restartLines(state)];
}

function restartActions({ progress: { target }, needsRestart }: ApplyState): readonly Action[] {
  return needsRestart
    ? [{ label: 'Restart', command: botCommand('secret sync', { target }), style: 'primary' }]
    : [];
}

function unverifiedClusters({
  otherClusters = [],
}: ProposalProgress): NonNullable<ProposalProgress['otherClusters']> {
  return otherClusters.filter(({ state }) => state !== 'done');
}

function caveatOf({ progress, missing = [] }: ApplyState): string {
  if (missing.length > 0) return `, but ${plural(missing.length, 'a value is', 'values are')} missing`;
  if (lacksApproval(progress)) return ', but without an approval';
  return unverifiedClusters(progress).length === 0 ? '' : ', but some clusters couldn’t be verified';
}

function unconfirmedWriteLines({ written, where, target }: ProposalProgress): readonly Text[] {
  if (written?.state !== 'unverifiable') return [];
  return [
    [
      `Vault’s response was lost, so the write to ${where} can’t be confirmed. If anything else writes to that path, rotate the secret: `,
      botCommand('secret rotate', { target }),
    ],
  ];
}

/**
 * Reminds the user that running pods need a restart. Applying a proposal neither restarts nor checks workloads, so
 * without this line the card would imply that they already have the new value.
 */
function restartLines({ progress: { change, kind }, isUnused }: ApplyState): readonly Text[] {
  const changesValues = change === 'new' || change === 'add' || change === 'edit';
  const isReadByApps = kind === 'ExternalSecret' || kind === 'Secret';
  return changesValues && isReadByApps && isUnused !== true
    ? ['Running pods need a restart to pick up new or changed environment variables.']
    : [];
}

/** With more keys than this, the card suggests `envFrom` instead of one snippet per key. */
const maxKeysShown = 3;

/** Shows the `env` snippet that an app needs to use the new value. */
function usageLines({ progress, isUnused }: ApplyState): readonly Text[] {
  const { change, kind, secret } = progress;
  const keys = secretKeysOf(progress);
  const isReadByApps = kind === 'ExternalSecret' || kind === 'Secret';
  if ((change !== 'new' && change !== 'add') || !isReadByApps || secret === undefined) return [];
  const snippets =
    keys.length > maxKeysShown || keys.length === 0
      ? [`envFrom: [{ secretRef: { name: ${secret} } }]`]
      : keys.map((key) => `valueFrom: { secretKeyRef: { name: ${secret}, key: ${key} } }`);
  const first = isUnused
    ? 'No app uses this secret yet. To use it, add this to your app’s env: '
    : `To use ${plural(keys.length, 'it', 'them')}, add this to your app’s env: `;
  return snippets.map((code, index) => [
    index === 0 ? first : `For the “${keys[index]}” key, add: `,
    { code },
  ]);
}

function secretKeysOf({ revision, properties }: ProposalProgress): readonly string[] {
  return revision?.secretKeys ?? properties;
}

function notLiveCard(state: ApplyState): Card {
  const { progress } = state;
  return proposalCard(progress, {
    state: 'warning',
    title: unfinishedTitle(progress),
    lines: [...(manualApplyLines(state) ?? waitingForDeployerLines(state)), ...missingValueLines(state)],
    actions: actionsOf(progress),
  });
}

function waitingForDeployerLines({ progress: { applied, live }, isUnread }: ApplyState): readonly Text[] {
  if (isUnread === true && live !== undefined)
    return [
      describeStep(live),
      'Check its store and its template, and whether a patch or a later commit has changed it.',
    ];
  const cause = applied !== undefined && applied.state !== 'done' ? applied : live;
  return [
    ...(cause === undefined ? [] : [describeStep(cause)]),
    'The change is in Git, and will take effect once the cluster syncs it.',
  ];
}

/** Explains how to apply a file that the deployer doesn't manage. Returns undefined for other files. */
function manualApplyLines(state: ApplyState): readonly Text[] | undefined {
  const { object, progress } = state;
  const { kind } = object;
  if (progress.change === 'remove' || progress.applied?.state !== 'skipped') return undefined;
  if (kind !== 'Secret' && kind !== 'File') return undefined;
  return [
    'This file isn’t deployed automatically.',
    ...applyByHandLines(state, kind === 'File' ? 'other' : 'secret'),
  ];
}
