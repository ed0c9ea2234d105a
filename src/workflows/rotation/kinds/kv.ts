/** Rotates KV keys by writing generated values. */

import { randomBytes } from 'node:crypto';
import { timeToVerifyMs } from '../../../changes/delivery/inventory.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { stepsOfDelivery } from '../../../changes/delivery/plan-steps.ts';
import { otherHoldersOf } from '../../../changes/delivery/reach.ts';
import { recheckDelivery } from '../../../changes/delivery/recheck-delivery.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import {
  type DeletionContext,
  deleteAndConfirm,
  describeKept,
  findRetention,
} from '../../../changes/leaks/delete-versions.ts';
import { summariseUnproven } from '../../../changes/leaks/missing-proofs.ts';
import type { Retention } from '../../../changes/leaks/version-retention.ts';
import { versionDelivery } from '../../../changes/operations/version/deliveries.ts';
import { planVersion } from '../../../changes/operations/version/plan.ts';
import { generatedKey, writeStep } from '../../../changes/operations/version/plan-steps.ts';
import { afterVersion, versionSteps, writeVersion } from '../../../changes/operations/version/steps.ts';
import type { Visibility } from '../../../changes/verdict/inventory.ts';
import {
  changeOfVersion,
  touchedByVersion,
  type VersionState,
  versionFacts,
} from '../../../changes/write/state.ts';
import { namespaceOf, VaultPath } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { singlePath } from '../../../engine/permissions/visible-secrets.ts';
import { cautionsOf, type KeyAnswer } from '../../../keys/answer/answer.ts';
import { describeKeyReason } from '../../../keys/answer/reason.ts';
import { lastRotationOf } from '../../../keys/metadata/dates.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { locationsPatch, readLocations } from '../../../keys/metadata/locations.ts';
import { recipesPatch } from '../../../keys/metadata/recipes.ts';
import { generate } from '../../../keys/values/generate.ts';
import { type BatchReason, loginReasons, ownValuesReason } from './batch-reasons.ts';
import {
  type BatchResult,
  defineRotation,
  type RotationRequest,
  requesterVisibility,
  unverifiedResult,
  type VaultReader,
  withReasons,
} from './definition.ts';
import { choosesFormat, keysToGenerate } from './kv-recipes.ts';
import { saferAction } from './kv-safer-action.ts';
import { KvRotationState } from './kv-state.ts';

/** Generates new values for keys of one path, and delivers them through External Secrets. */
export const kvRotation = defineRotation({
  applies: () => true,
  plan: planKvRotation,
  locks: ({ path }) => [path],
  rotatedAt: keysRotatedAt,
  kvState: (state) => state,
  cautions: ({ cautions = [] }) => cautions,
  finishInBatch: finishVersionInBatch,
  operation: {
    kind: 'rotate',
    state: KvRotationState,
    facts: versionFacts,
    check: checkRotatePermission,
    deliveries: (state) => [versionDelivery(state, 'generated')],
    planSteps: (state, viewer) => [
      {
        ...writeStep(state, viewer),
        keys: state.properties.map(generatedKey),
        settings: state.location && { location: state.location },
        instead: saferAction(state),
      },
      ...stepsOfDelivery(state, viewer),
      ...(state.cautions ?? []).map((each) => ({
        action: 'note' as const,
        name: each.key,
        reason: 'key-caution',
        message: describeKeyReason(each),
      })),
    ],
    change: (state) => changeOfVersion('rotate', state),
    touches: touchedByVersion,
    timeToVerifyMs,
    isPending: ({ write }) => write.state === 'waiting',
    ...afterVersion,
    steps: versionSteps({ name: 'write', action: 'rotate', run: write }, metadataOfRotation),
  },
});

/** Returns the last rotation of the key that was rotated longest ago. One that was undone counts too. */
export async function keysRotatedAt(
  { vault, call }: VaultReader,
  { path, properties: keys }: Pick<VersionState, 'path' | 'properties'>,
): Promise<number | undefined> {
  const metadata = await readMetadataIfAny(vault, path, call);
  return metadata && Math.min(...keys.map(({ name }) => lastRotationOf(metadata, name)));
}

/** One grant has to cover both the secret's namespace and the path. */
export function checkRotatePermission({
  state,
  permissions,
  actor,
}: Pick<StepContext<Omit<KvRotationState, 'properties'>>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(state.target);
  permissions.require(actor, 'rotate', { namespace, path: state.path, holders: otherHoldersOf(state) });
  if (state.location !== undefined) permissions.require(actor, 'policy', { namespace, path: state.path });
}

/** Generates the values. After a crash it generates new ones, because values are never journaled. */
function write(context: StepContext<KvRotationState>): Promise<void> {
  const { properties: keys } = context.state;
  const values = new Map(keys.map(({ name, recipe }) => [name, generate(recipe, randomBytes)]));
  return writeVersion(context, values);
}

function metadataOfRotation(state: KvRotationState, metadata: StoredEntries): MetadataPatch {
  const recipes = new Map(state.properties.map(({ name, recipe }) => [name, recipe]));
  const chosen = state.isFormatChosen ? [...recipes.keys()] : [];
  return { ...recipesPatch(metadata, recipes, chosen), ...newLocationsPatch(metadata, state) };
}

