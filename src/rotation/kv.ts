import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import type { Card } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import { namespaceOf } from '../core/names.ts';
import { assertNotLockedOut } from '../delivery/database-refusals.ts';
import type { DatabaseSide } from '../delivery/databases.ts';
import { findDatabaseSide, isSetInDatabase, locksOut } from '../delivery/databases.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import { provenMs } from '../delivery/state.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import { singlePath } from '../permissions/visible-secrets.ts';
import type { KeyTree, SecretMetadata } from '../ports/vault.ts';
import { decodingsOf, recipeThatArrives } from '../secrets/decoding.ts';
import type { Alphabet, Recipe, ValueKind } from '../secrets/generate.ts';
import { alphabets, createRecipe, describeRecipe, generate, valueKinds } from '../secrets/generate.ts';
import type { Location, RotationLocation, StoredLocation } from '../secrets/locations.ts';
import { locationsPatch, readLocations, rotationLocations } from '../secrets/locations.ts';
import type { CustomMetadata, MetadataPatch } from '../secrets/metadata.ts';
import {
  chooseKey,
  findStructuredKeys,
  isNestedKey,
  KeyChoice,
  unansweredNestedKey,
} from '../secrets/nested-keys.ts';
import type { VersionContext } from '../secrets/plan-write.ts';
import { planVersion } from '../secrets/plan-write.ts';
import type { Protection } from '../secrets/protection.ts';
import { assertUnprotected, findProtections } from '../secrets/protection.ts';
import { findKeyPair, readRecipe, recipesPatch } from '../secrets/recipe-metadata.ts';
import { versionCard } from '../secrets/version-cards.ts';
import { touchedByVersion, versionFields } from '../secrets/version-state.ts';
import { versionSteps, writeVersion } from '../secrets/version-steps.ts';

/** Holds the recipes for the new values, never the values themselves. */
export const RotateState = z.strictObject({
  ...versionFields,
  properties: z.array(
    z.strictObject({
      ...KeyChoice.shape,
      recipe: z.strictObject({ kind: z.enum(valueKinds), length: z.int(), alphabet: z.enum(alphabets) }),
    }),
  ),
  /** Remembered with the new version, for properties whose location isn't known yet. */
  location: z.enum(rotationLocations).optional(),
});

export type RotateState = z.infer<typeof RotateState>;

/** Generates new values for properties of one path, and delivers them through External Secrets. */
export const rotate = defineOperation({
  kind: 'rotate',
  state: RotateState,
  card: rotateCard,
  check: checkPermission,
  touches: touchedByVersion,
  provenMs,
  isPending: ({ write }) => write.state === 'waiting',
  steps: versionSteps({ name: 'write', run: write }, metadataOfRotation),
});

export function rotateCard(state: RotateState, status: OperationStatus): Card {
  const recipes = [...new Set(state.properties.map(({ recipe }) => describeRecipe(recipe)))];
  return versionCard(state, status, {
    doing: 'Rotating',
    done: 'rotated',
    retryVerb: 'rotate',
    value: recipes.join('; '),
  });
}

/** One grant has to cover both the secret's namespace and the path. */
function checkPermission({
  state,
  permissions,
  actor,
}: Pick<StepContext<RotateState>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(state.target);
  permissions.require(actor, 'rotate', { namespace, path: state.path });
  if (state.location !== undefined) permissions.require(actor, 'policy', { namespace, path: state.path });
}

/** Generates the values. After a crash it generates new ones, because values are never journaled. */
function write(context: StepContext<RotateState>): Promise<void> {
  const { properties } = context.state;
  const values = new Map(properties.map(({ name, recipe }) => [name, generate(recipe, randomBytes)]));
  return writeVersion(context, values);
}

function metadataOfRotation(state: RotateState, custom: CustomMetadata): MetadataPatch {
  const recipes = new Map(state.properties.map(({ name, recipe }) => [name, recipe]));
  return { ...recipesPatch(custom, recipes), ...newLocationsPatch(custom, state) };
}

/** Stores the requester's answer for properties whose location wasn't known. */
function newLocationsPatch(
  custom: Readonly<Record<string, string>>,
  { properties, location }: Pick<RotateState, 'properties' | 'location'>,
): MetadataPatch {
  const all = properties.map(({ name }) => name);
  const known = readLocations(custom, all);
  const names = all.filter((name) => !known.has(name));
  return location === undefined || names.length === 0
    ? {}
    : locationsPatch(custom, new Map(names.map((name) => [name, location])));
}

