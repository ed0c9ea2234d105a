/** Decides what the target of `/secret rotate` is: several secrets, a certificate, or one secret. */

import {
  BatchChoices,
  batchChoicesOf,
  type DeliveryFlags,
  restartModeOf,
} from '../../changes/delivery/plan/choices.ts';
import type { BotCommand } from '../../core/cards/bot-command.ts';
import type { CommandReply } from '../../core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { Certificate } from '../../core/ports/certificates.ts';
import type { Stage } from '../../core/ports/fleet.ts';
import { quoteIfWord } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { maxScopes, parseScopes } from '../../engine/permissions/freeze-scope.ts';
import { findSecretOrCertificate } from '../../engine/permissions/visible-certificates.ts';
import type { Secret } from '../../engine/permissions/visible-secrets.ts';
import type { RotationLocation } from '../../keys/metadata/locations.ts';
import { findSecretToChange, withKeyChoices } from '../../keys/selection/choose-path.ts';
import { withVaultKeys } from '../../keys/selection/key-names.ts';
import { mayRead } from '../../keys/selection/select.ts';
import { previewOrStartBatch } from './batch/start.ts';
import type { RecipeOptions } from './kinds/definition.ts';
import { askAboutKeys } from './question.ts';
import { type StagedContext, startStaged } from './staged/start.ts';
import { startRotation } from './start-rotation.ts';

export interface RotateArguments extends RecipeOptions, DeliveryFlags {
  readonly target: string;
  readonly properties: readonly KeyName[];
  readonly overlap?: boolean;
  readonly reason?: string;
  readonly location?: RotationLocation;
  readonly path?: VaultPath;
  /** Applies only to batches. */
  readonly before?: string;
  readonly confirm?: boolean;
}

type SingleArguments = Omit<RotateArguments, 'before'>;

interface RotateContext extends StagedContext {
  /** Set if the target has its own value in each cluster. Each stage is one of those secrets. */
  readonly stages?: readonly Stage[] | undefined;
  /** Builds the command that a button runs to rotate with these arguments. */
  formatCommand(args: RotateArguments): BotCommand;
  renewCertificate(certificate: Certificate, options: RenewalOptions): Promise<CommandReply>;
}

/** Whether a target is a pattern or a list. */
export function isBatchTarget(target: string): boolean {
  return /[*,]/.test(target);
}

export async function rotateTarget(context: RotateContext, args: RotateArguments): Promise<CommandReply> {
  if (args.rollback === true && context.worker === undefined) throw rollbackNeedsWorker(args.target);
  if (isBatchTarget(args.target)) return rotateAsBatch(context, args);
  const { before, ...forOne } = args;
  if (before !== undefined) throw beforeNeedsBatch(args.target);
  return context.stages === undefined
    ? withVaultKeys(context, { target: args.target, action: 'rotate', keys: args.properties }, (keys) =>
        rotateOne(context, { ...forOne, properties: [...keys] }),
      )
    : rotateStages(context, context.stages, forOne);
}

/** Leaves out a word that no ExternalSecret names, because it may be a value. */
function noteKeysOfOthers({ addNote }: RotateContext, secret: Secret, keys: readonly KeyName[]): void {
  const named = secret.readers.flatMap(({ reads }) => reads.map(({ property }) => property));
  const others = keys.filter((key) => named.includes(key) && !mayRead(secret.target, key));
  if (others.length > 0) addNote?.('read-by-others', secret.name, ...others.map(quoteIfWord));
}

type OnlyChoices<Flags> = { [Name in keyof Flags]: Name extends keyof DeliveryFlags ? Flags[Name] : never };

/** Translates the flags. One that is neither named here nor a delivery choice doesn't compile. */
function rotationOptions({
  target: _target,
  properties: _keys,
  confirm: _confirm,
  restart,
  ...flags
}: SingleArguments) {
  const { kind, length, alphabet, reason, location, overlap, path, ...choices } = flags;
  const recipeOptions = withoutUndefined({ kind, length, alphabet });
  const options = { recipeOptions, reason, location, overlap, path, mode: restartModeOf(restart) };
  return { ...options, ...(choices satisfies OnlyChoices<typeof choices>) };
}

