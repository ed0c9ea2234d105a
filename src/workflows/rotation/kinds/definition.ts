/** The interface that each kind of rotation implements. The kinds are listed in kinds.ts. */

import { z } from 'zod';
import type { DeliveringOperation, SingleDeliverySchema } from '../../../changes/delivery/deliveries.ts';
import { deliveryInventory } from '../../../changes/delivery/inventory.ts';
import type { DeliveryChoices } from '../../../changes/delivery/plan/choices.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import type { TargetedDelivery } from '../../../changes/delivery/state.ts';
import { visibilityFor } from '../../../changes/delivery/visible-state.ts';
import type { VersionRequest } from '../../../changes/operations/version/plan.ts';
import type { Visibility } from '../../../changes/verdict/inventory.ts';
import { verdictOf } from '../../../changes/verdict/verdict.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { StaticRole } from '../../../core/ports/vault.ts';
import { noteUnusedFlags } from '../../../core/unused-flags.ts';
import type { StepContext, View } from '../../../engine/operation.ts';
import { visibleNamespaces } from '../../../engine/permissions/permissions.ts';
import type { Secret } from '../../../engine/permissions/visible-secrets.ts';
import type { Attendance } from '../../../keys/answer/answer.ts';
import type { KeyCaution } from '../../../keys/answer/reason.ts';
import type { RotationLocation } from '../../../keys/metadata/locations.ts';
import type { WorkerPort } from '../../../keys/selection/issuer-entries.ts';
import { alphabets, valueKinds } from '../../../keys/values/generate.ts';
import type { CredentialRotationState } from '../issuer/state.ts';
import { type BatchReason, describeUnverified } from './batch-reasons.ts';

/** A request to rotate one secret, from a command, a batch or the schedule. */
export interface RotationRequest
  extends DeliveryChoices,
    Pick<VersionRequest, 'finishesLeak' | 'refuseMissing'> {
  readonly attendance: Attendance;
  readonly secret: Secret;
  /** The arguments after the secret's name: KV keys, or the name of a database role. */
  readonly keys: readonly KeyName[];
  /** The static role, if the caller has already chosen one. */
  readonly role?: StaticRole;
  /** Whether the apps should switch to the other user of a user pair. */
  readonly overlap?: boolean | undefined;
  /** Whether that switch leads back to the previous user, whose password stays as it is. */
  readonly isUndo?: boolean;
  /** Lines for the card of that switch. */
  readonly warnings?: readonly string[];
  readonly recipeOptions?: RecipeOptions;
  /** The `--path` that the user gave. `secret` is already narrowed to it. */
  readonly path?: VaultPath | undefined;
  /**
   * Whether the values also exist outside Vault (their location). Applies only to keys for which that isn't recorded
   * yet.
   */
  readonly location?: RotationLocation | undefined;
  readonly reason?: string | undefined;
  /** Whether a person has reported the old value as leaked. */
  readonly isLeak?: boolean;
  /** Whether to revoke a leaked credential at its issuer before the apps have the new one. */
  readonly revokeFirst?: boolean | undefined;
}

/** The format that the user chose for a generated value. An option that wasn't given is absent. */
export const RecipeOptions = z.strictObject({
  kind: z.enum(valueKinds).optional(),
  length: z.int().optional(),
  alphabet: z.enum(alphabets).optional(),
});

export type RecipeOptions = z.infer<typeof RecipeOptions>;

export type VaultReader = Pick<PlanContext, 'vault' | 'call'>;

