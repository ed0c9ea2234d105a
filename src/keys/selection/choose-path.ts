/** Chooses the path that a command changes when an ExternalSecret reads several. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { amendError, type ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import type { Actor, KeyName, VaultPath } from '../../core/names/names.ts';
import type { KeyTree, Vault } from '../../core/ports/vault.ts';
import { listKeys } from '../../core/text.ts';
import type { Permission, Permissions } from '../../engine/permissions/permissions.ts';
import { maySupply, pathsOf, type Secret, type Secrets } from '../../engine/permissions/visible-secrets.ts';
import { isReported } from '../state/leaks-in-use.ts';
import { findLeaves, readKeyTree } from './nested.ts';
import { adviceIfValue, chooseKeyAdvice, findMistypedKey, mayBeValue } from './select.ts';
import { type KeysByPath, sourcesOf } from './sources.ts';
import { explainUnknownKeys } from './unsupported-paths.ts';

export interface PathContext {
  readonly actor: Actor;
  readonly secrets: Secrets;
  readonly permissions: Permissions;
  readonly vault: Pick<Vault, 'mount' | 'versionKeys' | 'metadata'>;
  readonly call: Call;
}

interface PathRequest {
  readonly target: string;
  readonly permission: Permission;
  readonly keys: readonly KeyName[];
  /**
   * The path from `--path`. It selects among the paths that may supply the keys. It is refused if the ExternalSecret
   * takes those keys from another path instead, unless they have leaked.
   */
  readonly path?: VaultPath | undefined;
}

/**
 * Finds a secret, narrows it to the path that supplies the keys, and checks the permission for that path. Without keys
 * or a chosen path, the secret keeps all its paths. Throws ambiguous-secret, no-such-property, bad-argument.
 */
export async function findSecretToChange(context: PathContext, request: PathRequest): Promise<Secret> {
  const { secrets, permissions, actor, vault } = context;
  const { target, permission, keys } = request;
  const secret = secrets.identify(target, permission, keys);
  const isOpen = secret.paths.length > 1;
  const chosen = request.path ?? (isOpen ? secret.namedPath : undefined);
  if (chosen !== undefined) {
    permissions.require(actor, permission, { namespace: secret.target.namespace, path: chosen });
    if (!secret.paths.includes(chosen)) throw wrongPath(secret, chosen, secret.paths, vault.mount);
  }
  const path =
    isOpen && keys.length > 0 ? await locate(context, secret, { ...request, path: chosen }) : chosen;
  return secrets.find(target, permission, keys, path);
}

/**
 * Returns the path that supplies the requested keys. Returns undefined if no path has one of the names and the secret
 * has database roles, because the name may then be a role.
 */
async function locate(
  context: PathContext,
  secret: Secret,
  request: PathRequest,
): Promise<VaultPath | undefined> {
  const { keys, path: chosen } = request;
  const { mount } = context.vault;
  const keysByPath = await readKeys(context, pathsOf(secret.target));
  const sources = keys.map((name) => sourcesOf(secret.target, name, keysByPath, chosen !== undefined));
  const missing = keys.filter((_, index) => sources[index]?.length === 0);
  const isComplete = missing.length === 0;
  if (chosen === undefined && !isComplete && hasRoles(secret)) return undefined;
  // A key that no path has yet doesn't restrict the choice.
  const choices = secret.paths.filter((path) =>
    sources.every((each) => each.length === 0 || each.includes(path)),
  );
  if (isComplete && (await mayChoose(context, request, choices))) return chosen;
  assertRevealsNothing(context, secret, request, isComplete ? sources.flat() : secret.paths);
  // Don't reject a missing key that the ExternalSecret's template uses, because it may be waiting for its first
  // value.
  const unknown = missing.filter((name) => secret.target.template?.takes.includes(name) !== true);
  if (unknown.length > 0 && !isDecided(chosen, choices)) throw noSuchKey(context, secret, request, unknown);
  if (choices.length === 0) throw differentPaths(secret, keys, sources, mount);
  return pick(secret, chosen, { keys, choices, keysByPath }, mount);
}

/** For a command that needs a key, but got none. Lists the keys of all the paths, so that the user can choose one. */
export async function withKeyChoices(
  context: PathContext,
  { name, target, paths }: Secret,
  action: 'rotate' | 'set',
  error: unknown,
): Promise<unknown> {
  if (!isKnownError(error, 'ambiguous-secret') || error.argument !== 'properties') return error;
  const trees = await readKeys(context, paths).catch(fallBackTo<KeysByPath>(new Map(), context.call));
  const extracted = [...trees].flatMap(([path, tree]) =>
    findLeaves(tree).names.filter((key) =>
      target.reads.some((read) => read.path === path && maySupply(read, key)),
    ),
  );
  const candidates = [...new Set([...(error.candidates ?? []), ...extracted])] as KeyName[];
  return candidates.length === 0
    ? error
    : amendError(error, { candidates, next: chooseKeyAdvice(name, action, candidates) });
}

/** A leaked value has to be replaced even if another path overrides it. */
async function mayChoose(
  { vault, call }: PathContext,
  { path, keys }: PathRequest,
  choices: readonly VaultPath[],
): Promise<boolean> {
  if (path === undefined || choices.includes(path)) return path !== undefined;
  const metadata = await vault.metadata(path, call).catch(fallBackTo(undefined, call));
  return metadata !== undefined && keys.every((key) => isReported(metadata, key));
}