function rotateStages(
  context: RotateContext,
  stages: readonly Stage[],
  args: SingleArguments,
): Promise<CommandReply> {
  const { confirm: _confirm, ...withoutConfirm } = args;
  const { properties: keys, path } = args;
  const request = { action: 'rotate' as const, properties: [...keys], ...rotationOptions(args) };
  return startStaged(context, stages, request, async (error, { view, target }) => {
    if (error.code !== 'location-unknown') return undefined;
    const inStage = { ...context, ...context.inView(view) };
    const secret = await findSecretToChange(inStage, { target, permission: 'rotate', keys, path });
    const command = (properties: readonly KeyName[]): BotCommand =>
      // Use the name that the user typed, so that the button rotates the secret in every cluster.
      context.formatCommand({ ...withoutConfirm, properties });
    return askAboutKeys(inStage, secret, error, { ...request, keys, command });
  });
}

/**
 * The error for `--before` with a single secret. Silently ignoring the flag would rotate a value that the user meant
 * to keep.
 */
function beforeNeedsBatch(target: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `rotating ${target}`,
    problem: '`--before` only applies to a bulk rotation',
    next: 'Remove `--before` to rotate this secret now, or specify a pattern such as `media/*`.',
  });
}

function rollbackNeedsWorker(target: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `rotating ${target}`,
    problem: '`--rollback` requires the worker, which isn’t enabled',
    next: 'Remove `--rollback`, or set `worker.enabled` in the chart.',
  });
}

async function rotateAsBatch(
  context: RequestContext,
  { target, properties: keys, reason, location, confirm, before, ...flags }: RotateArguments,
): Promise<CommandReply> {
  const scopes = parseScopes(target);
  const unusable = [...keys, ...givenFlags(flags).filter((name) => !(name in BatchChoices.shape))];
  if (scopes === undefined || unusable.length > 0 || (location !== undefined && location !== 'vault-only'))
    throw invalidBatchArguments(target, unusable);
  return previewOrStartBatch(context, {
    scopes,
    reason,
    location,
    isLeak: false,
    ...batchChoicesOf(flags),
    confirm,
    before,
  });
}

async function rotateOne(context: RotateContext, args: SingleArguments): Promise<CommandReply> {
  const { target, properties: keys, reason, confirm: _confirm, ...flags } = args;
  const options = rotationOptions(args);
  const { recipeOptions, path } = options;
  const find = (): Secret => context.secrets.identify(target, 'rotate', keys);
  const found = await findSecretOrCertificate(context, target, 'rotate', find);
  // A certificate is no kind of rotation, because cert-manager renews it without Vault or External Secrets.
  if ('certificate' in found) {
    const notApplicable = [...keys, ...givenFlags(flags)];
    return context.renewCertificate(found.certificate, { reason, notApplicable });
  }
  const secret = await findSecretToChange(context, { target, permission: 'rotate', keys, path });
  noteKeysOfOthers(context, secret, keys);
  try {
    return await startRotation(context, { attendance: 'command', secret, keys, ...options });
  } catch (error) {
    if (!isKnownError(error, 'location-unknown'))
      throw await withKeyChoices(context, secret, 'rotate', error);
    const chosen = path ?? secret.paths.find((each) => each === found.secret.namedPath);
    // The question supplies the location, and only keys have one, so `--overlap` doesn't apply.
    const { location: _location, overlap: _overlap, ...others } = flags;
    const repeated = withoutUndefined({ ...others, reason, path: chosen });
    const command = (properties: readonly KeyName[]): BotCommand =>
      context.formatCommand({ ...repeated, target: secret.name, properties });
    return askAboutKeys(context, secret, error, { keys, path: chosen, recipeOptions, command });
  }
}

function invalidBatchArguments(target: string, unusable: readonly string[]): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `rotating ${target}`,
    problem:
      unusable.length === 0
        ? `the argument is not a valid pattern or list of up to ${maxScopes} secrets`
        : `you can’t specify ${unusable.map((each) => `\`${each}\``).join(', ')} in a bulk rotation`,
    next: 'To rotate several secrets, specify a pattern such as `media/*`, or a list such as `media/sonarr,media/radarr`. Don’t specify keys or a format, because each value keeps its current format.',
  });
}

function givenFlags(flags: object): readonly string[] {
  return Object.keys(withoutUndefined(flags));
}

function withoutUndefined<T extends object>(object: T): { [Key in keyof T]?: NonNullable<T[Key]> } {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as {
    [Key in keyof T]?: NonNullable<T[Key]>;
  };
}

export interface RenewalOptions {
  readonly reason?: string | undefined;
  /** Options that were given, but apply only to generated values. */
  readonly notApplicable: readonly string[];
}