export interface RotationDefinition<Schema extends z.ZodObject> {
  /**
   * The operation without its card. kinds.ts adds the card, so that the code for the steps doesn't depend on the
   * wording.
   */
  readonly operation: Omit<DeliveringOperation<Schema>, 'card'>;
  /** Whether this kind handles the request. It is asked only if no earlier kind in kinds.ts does. */
  applies(request: RotationRequest, ports: WorkerPort): boolean;
  /** Returns the operation's initial state, or throws if the rotation is refused. Changes nothing. */
  plan(context: PlanContext, request: RotationRequest): Promise<z.infer<Schema>>;
  /** The Vault paths that no other operation may change while this one runs. */
  locks(state: z.infer<Schema>): readonly string[];
  /** Reads when all that the rotation would replace was last rotated. Absent if nothing records that. */
  rotatedAt?(context: VaultReader, state: z.infer<Schema>): Promise<number | undefined>;
  /**
   * Names what the rotation affects apart from its locks and its delivery. Rotations that share a name don't run at the
   * same time in a batch.
   */
  sharedInBatch?(state: z.infer<Schema>): readonly string[];
  /** For a kind that writes a KV version, whose progress a batch reports. */
  kvState?(state: z.infer<Schema>): CredentialRotationState;
  /** For a kind that generates values although they may not work. */
  cautions?(state: z.infer<Schema>): readonly KeyCaution[];
  /** For a kind that only has Vault replace a static role's password. */
  roleState?(state: z.infer<Schema>): {
    readonly user: string;
    readonly rotation: { readonly state: string };
  };
  /** The steps that follow the operation's own in the plan of a batch. */
  planStepsInBatch?(state: z.infer<Schema>, viewer: Pick<View, 'fleet' | 'view'>): readonly PlanStep[];
  /**
   * Runs after the operation's steps in a batch. 'repeat' makes the batch plan the same item again. Batches
   * and the schedule don't use a kind that lacks this method.
   */
  finishInBatch?(
    context: StepContext<z.infer<Schema>>,
    isLeak: boolean,
    planning: PlanContext,
  ): Promise<BatchResult | 'repeat'>;
}

export interface RotationKind<Schema extends z.ZodObject = SingleDeliverySchema>
  extends RotationDefinition<Schema> {
  readonly operation: DeliveringOperation<Schema>;
}

/** Checks the types of a kind's functions against the schema of its state. */
export function defineRotation<Schema extends z.ZodObject>(
  definition: RotationDefinition<Schema>,
): RotationDefinition<Schema> {
  return definition;
}

/** How one item of a batch ended. */
export interface BatchResult {
  readonly state: 'rotated' | 'unverified' | 'failed';
  readonly reasons?: readonly BatchReason[];
  /** The KV version with the new values. */
  readonly version?: number;
  /** When the value was replaced, in ISO 8601. */
  readonly at?: string;
  /** Set if the value was delivered, and only its login is unverified. */
  readonly isLoginOpen?: true;
  /** Set if leaked versions are left that only a person may delete. */
  readonly hasUnprovenVersions?: true;
}

export function withReasons(result: BatchResult, ...more: readonly (BatchReason | undefined)[]): BatchResult {
  return { ...result, reasons: [...(result.reasons ?? []), ...more.filter((each) => each !== undefined)] };
}

/** Whether the requester may see the objects in a namespace. */
export function requesterVisibility({
  state,
  permissions,
  actor,
}: StepContext<TargetedDelivery>): Visibility {
  return visibilityFor(state, { maySee: visibleNamespaces(permissions, actor) });
}

/**
 * Returns the batch result for a delivery that wasn't verified everywhere, or undefined if it was. `noun` is `value`
 * or `password`.
 */
export function unverifiedResult(
  context: StepContext<TargetedDelivery>,
  noun: string,
): BatchResult | undefined {
  const delivery = context.state;
  const { closed, open } = verdictOf(deliveryInventory(delivery));
  if (closed) return undefined;
  const isLoginOpen = open.every(
    ({ type, reason }) => type === 'login' || reason?.code === 'first-start-password',
  );
  const text = describeUnverified(delivery, noun, requesterVisibility(context));
  const reasons = [{ code: 'delivery-unverified', text }] as const;
  return { state: 'unverified', reasons, ...(isLoginOpen && { isLoginOpen }) };
}

/**
 * Throws bad-argument if the request has options that apply only to values that the bot generates, or if there are
 * any extra arguments. `--path` only gets a note.
 */
export function checkRoleOptions(
  context: Pick<PlanContext, 'addNote'>,
  { secret, recipeOptions = {}, location, path, rollback }: RotationRequest,
  extraArguments: readonly string[] = [],
): void {
  noteUnusedFlags(context, 'database-role', { path: path !== undefined });
  const unusable = [
    ...extraArguments,
    ...Object.keys(recipeOptions),
    ...(location === undefined ? [] : ['location']),
    ...(rollback === true ? ['rollback'] : []),
  ];
  if (unusable.length === 0) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `rotating ${secret.name}`,
    problem: `Vault generates this password, so you can’t specify ${unusable.join(', ')}`,
    next: 'To change its format, set `password_policy` on the database connection in Vault.',
  });
}
