/** Saves the changes that `secret policy` makes to a rotation policy. */

import type { Card } from '../../../src/core/cards/card.ts';
import { say, suggest } from '../../../src/core/cards/message.ts';
import { ChatelaineError } from '../../../src/core/errors.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { plural, quoteIfWord } from '../../../src/core/text.ts';
import { findConfirmableClusters } from '../../../src/delivery/plan/cluster-databases.ts';
import type { CommandContext } from '../../../src/dispatcher/command.ts';
import type { Secret } from '../../../src/permissions/visible-secrets.ts';
import type { KeyTree, StaticRole } from '../../../src/ports/vault.ts';
import { assertNoRefusal } from '../../../src/refusals/refusal-error.ts';
import { findReplaceable } from '../../../src/rotation/kinds/kv-eligibility.ts';
import { findSuspectedEncryptionKeys } from '../../../src/secrets/keys/encryption.ts';
import { findLeaves, readKeyTree } from '../../../src/secrets/keys/nested.ts';
import { encryptionKeyQuestion, policyCommand } from '../../../src/secrets/location-cards.ts';
import {
  isConfirmedRotatable,
  type Location,
  locationsPatch,
  readLocations,
} from '../../../src/secrets/metadata/locations.ts';
import { parseDays, rotationPolicyPatch } from '../../../src/secrets/metadata/rotation-policy.ts';
import {
  type SharedDatabases,
  sharedDatabasesPatch,
} from '../../../src/secrets/metadata/shared-databases.ts';
import { intervalLines, type Policy, policyTitle } from './cards.ts';

interface LocationChange extends Policy {
  readonly path: VaultPath;
  readonly tree: KeyTree;
  readonly properties: readonly KeyName[];
  readonly location: Location;
  readonly confirm?: boolean | undefined;
  readonly sharedDatabase?: boolean | undefined;
}

/**
 * Saves the keys' location: whether their values also exist outside Vault. If that could allow a known or suspected
 * encryption key to be rotated, it saves nothing and returns a card that asks for confirmation.
 */
export async function saveLocation(
  context: CommandContext,
  { name: target, target: { namespace } }: Secret,
  change: LocationChange,
): Promise<{ readonly question?: Card; readonly shared?: SharedDatabases | undefined }> {
  const { vault, secretSync, workloads, call, permissions, actor } = context;
  const { path, properties, location, every, auto, confirm } = change;
  permissions.require(actor, 'policy', { namespace, path });
  const { custom } = await vault.metadata(path, call);
  const stored = readLocations(custom, properties);
  const marked = properties.filter((name) => stored.get(name) === 'encryption-key');
  const suspected = findSuspectedEncryptionKeys({ secretSync, workloads }, path, properties).filter(
    (name) => (location === 'vault-only' || confirm === true) && !isConfirmedRotatable(custom, name),
  );
  const names = location === 'encryption-key' ? [] : [...new Set([...marked, ...suspected])];
  if (names.length > 0 && confirm !== true) {
    const schedule = `${every === undefined ? '' : ` --every ${every}`}${auto === true ? ' --auto' : ''}`;
    const confirmCommand = `${policyCommand(target, properties, location)}${schedule}${change.sharedDatabase === true ? ' --shared-database' : ''} --confirm`;
    return {
      question: encryptionKeyQuestion({ target, names, isMarked: marked.length > 0, confirmCommand }),
    };
  }
  const changes = new Map(properties.map((name) => [name, location]));
  const shared = await findSharedDatabases(context, change);
  const withdrawn = location === 'vault-only' ? [] : properties;
  const patch = {
    ...locationsPatch(custom, changes, names),
    ...sharedDatabasesPatch(custom, shared ?? new Map(), withdrawn),
  };
  await vault.annotate(path, patch, call);
  return { shared };
}

/**
 * Returns the clusters that `--shared-database` confirms, for each key. Undefined without that flag.
 * `--confirm` can't serve here, because the button on the question about encryption keys passes it too.
 */
async function findSharedDatabases(
  context: CommandContext,
  change: LocationChange,
): Promise<SharedDatabases | undefined> {
  if (change.sharedDatabase !== true) return undefined;
  const found = await Promise.all(
    change.properties.map(async (key) => [key, await findConfirmableClusters(context, change, key)] as const),
  );
  return new Map(found);
}

