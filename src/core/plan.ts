/** Defines a plan: the list of what a command would do, which a dry run shows and a confirmation refers to. */

import { z } from 'zod';
import type { BotCommand } from './cards/bot-command.ts';
import { errorBeforeChange } from './errors.ts';

/** `label` introduces a step on a card. `meaning` documents the action for JSON output. */
export const planActions = {
  write: { label: 'Write', meaning: 'Write new values to a KV path' },
  restore: { label: 'Undo', meaning: 'Copy an earlier version of a KV path' },
  'rotate-role': { label: 'Rotate password', meaning: 'Rotate the password of a static role' },
  'switch-login': { label: 'Switch to', meaning: 'Switch the apps to the other database user' },
  'create-user': { label: 'Create user', meaning: 'Get new credentials from a dynamic role' },
  issue: { label: 'Issue a credential at', meaning: 'Create a credential at an issuer' },
  enable: {
    label: 'Enable the earlier credential at',
    meaning: 'Enable a disabled credential at an issuer',
  },
  'apply-password': {
    label: 'Set the password in',
    meaning: 'Have the worker set a password in a database or an app',
  },
  'disable-credential': {
    label: 'Disable the replaced credential at',
    meaning: 'Disable a credential at an issuer, and delete it later',
  },
  'delete-credential': {
    label: 'Delete the replaced credential at',
    meaning: 'Delete a credential at an issuer',
  },
  sync: { label: 'Sync', meaning: 'Force a sync of an ExternalSecret' },
  regenerate: { label: 'Regenerate', meaning: 'Replace the generated values of an ExternalSecret' },
  'set-password': { label: 'Set password', meaning: 'Wait for an operator to update a database user' },
  restart: { label: 'Restart', meaning: 'Restart a workload' },
  reconcile: { label: 'Reconcile', meaning: 'Reconcile a Flux object' },
  'test-login': { label: 'Test the login at', meaning: 'Have the worker log in with a value' },
  'delete-versions': {
    label: 'Delete old versions',
    meaning: 'Delete leaked versions that are no longer in use',
  },
  renew: { label: 'Renew', meaning: 'Renew a Certificate' },
  'propose-file': { label: 'Pull request writes', meaning: 'Add or change a file in a pull request' },
  'propose-deletion': { label: 'Pull request deletes', meaning: 'Delete a file in a pull request' },
  apply: { label: 'After the merge, apply', meaning: 'Wait for the deployer to create or change an object' },
  prune: {
    label: 'After the merge, remove',
    meaning: 'Wait for the deployer to remove an object or its keys',
  },
  'write-after-merge': { label: 'After the merge, write', meaning: 'Write the first values of new keys' },
  'delete-after-merge': { label: 'After the merge, delete', meaning: 'Delete a KV path' },
  'save-metadata': { label: 'Save in metadata', meaning: 'Change the metadata of a KV path' },
  'save-record': { label: 'Record', meaning: 'Change one of the bot’s own records' },
  freeze: { label: 'Freeze', meaning: 'Freeze a scope' },
  thaw: { label: 'Thaw', meaning: 'Lift a freeze' },
  cancel: { label: 'Cancel request', meaning: 'Cancel a waiting operation' },
  snapshot: { label: 'Take a snapshot with', meaning: 'Start a snapshot Job' },
  'request-access': { label: 'Request access to', meaning: 'Post a request for temporary credentials' },
  keep: { label: 'No action needed', meaning: 'No change, because the object needs none' },
  skip: { label: 'Won’t be updated', meaning: 'No change, although the object needs one' },
  unverifiable: { label: 'Can’t be verified', meaning: 'The bot won’t be able to verify the object' },
  manual: { label: 'Needs manual action', meaning: 'A value that you must replace yourself' },
  note: { label: 'Note', meaning: 'A warning, in `message`' },
} as const;

export type PlanAction = keyof typeof planActions;

const optional = (description: string): z.ZodOptional<z.ZodString> =>
  z.string().describe(description).optional();

const PlanKey = z.strictObject({
  name: z.string().describe('Name of the key'),
  kind: optional('Kind of the new value, as in `--kind`. `typed` means that a person enters it'),
  length: z.int().describe('Number of characters').optional(),
  alphabet: optional('Character set of a password'),
});

export type PlanKey = z.infer<typeof PlanKey>;

export const PlanStep = z.strictObject({
  action: z.enum(Object.keys(planActions) as PlanAction[]).describe('See [Plan actions](#plan-actions)'),
  kind: optional('Kubernetes kind'),
  name: z.string().describe('Name of the object, file or scope, or a Vault path with its mount'),
  cluster: optional('Cluster of the object, if several are configured'),
  vault: optional('Vault that has the path, if several are configured'),
  keys: z.array(PlanKey).readonly().describe('Keys that the step applies to').optional(),
  version: z.int().describe('The version that would be written, or the one that a deletion keeps').optional(),
  restoredVersion: z.int().describe('KV version that would be copied').optional(),
  secret: optional('Name of the Kubernetes Secret that would change'),
  user: optional('Database user'),
  restartedBy: z.enum(['bot', 'reloader', 'flux']).describe('What would restart the workload').optional(),
  settings: z.record(z.string(), z.string()).describe('Settings that would be saved, by flag').optional(),
  isFrozen: z.boolean().describe('Set if the step only runs if a freeze ends before its turn').optional(),
  reason: optional('Code of the reason that `message` explains'),
  message: optional('Human-readable explanation. Its wording may change'),
});

export type PlanStep = z.infer<typeof PlanStep> & {
  /** Set if the requester may not see the object. Such a step is only counted. */
  readonly isHidden?: boolean;
  /** The secret that the step is for, if the plan covers several. */
  readonly part?: string;
  /** What to offer first, if the requester is asked whether to take this step. */
  readonly instead?:
    | { readonly label: string; readonly command: BotCommand; readonly opensForm?: boolean }
    | undefined;
};

/** An operation with its initial state. */
export interface PlannedOperation {
  readonly kind: string;
  readonly state: Record<string, unknown>;
}

/** Turns the flags that were given into the `settings` of a step. */
export function planSettings(
  flags: Readonly<Record<string, string | number | boolean | undefined>>,
): Record<string, string> {
  const given = Object.entries(flags).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([flag, value]) => [flag, String(value)]));
}

/** Stands in for every write during a dry run. */
export function refuseWriteInDryRun(): Promise<never> {
  return Promise.reject(
    errorBeforeChange({
      code: 'internal',
      activity: 'planning a dry run',
      problem: 'the command tried to make a change during a dry run, and was stopped',
      next: 'Report this as a bug.',
    }),
  );
}

export function noteSteps(name: string, messages: readonly string[]): readonly PlanStep[] {
  return messages.map((message) => ({ action: 'note', name, message }));
}

/** A freeze may end while earlier steps run, so the plan must still show what would then happen. */
export function behindFreeze(stop: PlanStep | undefined, steps: readonly PlanStep[]): readonly PlanStep[] {
  return stop === undefined ? steps : [stop, ...steps.map((step) => ({ ...step, isFrozen: true }))];
}

/** Marks a write that makes Vault destroy the value that it replaces. */
export const noWayBack = {
  reason: 'no-way-back',
  message: 'Vault keeps only one version of this path (max_versions), so this change can’t be undone',
} as const;

/** The reason of a note about another app that reads a path whose old versions will be deleted. */
export const losesVersions = 'loses-versions';

/** The reason of a step that only records a leak. The path's old versions are deleted once a person has replaced its values. */
export const leakRecorded = 'leak-recorded';