/** Returns the metadata patch that saves the requester's `--location` for the keys that have no location yet. */
function newLocationsPatch(
  metadata: StoredEntries,
  { properties: keys, location }: Pick<KvRotationState, 'properties' | 'location'>,
): MetadataPatch {
  const all = keys.map(({ name }) => name);
  const known = readLocations(metadata, all);
  const names = all.filter((name) => !known.has(name));
  return location === undefined || names.length === 0
    ? {}
    : locationsPatch(metadata, new Map(names.map((name) => [name, location])));
}

export function noteClients(context: PlanContext, path: VaultPath, answers: readonly KeyAnswer[]): void {
  for (const { key, isKeptByClients } of answers)
    if (isKeptByClients) context.addNote?.('stored-by-clients', `${key} at ${context.vault.mount}/${path}`);
}

/** Finds everything that a rotation will affect, or throws if the rotation is refused. Changes nothing. */
async function planKvRotation(context: PlanContext, request: RotationRequest): Promise<KvRotationState> {
  const { secret, location, recipeOptions = {} } = request;
  const path = singlePath(secret, context.vault.mount);
  const hasFormat = recipeOptions.kind !== undefined;
  const plan = await planVersion(context, { ...request, path, action: 'rotate', hasFormat });
  noteClients(context, path, plan.answers);
  const cautions = plan.answers.flatMap(cautionsOf);
  const state: KvRotationState = {
    ...plan.state,
    properties: keysToGenerate(context, request, plan),
    location,
    rollback: request.rollback,
    ...(choosesFormat(recipeOptions) && { isFormatChosen: true }),
    ...(cautions.length > 0 && { cautions }),
  };
  checkRotatePermission({ ...context, state });
  return state;
}

/**
 * Returns the item's result for the batch. After a leak, it first deletes the old versions, provided that the new one
 * was verified everywhere, and that the pods still show this.
 */
export async function finishVersionInBatch(
  context: StepContext<VersionState>,
  isLeak: boolean,
  planning: PlanContext,
): Promise<BatchResult> {
  const { path, properties: keys, readers, consumers, write, loginChecks } = context.state;
  const unsaved = unsavedReason(context.state);
  const notVerified = (result: BatchResult): BatchResult =>
    withReasons(result, isLeak ? { code: 'old-versions-readable' } : undefined, unsaved);
  const unverified = unverifiedResult(context, 'value');
  if (unverified !== undefined) return notVerified(unverified);
  if (write.state !== 'written' || write.version === undefined)
    return notVerified({ state: 'unverified', reasons: [{ code: 'response-lost' }] });
  const rotation = {
    path,
    rotated: keys.map(({ name }) => name),
    written: write.version,
    verified: readers,
    restarted: consumers.filter(({ state }) => state === 'ready').map(formatWorkload),
  };
  const retention = isLeak
    ? await recheckDelivery(
        context,
        () => findRetention(planning, rotation, context.state.unusedKeys),
        ({ deletable }) => deletable.length > 0,
      )
    : undefined;
  const changed = retention && unverifiedResult(context, 'value');
  if (changed !== undefined) return notVerified(changed);
  const kept =
    retention && (await deleteLeakedVersions(context, path, retention, requesterVisibility(context)));
  const at = new Date(context.clock.now()).toISOString();
  return withReasons(
    {
      state: kept === undefined ? 'rotated' : 'unverified',
      version: write.version,
      at,
      ...isOnlyLoginOpen(retention),
      ...hasUnprovenVersions(retention),
    },
    ...loginReasons(loginChecks ?? [], isLeak),
    ownValuesReason(context.state, requesterVisibility(context)),
    kept,
    unprovenReason(retention),
    unsaved,
  );
}

function unprovenReason({ missingProofs = [] }: Partial<Retention> = {}): BatchReason | undefined {
  const versions = new Set(missingProofs.map(({ version }) => version));
  const unproven = summariseUnproven(
    missingProofs,
    [...versions].toSorted((a, b) => a - b),
  );
  return unproven && { code: 'versions-unproven', unproven };
}

function hasUnprovenVersions({
  missingProofs = [],
}: Partial<Retention> = {}): Pick<BatchResult, 'hasUnprovenVersions'> {
  return missingProofs.length > 0 ? { hasUnprovenVersions: true } : {};
}

function unsavedReason({ unrecorded, untracked, loginChecks = [] }: VersionState): BatchReason | undefined {
  if (unrecorded) return { code: 'metadata-not-saved', error: unrecorded };
  const isFull = untracked === 'metadata-full' || loginChecks.some(({ isMetadataFull }) => isMetadataFull);
  return isFull ? { code: 'metadata-full' } : undefined;
}

function isOnlyLoginOpen({
  open = [],
  kept = [],
}: Partial<Retention> = {}): Pick<BatchResult, 'isLoginOpen'> {
  return open.length > 0 && kept.every(({ reason }) => reason.code === 'leak-open')
    ? { isLoginOpen: true }
    : {};
}

/**
 * Soft-deletes the versions, so a Vault admin can restore them. Returns why a leaked value is still readable,
 * or undefined if no old version is left. Safe to repeat.
 */
async function deleteLeakedVersions(
  context: DeletionContext,
  path: VaultPath,
  { deletable, kept, open: keys = [] }: Retention,
  canSee: Visibility,
): Promise<BatchReason | undefined> {
  const open = [...kept, ...(await deleteAndConfirm(context, path, deletable))];
  if (open.length === 0) return keys.length === 0 ? undefined : { code: 'leak-open', keys };
  return { code: 'versions-kept', text: describeKept(`${context.vault.mount}/${path}`, open, canSee) };
}
