/** The gate's questions and errors. core/request-notes.ts describes each finding. */

import type { Text } from '../../core/cards/card.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { collectNotes, describeRequestNote, type StoredNote } from '../../core/request-notes.ts';
import type { ChangeRoute, GatedChange } from '../../engine/gate.ts';
import type { GuardFinding } from './guard.ts';
import type { FindingCode } from './rules.ts';

type Found = GuardFinding & Pick<GatedChange, 'target'>;

/** `label` is that of the button that goes ahead. */
export function questionAbout({ code, target, names: [secret] }: Found): {
  readonly title: string;
  readonly label: string;
} {
  const anyway = (text: string) => ({ title: `${text}. Run it anyway?`, label: 'Run anyway' });
  const overwrites = anyway(`A new value would overwrite the last copy in ${target}`);
  const replaces = {
    title: `${target} will lose any running value that Vault lacks. Continue?`,
    label: 'Replace the Secret',
  };
  const mayReplace = { title: `Does ${secret} already have values?`, label: 'No, continue' };
  const isNew = {
    title: 'Is this a new installation, or should Vault be restored?',
    label: 'Only this app is new',
  };
  const questions: Readonly<Record<FindingCode, typeof overwrites>> = {
    'encryption-key-lost': overwrites,
    'generated-over-running': replaces,
    'running-values': replaces,
    'replaced-secret': {
      title: `The pods that use ${target} will lose the values of their old Secret. Continue?`,
      label: 'Use new values',
    },
    'value-lost': overwrites,
    'data-lost': anyway('This may overwrite the only copy of a value'),
    'restarts-last-copies': anyway('This restarts pods that may have the only copy of a value'),
    'restarts-moving-app': anyway('This restarts pods that may have the only copy of a Secret'),
    'removed-key': anyway('This restarts an app without its encryption key'),
    'removed-other-key': anyway('This restarts an app without a key that it had'),
    'key-not-delivered': anyway('A workload needs a key that its Secret lacks'),
    'keys-unchecked': anyway('Can’t tell whether the workloads can start again'),
    'drops-version': anyway('This makes Vault drop a version that is still needed'),
    'last-copies-unchecked': anyway('Can’t tell whether this destroys the only copy of a value'),
    'data-unchecked': anyway('Can’t tell whether Vault has lost data'),
    'baseline-unanswered': anyway('Can’t tell whether the workloads are healthy now'),
    'former-paths-unchecked': {
      title: `Can’t tell whether ${target} was moved. Is it new?`,
      label: 'Yes, it is new',
    },
    'leaked-before': { title: `Do you have a new value for ${target}?`, label: 'Yes, it is new' },
    'former-path': { title: `Was ${target} moved, or is its path mistyped?`, label: 'No, it is new' },
    'running-keys-stored': {
      title: `Does Vault have the values that ${target} runs with?`,
      label: 'Yes, continue',
    },
    'merged-secret': mayReplace,
    'older-workload': mayReplace,
    'secret-without-workload': {
      title: `Does ${secret} already exist?`,
      label: 'No, continue',
    },
    'pods-unlisted': mayReplace,
    'young-mount': isNew,
    'mount-age-unknown': isNew,
    'old-data': { title: `Does ${target} have data from before?`, label: 'No, it is new' },
  };
  return questions[code];
}

export function notesOf(findings: readonly GuardFinding[]): readonly StoredNote[] {
  const notes = collectNotes();
  for (const { code, names } of findings) notes.add(code, ...names);
  return notes.list();
}

export function warningsAbout(findings: readonly GuardFinding[]): readonly string[] {
  return notesOf(findings).map(({ code, names }) => describeRequestNote(code as FindingCode, names));
}

export function describeFindings(findings: readonly GuardFinding[]): readonly Text[] {
  return [...warningsAbout(findings), ...new Set(findings.flatMap(({ advice = [] }) => advice))];
}

function problemOf({ code, names }: GuardFinding): string {
  return `this change could lose a value. ${describeRequestNote(code, names)} Nobody has confirmed that`;
}

export function confirmationError(found: Found): ChatelaineError {
  const { target, code } = found;
  const copy =
    code === 'generated-over-running'
      ? suggest('secret new', { target, copy: true })
      : suggest('secret status', { target });
  return errorBeforeChange({
    code: 'not-rotatable',
    activity: `generating a value for ${target}`,
    problem: problemOf(found),
    next: say`To see how to copy the values into Vault, run ${copy}. If nothing needs them, run this command again with \`--confirm\`.`,
  });
}

/** The command that plans a route's change again, and then asks. */
const commands = {
  rotate: 'secret rotate',
  leak: 'secret rotate',
  set: 'secret set',
  undo: 'secret undo',
  'automatic-undo': 'secret undo',
  'first-values': 'secret new',
  'new-key': 'secret new',
  'pull-request': 'secret new',
  merge: 'secret new',
  sync: 'secret sync',
  revoke: 'secret revoke',
  'soft-delete': 'secret status',
} as const satisfies Record<ChangeRoute, string>;

export function stoppedError(found: Found, { writes, hasWritten, route }: GatedChange): ChatelaineError {
  const { target } = found;
  return new ChatelaineError({
    code: 'not-rotatable',
    activity: `changing ${target}`,
    problem: problemOf(found),
    state: writes.length > 0 && !hasWritten ? 'Nothing was written.' : 'Chatelaine stopped before that.',
    next: say`Check it with ${suggest('secret status', { target })}. To decide, run ${suggest(commands[hasWritten ? 'sync' : route], { target })}.`,
    guide: 'gate.md',
  });
}

export function postponedError({ code, names, target }: Found, { route }: GatedChange): ChatelaineError {
  return new ChatelaineError({
    code: 'not-rotatable',
    activity: `changing ${target}`,
    problem: `a check got no answer. ${describeRequestNote(code, names)} Nobody has accepted that risk`,
    state: 'Nothing was written.',
    next: say`Run ${suggest(commands[route], { target })} to try again. If the check still gets no answer, you can choose to continue.`,
    guide: 'gate.md',
  });
}

/** No answer allows a placeholder to replace a last copy, or a leaked value. */
export function placeholderError(found: Found): ChatelaineError {
  return new ChatelaineError({
    code: 'not-rotatable',
    activity: `writing a placeholder for ${found.target}`,
    problem: found.code === 'leaked-before' ? 'an earlier value has leaked' : problemOf(found),
    state: 'No placeholder was written.',
    next: say`To enter the real value, run ${suggest('secret new', { target: found.target })}.`,
  });
}
