/** Adds the work at issuers to an operation's card. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import { type Action, type Card, type Step, sentence, type Text } from '../../core/cards/card.ts';
import { withoutCluster } from '../../core/names/cluster-prefix.ts';
import { describeWorkerFailure } from '../../core/ports/worker.ts';
import { listInProse, plural } from '../../core/text.ts';
import { describeDuration } from '../../core/time.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import type { VersionState } from '../write/state.ts';
import {
  type CredentialProgress,
  type CredentialState,
  isCredentialOpen,
  openCredentials,
  openPasswords,
} from './state.ts';

type State = CredentialState & Partial<Pick<VersionState, 'write' | 'before'>>;

const passwordGapWarning =
  'The database has only one password for this login, so new connections will fail from the password change until the apps have restarted.';

const replaceWarning =
  'The app has only one password for this login, so logins will fail until its clients have restarted. The worker chooses the password, so this change can’t be undone.';

const revokeFirstWarning =
  'The old credential will be revoked before the apps switch, so their requests may fail until they have restarted.';

/** The card is green only once the issuers have done their part too. */
export function withCredentials(
  card: Card,
  state: State,
  status: OperationStatus,
  workingTitle: string,
): Card {
  const { credentials = [], write } = state;
  if (credentials.length === 0) return card;
  const steps = withSteps(card.steps ?? [], state, status);
  if (status.phase === 'working') {
    const lines = [
      ...((card.state === 'working' && card.lines) || []),
      ...severalCredentialsWarnings(state),
      ...credentialWarnings(state),
    ];
    return { state: 'working', title: workingTitle, lines, steps };
  }
  if (write?.state === 'waiting') return withEnterActions(card, state);
  const [unapplied] = openPasswords(state);
  const results = unapplied ? unappliedCard(state, unapplied, status) : withResults(card, state);
  return withEnterActions({ ...card, ...results, steps }, state);
}

/** The worker starts from the stored credential, so it can do nothing while that doesn't work. */
function withEnterActions(card: Card, { target, path, credentials = [] }: State): Card {
  const enter = credentials
    .filter(({ method, reason }) => method !== 'apply' && reason === 'stored-invalid')
    .map(({ secretKey, idKey }) => ({
      label: 'Enter a working credential',
      command: botCommand('secret set', { target, path, properties: [idKey ?? [], secretKey].flat() }),
    }));
  return { ...card, actions: [...enter, ...(card.actions ?? [])] };
}

export function credentialWarnings({
  credentials = [],
  revokesFirst,
}: Pick<CredentialState, 'credentials' | 'revokesFirst'>): readonly string[] {
  const warnings = credentials.flatMap(({ method, deleteAfterMs }) => {
    if (method === 'apply') return passwordGapWarning;
    if (method === 'replace') return replaceWarning;
    if (revokesFirst) return revokeFirstWarning;
    return deleteAfterMs === undefined
      ? 'Once a credential has been deleted, no undo can bring it back.'
      : [];
  });
  return [...new Set(warnings)];
}

/** Names the credentials of a key, if more than one will be revoked. */
export function severalCredentialsWarnings({
  target,
  credentials = [],
}: Pick<CredentialState, 'target' | 'credentials'>): readonly string[] {
  return credentials.flatMap(({ issuer, secretKey, planned, deleteAfterMs }) =>
    planned === undefined
      ? []
      : `This ${deleteAfterMs === undefined ? 'deletes' : 'disables'} more than one credential at ${issuer}: those that ${secretKey} in ${target} has in ${listVersions(planned)}. Anything that still uses one of them will lose access, even through another path.`,
  );
}

function listVersions(versions: readonly number[]): string {
  return listInProse(versions.toSorted((a, b) => a - b).map((version) => `v${version}`));
}