export interface RotationRequest {
  readonly secret: Secret;
  readonly properties: readonly PropertyName[];
  readonly recipeOptions: { kind?: ValueKind; length?: number; alphabet?: Alphabet };
  readonly mode: RestartMode;
  readonly reason?: string;
  readonly regenerate?: boolean | undefined;
  /** For properties whose location isn't known yet. */
  readonly location?: RotationLocation;
}

const planWords = { verb: 'rotate', doing: 'rotating', done: 'rotated', newFlags: '' } as const;

/** Finds everything that a rotation will touch, or throws the reason for refusing. Changes nothing. */
export async function planRotation(context: VersionContext, request: RotationRequest): Promise<RotateState> {
  const { secret, location } = request;
  const path = singlePath(secret, context.vault.mount);
  const plan = await planVersion(context, { ...request, path, words: planWords });
  const { properties, existing, custom, databases } = plan;
  const locations = knownLocations(custom, properties, location);
  const hasFormat = request.recipeOptions.kind !== undefined;
  assertUnprotected(
    `rotating ${secret.name}`,
    findProtections(context, { target: secret.name, path, custom, properties, existing, hasFormat }),
  );
  assertNotLockedOut(secret.name, databases, existing);
  const ours = properties.filter((name) => !isAppliedToDatabase(name, { locations, databases }));
  assertRotatable({ target: secret.name, properties: ours, existing, locations });
  assertNotInKeyPair(secret.name, properties, custom);
  const readers = context.secretSync.readersOf(path);
  const arrival = {
    doing: `rotating ${secret.name}`,
    isLengthChosen: request.recipeOptions.length !== undefined,
  };
  const state: RotateState = {
    ...plan.state,
    properties: properties.map((name) => ({
      ...chooseKey(plan.tree, name),
      recipe: recipeThatArrives(
        recipeFor(request, custom, name),
        decodingsOf(readers, path, name, plan.tree),
        arrival,
      ),
    })),
    location,
  };
  checkPermission({ ...context, state });
  return state;
}

/** Whether something sets the property in its database. What others gave to us stays theirs to change. */
function isAppliedToDatabase(
  name: PropertyName,
  {
    locations,
    databases,
  }: { readonly locations: ReadonlyMap<string, StoredLocation>; readonly databases: DatabaseSide },
): boolean {
  return locations.get(name) !== 'external' && isSetInDatabase(name, databases);
}

interface RotationCheck {
  readonly target: string;
  readonly properties: readonly PropertyName[];
  /** Those that Vault has. The first value of any other can't lock anybody out. */
  readonly existing: readonly PropertyName[];
  readonly locations: ReadonlyMap<string, StoredLocation>;
}

/**
 * Only a property that is used nowhere else may be changed in Vault alone. Throws not-rotatable with what to do instead, or
 * location-unknown (with the properties as candidates) if the person has to choose it.
 */
export function assertRotatable({ target, properties, existing, locations }: RotationCheck): void {
  const findByLocation = (location: Location): PropertyName | undefined =>
    properties.find((name) => locations.get(name) === location);
  const shared = findByLocation('shared');
  if (shared !== undefined) {
    throw notRotatable(target, shared, {
      reason: 'It must also be changed somewhere else, or the app is locked out.',
      next: say`Change it in the database or API first, then enter the new value: ${suggest(`/secret set ${target} ${shared}`)}.`,
    });
  }
  const external = findByLocation('external');
  if (external !== undefined) {
    throw notRotatable(target, external, {
      reason: 'Somebody gave it to us: a value of our own making would not be accepted there.',
      next: say`Ask whoever issues it for a new one, then enter it: ${suggest(`/secret set ${target} ${external}`)}.`,
    });
  }
  const unclassified = properties.filter((name) => existing.includes(name) && !locations.has(name));
  if (unclassified.length === 0) return;
  throw new ChatelaineError({
    code: 'location-unknown',
    doing: `rotating ${target}`,
    wrong: `whether only Vault has ${unclassified.join(', ')} isn’t confirmed yet`,
    state: 'Nothing changed.',
    next: 'Confirm it once; the answer is remembered with the secret.',
    candidates: unclassified,
  });
}

