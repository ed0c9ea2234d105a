/** The gate's rule for each finding, and the routes' exceptions. Slack asks about every finding. */

import type { NoteCode } from '../../core/request-notes.ts';
import type { ChangeRoute } from '../../engine/gate.ts';

/** Findings that are equally serious are listed in this order. */
export const gateGuards = [
  'approval',
  'lostData',
  'lastCopy',
  'lastCopyInPods',
  'movingSecret',
  'runningSecret',
  'formerPath',
  'youngMount',
  'removedKey',
  'missingKey',
  'limits',
  'leak',
  'restoredLeak',
  'unanswered',
  'oldData',
] as const;

export type GateGuard = (typeof gateGuards)[number];

interface Rule {
  /** For the CLI and MCP. `confirm` stops without `--confirm`, and so would break a script that a release ran. */
  readonly script: 'warn' | 'confirm';
  /**
   * For the schedule, and for whatever is only found after the plan was confirmed. Only a lost value may `stop` them.
   * `postpone` is for a change that can simply be repeated. It spares scripts, and the routes that only get a warning.
   */
  readonly nobody: 'warn' | 'stop' | 'postpone';
  /** Set if going ahead means that the doubt was unfounded, so the result needs no warning. */
  readonly isDoubt?: true;
  /** Set if the value may still be in a Secret. Other findings that stop a change refuse a placeholder. */
  readonly allowsPlaceholder?: true;
}

/** From the most serious finding to the least. */
export const rules = {
  'encryption-key-lost': { script: 'confirm', nobody: 'stop' },
  'generated-over-running': { script: 'confirm', nobody: 'stop' },
  'running-values': { script: 'warn', nobody: 'stop' },
  'replaced-secret': { script: 'warn', nobody: 'stop', allowsPlaceholder: true },
  'value-lost': { script: 'warn', nobody: 'stop' },
  'data-lost': { script: 'warn', nobody: 'stop' },
  'restarts-last-copies': { script: 'warn', nobody: 'stop' },
  'restarts-moving-app': { script: 'warn', nobody: 'stop', allowsPlaceholder: true },
  'removed-key': { script: 'warn', nobody: 'stop' },
  'drops-version': { script: 'warn', nobody: 'stop' },
  'data-unchecked': { script: 'warn', nobody: 'postpone' },
  'baseline-unanswered': { script: 'warn', nobody: 'postpone' },
  'removed-other-key': { script: 'warn', nobody: 'warn' },
  // The result names the workload anyway, as unverified or failing. The schedule skips the key when it plans.
  'key-not-delivered': { script: 'warn', nobody: 'warn', isDoubt: true },
  'keys-unchecked': { script: 'warn', nobody: 'warn', isDoubt: true },
  'last-copies-unchecked': { script: 'warn', nobody: 'warn' },
  'leaked-before': { script: 'warn', nobody: 'warn' },
  'running-keys-stored': { script: 'warn', nobody: 'warn', isDoubt: true },
  'merged-secret': { script: 'warn', nobody: 'warn', isDoubt: true },
  'older-workload': { script: 'warn', nobody: 'warn', isDoubt: true },
  'secret-without-workload': { script: 'warn', nobody: 'warn', isDoubt: true },
  'pods-unlisted': { script: 'warn', nobody: 'warn', isDoubt: true },
  'young-mount': { script: 'warn', nobody: 'warn', isDoubt: true },
  'mount-age-unknown': { script: 'warn', nobody: 'warn', isDoubt: true },
  'former-path': { script: 'warn', nobody: 'warn', isDoubt: true },
  'former-paths-unchecked': { script: 'warn', nobody: 'warn' },
  'old-data': { script: 'warn', nobody: 'warn', isDoubt: true },
} as const satisfies Partial<Record<NoteCode, Rule>>;

export type FindingCode = keyof typeof rules;

export function isSettledByAnswer(code: FindingCode): boolean {
  return 'isDoubt' in rules[code];
}

/** `skips` leaves the guard out. With `warns`, a plan gets a warning instead of a question. Both give the reason. */
type Exception = { readonly skips: string } | { readonly warns: string };

const repairsAnOutage = {
  skips: 'It repairs an outage, and restarts only what its rotation was allowed to.',
};

const isNewInGit = { skips: 'The keys are new in Git, so no backup has their values.' };

/** A route gets every guard that it doesn't list here. */
export const exceptions: Readonly<Record<ChangeRoute, Partial<Record<GateGuard, Exception>>>> = {
  rotate: {},
  leak: { unanswered: { warns: 'A leaked value stays usable until it is replaced.' } },
  set: {
    lastCopy: { warns: 'This is how a person puts a lost value back.' },
    unanswered: { warns: 'The entered value would be lost, and may already be in use elsewhere.' },
  },
  undo: { unanswered: { warns: 'The app may be down until its earlier value is back.' } },
  'automatic-undo': {
    lastCopyInPods: repairsAnOutage,
    movingSecret: repairsAnOutage,
    removedKey: repairsAnOutage,
    unanswered: repairsAnOutage,
  },
  'first-values': { oldData: { skips: 'Its offer asks first, because the answer changes the plan.' } },
  'new-key': {},
  'pull-request': {
    approval: { skips: 'It asks for the approval, and writes nothing.' },
    runningSecret: { skips: 'Its description warns the reviewers, and its merge stops for such a Secret.' },
    youngMount: isNewInGit,
    lostData: { warns: 'It writes nothing, and its merge waits for the data.' },
  },
  merge: {
    approval: { skips: 'It only starts once its own pull request is approved.' },
    youngMount: isNewInGit,
  },
  sync: {},
  revoke: {},
  'soft-delete': {},
};