function withResults(card: Card, state: State): Partial<Card> {
  const { lines = [], actions = [] } = card;
  const open = openCredentials(state, 'issue');
  const verb = open.some((each) => each.state === 'intended') ? 'may not have been' : 'wasn’t';
  return {
    ...(card.state === 'success' &&
      open.length > 0 && {
        state: 'warning',
        title: [...[card.title].flat(), `, but the ${nounOf(state)} ${verb} revoked`],
      }),
    lines: [...lines, ...(state.credentials ?? []).flatMap((each) => resultLines(state, each))],
    actions: [...actions, ...(card.state === 'failure' ? [] : open.map((each) => revokeAction(state, each)))],
  };
}

/** After a restore, the "old" credential is the one in use. */
function nounOf({ restores }: State): string {
  return restores === undefined ? 'old credential' : 'replaced credential';
}

/** Another attempt to revoke the credential would fail in the same way. */
const needsPerson: readonly CredentialProgress['reason'][] = [
  'version-unavailable',
  'delete-by-hand',
  'wrong-identity',
];

export function revokeAction(state: State, { secretKey, reason, failedVersion }: CredentialProgress): Action {
  // Someone has put it back into Vault. The rotation that replaces it revokes it too.
  if (reason === 'still-in-use')
    return {
      label: 'Rotate again',
      command: botCommand('secret rotate', {
        target: state.target,
        properties: [secretKey],
        path: state.path,
      }),
    };
  if (needsPerson.includes(reason))
    return {
      label: 'I revoked it',
      command: botCommand('secret revoked', {
        target: state.target,
        properties: [secretKey],
        version: failedVersion,
      }),
    };
  // A command that is limited to one cluster can't verify the others that read the same path.
  const target = state.readers.some(({ isHeldBack }) => isHeldBack)
    ? withoutCluster(state.target)
    : state.target;
  const confirm = reason === 'confirmation-required' || undefined;
  const command = botCommand('secret revoke', { target, properties: [secretKey], path: state.path, confirm });
  return confirm
    ? { label: 'Revoke the hand-made credential', command, confirms: true }
    : { label: 'Verify and revoke', command };
}

function resultLines(state: State, credential: CredentialProgress): readonly Text[] {
  if (credential.state === 'unchanged') return [];
  const result = describeCredential(state, credential);
  if (!isCredentialOpen(credential)) return [result];
  return [[`${result} ${revokeAdvice(credential)} `, revokeAction(state, credential).command, '.']];
}

/** Introduces the command of `revokeAction`. */
export function revokeAdvice({ reason }: CredentialProgress): string {
  if (reason === 'still-in-use') return 'To replace it, run';
  if (needsPerson.includes(reason)) return 'Revoke it yourself, then run';
  return reason === 'confirmation-required'
    ? 'If nothing outside the cluster uses it, run'
    : 'To check again and revoke it, run';
}

/** Says how the work on a credential ended. */
export function describeCredential(state: State, credential: CredentialProgress): string {
  const { issuer, method, revoked = [], deleteAfterMs } = credential;
  if (method !== 'issue') return describePassword(credential);
  const result = describeRevocation(state, credential);
  if (revoked.length === 0) return result;
  const named = `the ${plural(revoked.length, 'credential', 'credentials')} in ${listVersions(revoked)}`;
  return credential.state === 'done'
    ? `${result} That applies to ${named}.`
    : `${deleteAfterMs === undefined ? 'Deleted' : 'Disabled'} ${named} at ${issuer}, but not every one. ${result}`;
}

function describeRevocation(state: State, credential: CredentialProgress): string {
  const { issuer, deleteAt, reason } = credential;
  const what = `${nounOf(state)} at ${issuer}`;
  if (credential.state === 'waiting') return `The ${what} is still valid.`;
  if (reason === 'kept-disabled')
    return `Disabled the ${what}. It won’t be deleted, because Garage doesn’t start without its default key.`;
  if (credential.state === 'done')
    return deleteAt === undefined
      ? `Deleted the ${what}.`
      : `Disabled the ${what}. Until it is deleted on ${deleteAt.slice(0, 10)}, an undo can enable it again.`;
  if (reason === 'delete-by-hand') return `The ${what} wasn’t deleted: ${describeWorkerFailure(reason)}.`;
  if (reason === 'version-unavailable')
    return `The ${what} may still be valid: the worker can’t identify it, because its version is no longer in Vault.`;
  return `The ${what} may still be valid${reason === undefined ? '' : `: ${describeWorkerFailure(reason)}`}.`;
}