function notRotatable(
  target: string,
  property: PropertyName,
  { reason, next }: { readonly reason: string; readonly next: Wording },
): ChatelaineError {
  return new ChatelaineError({
    code: 'not-rotatable',
    doing: `rotating ${target}`,
    wrong: `\`${property}\` can’t be rotated from here`,
    state: `${reason} Nothing changed.`,
    next: say`${next} If no database or API checks it: ${suggest(`/secret policy ${target} ${property} --location vault-only`)}, then rotate it again.`,
  });
}

export interface Replaceable {
  /** The properties that a new value of our own making can replace without a person. */
  readonly replaceable: readonly PropertyName[];
  /** Those whose database would keep the old one, wherever people say that they are. */
  readonly lockedOut: readonly PropertyName[];
  /** Those that are left alone even if the request gives a location. */
  readonly protections: ReadonlyMap<PropertyName, Protection>;
}

export async function findReplaceable(
  context: Pick<VersionContext, 'secretSync' | 'workloads' | 'databases' | 'call'>,
  {
    target,
    path,
    custom,
    tree,
    properties,
    location,
  }: {
    readonly target: string;
    readonly path: VaultPath;
    readonly custom: SecretMetadata['custom'];
    readonly tree: KeyTree;
    readonly properties: readonly PropertyName[];
    /** Where nobody has said it yet. */
    readonly location?: Location | undefined;
  },
): Promise<Replaceable> {
  const change = { readers: context.secretSync.readersOf(path), path, properties };
  const databases = await findDatabaseSide(context, change, context.call);
  const locations = knownLocations(custom, properties, location);
  const lockedOut = properties.filter((name) => locksOut(name, databases));
  const stored = readLocations(custom, properties);
  const unanswered = properties.filter(
    (name) => isNestedKey(tree, name) && !stored.has(name) && !isSetInDatabase(name, databases),
  );
  const protections = new Map([
    ...unanswered.map((name) => [name, unansweredNestedKey(target, name)] as const),
    ...findProtections(context, { target, path, custom, properties }),
    ...findStructuredKeys({ target, path, tree, readers: change.readers }, properties, 'rotate'),
  ]);
  const replaceable = properties.filter(
    (name) =>
      findKeyPair(custom, name) === undefined &&
      !protections.has(name) &&
      !lockedOut.includes(name) &&
      (locations.get(name) === 'vault-only' || isAppliedToDatabase(name, { locations, databases })),
  );
  return { replaceable, lockedOut, protections };
}

function knownLocations(
  custom: SecretMetadata['custom'],
  properties: readonly PropertyName[],
  given: Location | undefined,
): ReadonlyMap<string, StoredLocation> {
  const stored = readLocations(custom, properties);
  if (given === undefined) return stored;
  return new Map([...properties.map((name): [string, StoredLocation] => [name, given]), ...stored]);
}

/** Replacing one half of a key pair would break the other. Throws not-rotatable. */
function assertNotInKeyPair(
  target: string,
  properties: readonly PropertyName[],
  custom: SecretMetadata['custom'],
): void {
  for (const property of properties) {
    const pair = findKeyPair(custom, property);
    if (pair === undefined) continue;
    throw new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong: `\`${property}\` is half of a key pair (${pair.kind}: ${pair.properties.join(' and ')})`,
      state: 'A new value for one half would not fit the other. Nothing changed.',
      next: 'Make a new pair under another name, switch both sides to it, then remove this one.',
    });
  }
}

/** The requested recipe, or the one of the last generated value, or else a password. */
function recipeFor(
  { recipeOptions }: RotationRequest,
  custom: SecretMetadata['custom'],
  name: PropertyName,
): Recipe {
  const previous = readRecipe(custom, name);
  if (previous === undefined || recipeOptions.kind !== undefined) return createRecipe(recipeOptions);
  const length = recipeOptions.length ?? (previous.kind === 'uuid' ? undefined : previous.length);
  const alphabet = recipeOptions.alphabet ?? (previous.kind === 'password' ? previous.alphabet : undefined);
  return createRecipe({
    kind: previous.kind,
    length,
    alphabet,
  });
}