/** Returns the static roles that the user is referring to, or none if the policy is for KV keys. */
export function selectedRoles(
  { paths, staticRoles }: Secret,
  keys: readonly string[],
): readonly StaticRole[] {
  if (keys.length === 0) return paths.length === 0 ? staticRoles : [];
  const named = staticRoles.filter(({ name }) => keys.some((each) => each === name));
  return named.length === keys.length ? named : [];
}

export async function saveRolePolicy(
  { permissions, actor, rotations, call }: CommandContext,
  { name, target: { namespace } }: Secret,
  roles: readonly StaticRole[],
  { location, every = 'never', auto = false }: Policy,
): Promise<Card> {
  if (location !== undefined) {
    throw new ChatelaineError({
      code: 'bad-argument',
      activity: `setting the location of the password for ${name}`,
      problem: 'Vault manages this database password, so --location doesn’t apply',
      state: 'Nothing was changed.',
      next: say`To rotate it on a schedule, run ${suggest(`/secret policy ${name} --every 90d --auto`)}.`,
    });
  }
  for (const role of roles) {
    permissions.require(actor, 'policy', { namespace, role });
    if (auto) permissions.require(actor, 'rotate', { namespace, role });
  }
  for (const role of roles)
    await rotations.saveRolePolicy(
      { role, target: name, days: parseDays(every), isAuto: auto, by: actor },
      call,
    );
  return {
    state: 'success',
    title: policyTitle(`The database password for ${name}`, { location, every, auto }),
    lines: intervalLines(every, auto),
    details: [
      `Vault ${plural(roles.length, 'role', 'roles')}: ${roles.map((role) => `${role.mount}/${role.name}`).join(', ')}`,
    ],
  };
}

export async function saveInterval(
  { vault, secretSync, deployer, workloads, databases, call, permissions, actor, view }: CommandContext,
  { name, target }: Secret,
  path: VaultPath,
  { properties, every, auto = false }: IntervalChange,
): Promise<void> {
  const metadata = await vault.metadata(path, call);
  if (!auto) {
    await vault.annotate(path, rotationPolicyPatch(metadata, properties, parseDays(every)), call);
    return;
  }
  permissions.require(actor, 'rotate', { namespace: target.namespace, path });
  // Scheduled rotations run with the permissions of the user who set the schedule. So the schedule names each key
  // instead of covering the whole path, where it would also apply to keys that someone else adds later.
  const tree = await readKeyTree(vault, path, call);
  const candidates = properties.length === 0 ? findLeaves(tree).names : properties;
  const {
    replaceable: names,
    lockedOut,
    protections,
  } = await findReplaceable(
    { secretSync, deployer, workloads, databases, call, permissions, actor, view },
    { target: name, path, custom: metadata.custom, tree, properties: candidates },
  );
  if (names.length === 0 || properties.length > 0)
    assertNoRefusal(protections.values(), `scheduling the rotation of ${name}`);
  if (names.length === 0) throw notAutomaticError(name, candidates, lockedOut);
  await vault.annotate(path, rotationPolicyPatch(metadata, names, parseDays(every), actor.id), call);
}

interface IntervalChange {
  readonly properties: readonly KeyName[];
  readonly every: string;
  readonly auto?: boolean | undefined;
}

function notAutomaticError(
  target: string,
  keys: readonly KeyName[],
  lockedOut: readonly KeyName[],
): ChatelaineError {
  const [kept] = lockedOut;
  const names = keys.join(' ');
  const { problem, next } =
    kept === undefined
      ? {
          problem: `the value of \`${keys.join(', ')}\` might also be stored outside Vault, so it isn’t safe to rotate automatically`,
          next: say`If it is stored only in Vault, run ${suggest(`/secret policy ${target} ${names} --location vault-only`)}.`,
        }
      : {
          problem: `${quoteIfWord(kept)} can’t be rotated automatically, because it is a database password, and the database wouldn’t get the new value`,
          next: say`For details, run ${suggest(`/secret uses ${target} ${kept}`)}.`,
        };
  return new ChatelaineError({
    code: 'not-rotatable',
    activity: `scheduling automatic rotation for ${target}`,
    problem,
    state: 'Nothing was changed.',
    next,
  });
}