function describePassword({ issuer, method, state, gapMs, reason }: CredentialProgress): string {
  if (state !== 'done')
    return `${issuer} ${state === 'intended' ? 'may not' : 'doesn’t'} accept the password that is now in Vault, so the apps can be locked out.`;
  const gap =
    gapMs === undefined
      ? 'Anything that still has the previous one can’t log in.'
      : `${method === 'replace' ? 'Logins' : 'New connections'} may have failed for up to ${describeDuration(Math.max(1, Math.ceil(gapMs / 1000)) * 1000)}.`;
  const done = `Set the password in ${issuer}, and logged in with it.`;
  if (reason === 'old-secret-kept') return `${done} Warning: ${describeWorkerFailure(reason)}.`;
  return `${done} ${gap}${reason === 'expiry-kept' ? ` Warning: ${describeWorkerFailure(reason)}.` : ''}`;
}

/** A restore sets the password too. A sync would only deliver one that doesn't work. */
export function repairCommand({ target, path, restores, before, credentials }: State): BotCommand {
  const [login] = openCredentials({ credentials }, 'replace');
  if (login !== undefined)
    return botCommand('secret rotate', { target, path, properties: [login.secretKey] });
  return botCommand('secret undo', { target, path, version: restores ?? before });
}

function unappliedCard(state: State, credential: CredentialProgress, { fault }: OperationStatus): Card {
  const command = repairCommand(state);
  const isWritten = state.write?.version !== undefined;
  return {
    state: 'failure',
    title: `Vault and ${credential.issuer} may have different passwords for ${state.target}`,
    lines: [
      ...(fault === undefined ? [] : [sentence(fault.problem)]),
      describePassword(isWritten ? credential : { ...credential, state: 'intended' }),
      ...(state.credentials ?? [])
        .filter((each) => each.method === 'apply' && each.state === 'done')
        .map(describePassword),
      [
        'Don’t sync or restart the apps. Fix the problem, then run ',
        command,
        ' to give both the same password.',
      ],
    ],
    actions: [{ label: credential.method === 'replace' ? 'Rotate again' : 'Undo', command }],
  };
}

function withSteps(steps: readonly Step[], state: State, status: OperationStatus): readonly Step[] {
  const { early = [], late = [] } = Object.groupBy(state.credentials ?? [], ({ method }) =>
    method !== 'issue' || state.revokesFirst ? 'early' : 'late',
  );
  const stepOf = (each: CredentialProgress): Step => credentialStep(state, each, status);
  return [
    ...steps.toSpliced(state.write === undefined ? 0 : 1, 0, ...early.map(stepOf)),
    ...late.map(stepOf),
  ];
}

const verbs = {
  apply: { waiting: 'set', intended: 'setting', done: 'set' },
  disable: { waiting: 'disable', intended: 'disabling', done: 'disabled' },
  delete: { waiting: 'delete', intended: 'deleting', done: 'deleted' },
} as const;

function credentialStep(
  whole: State,
  { issuer, method, state, deleteAfterMs }: CredentialProgress,
  { phase }: OperationStatus,
): Step {
  const revocation = deleteAfterMs === undefined ? verbs.delete : verbs.disable;
  const [verb, what] =
    method !== 'issue'
      ? [verbs.apply, `the password in ${issuer}`]
      : [revocation, `the ${nounOf(whole)} at ${issuer}`];
  if (state === 'unchanged') return { state: 'skipped', text: `nothing to revoke at ${issuer}` };
  if (state === 'intended' && phase === 'ended')
    return { state: 'unverifiable', text: `may have ${verb.done} ${what}` };
  if (state === 'failed') return { state: 'failed', text: `couldn’t ${verb.waiting} ${what}` };
  const shown = {
    waiting: phase === 'ended' ? 'skipped' : 'waiting',
    intended: 'working',
    done: 'done',
  } as const;
  return { state: shown[state], text: `${verb[state]} ${what}` };
}