/** For a command that only reads. It refuses nothing: if in doubt, a key is listed for every path that may supply it. */
export async function groupKeysByPath(
  context: PathContext,
  { paths, namedPath, target }: Secret,
  keys: readonly KeyName[],
): Promise<readonly (readonly [VaultPath, readonly KeyName[]])[]> {
  if (paths.length < 2 || keys.length === 0) return paths.map((path) => [path, keys]);
  const keysByPath = await readKeys(context, paths).catch(fallBackTo<KeysByPath>(new Map(), context.call));
  const supplies = (path: VaultPath, key: KeyName): boolean => {
    const sources = sourcesOf(target, key, keysByPath);
    return sources.length === 0 || sources.includes(path) || path === namedPath;
  };
  return paths
    .map((path) => [path, keys.filter((key) => supplies(path, key))] as const)
    .filter(([, own]) => own.length > 0);
}

function isDecided(chosen: VaultPath | undefined, choices: readonly VaultPath[]): boolean {
  return choices.length === 1 || (choices.length > 1 && chosen !== undefined);
}

function pick(secret: Secret, chosen: VaultPath | undefined, open: OpenChoice, mount: string): VaultPath {
  const { choices } = open;
  const path = chosen ?? (choices.length === 1 ? choices[0] : undefined);
  if (path === undefined) throw undecided(secret, open, mount);
  if (!choices.includes(path)) throw wrongPath(secret, path, choices, mount);
  return path;
}

function hasRoles({ staticRoles, dynamicRoles }: Secret): boolean {
  return staticRoles.length + dynamicRoles.length > 0;
}

interface OpenChoice {
  readonly keys: readonly KeyName[];
  readonly choices: readonly VaultPath[];
  readonly keysByPath: KeysByPath;
}

function undecided(
  secret: Secret,
  { keys, choices, keysByPath }: OpenChoice,
  mount: string,
): ChatelaineError {
  const unreadable = listPaths(
    choices.filter((path) => !keysByPath.has(path)),
    mount,
  );
  const note = unreadable === '' ? '' : `, and Chatelaine can’t list the keys of ${unreadable}`;
  return pathQuestion(
    secret,
    choices,
    `the value of ${listKeys(keys)} could come from ${listPaths(choices, mount)}${note}`,
  );
}

async function readKeys({ vault, call }: PathContext, paths: readonly VaultPath[]): Promise<KeysByPath> {
  const keys = new Map<VaultPath, KeyTree>();
  for (const path of paths) {
    try {
      keys.set(path, await readKeyTree(vault, path, call));
    } catch (error) {
      if (isKnownError(error, 'vault-missing')) keys.set(path, new Map());
      else if (!isKnownError(error, 'vault-denied', 'vault-deleted')) throw error;
    }
  }
  return keys;
}

/**
 * Throws not-permitted if the answer depends on a path that the actor may not see. The error is the same whether that
 * path has the key or no path has it. Threat: someone guesses the key names of another team's path.
 */
function assertRevealsNothing(
  { permissions, actor }: PathContext,
  { target }: Secret,
  { permission }: PathRequest,
  involved: readonly VaultPath[],
): void {
  const { namespace } = target;
  const hidden = pathsOf(target).filter(
    (path) =>
      !permissions.allows(actor, 'read', { namespace, path }) &&
      !permissions.allows(actor, permission, { namespace, path }),
  );
  if (!involved.some((path) => hidden.includes(path))) return;
  for (const path of hidden) permissions.require(actor, permission, { namespace, path });
}

function listPaths(paths: readonly VaultPath[], mount: string): string {
  return paths.map((path) => `${mount}/${path}`).join(' or ');
}

/** Asks the user to choose a path. */
export function pathQuestion(secret: Secret, paths: readonly VaultPath[], problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${secret.name}`,
    problem,
    next: `Choose one with ${paths.map((path) => `\`--path ${path}\``).join(' or ')}.`,
    candidates: paths,
    argument: 'path',
  });
}

function wrongPath(
  secret: Secret,
  chosen: VaultPath,
  paths: readonly VaultPath[],
  mount: string,
): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `looking for ${secret.name}`,
    problem: `${secret.name} gets this value from ${listPaths(paths, mount) || secret.where}, not from ${mount}/${chosen}`,
    next: say`To see which paths it reads, run ${suggest('secret get', { target: secret.name })}`,
  });
}

function differentPaths(
  secret: Secret,
  names: readonly KeyName[],
  sources: readonly (readonly VaultPath[])[],
  mount: string,
): ChatelaineError {
  const described = names.map(
    (name, index) => `${name} (${listPaths(sources[index] ?? [], mount) || 'not found'})`,
  );
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${secret.name}`,
    problem: `these keys are in different paths: ${described.join(', ')}`,
    next: 'Run the command once for each path.',
  });
}

function noSuchKey(
  { actor, vault }: PathContext,
  secret: Secret,
  { permission, keys }: PathRequest,
  names: readonly KeyName[],
): ChatelaineError {
  const isHidden = mayBeValue(permission, keys, names);
  const meant = findMistypedKey(
    keys,
    secret.target.reads.flatMap(({ property }) => property ?? []).filter((key) => !keys.includes(key)),
  );
  const caution = isHidden ? `${adviceIfValue(actor)} ` : '';
  return errorBeforeChange({
    code: 'no-such-property',
    activity: `looking for ${secret.name}`,
    ...explainUnknownKeys(secret.target, vault.mount, names, {
      problem: `this secret doesn’t read ${isHidden ? 'a key with that name' : listKeys(names)} from any of its paths (${secret.where})`,
      next: say`${meant === undefined ? caution : `Did you mean ${meant}? `}To list its keys, run ${suggest('secret get', { target: secret.name })}`,
    }),
    argument: 'properties',
  });
}
