/** `secret policy`: sets the rotation policy of a secret. */

import { z } from 'zod';
import type { Card } from '../../src/core/card.ts';
import { ChatelaineError } from '../../src/core/errors.ts';
import { say, suggest } from '../../src/core/message.ts';
import type { PropertyName, VaultPath } from '../../src/core/names.ts';
import { plural } from '../../src/core/text.ts';
import { secretProperties, secretTarget } from '../../src/dispatcher/argument-schemas.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import { singlePath } from '../../src/permissions/visible-secrets.ts';
import type { StaticRole } from '../../src/ports/vault.ts';
import { findReplaceable } from '../../src/rotation/kv-eligibility.ts';
import { findSuspectedEncryptionKeys } from '../../src/secrets/encryption-keys.ts';
import { encryptionKeyQuestion, policyCommand } from '../../src/secrets/location-question.ts';
import type { Location } from '../../src/secrets/locations.ts';
import {
  isConfirmedRotatable,
  locations,
  locationsPatch,
  readLocations,
} from '../../src/secrets/locations.ts';
import { findLeaves, hasKey, readKeyTree } from '../../src/secrets/nested-keys.ts';
import { assertUnprotected } from '../../src/secrets/protection.ts';
import { parseDays, rotationPolicyPatch } from '../../src/secrets/rotation-policy.ts';
import type { Policy } from './policy-cards.ts';
import { intervalLines, locationLines, policyTitle, undoLines } from './policy-cards.ts';

const args = z
  .object({
    target: secretTarget(),
    properties: secretProperties().default([]),
    location: z.enum(locations).optional().meta({ title: 'Location', description: 'where else it lives' }),
    every: z
      .string()
      .superRefine((text, context) => {
        if (text !== 'never' && parseDays(text) === undefined)
          context.addIssue({ code: 'custom', message: 'must be days or weeks (90d, 12w), or never' });
      })
      .optional()
      .meta({
        title: 'Every',
        description:
          'how often it is to be rotated: 90d, 12w, or never; without properties the secret as a whole',
      }),
    auto: z.boolean().optional().meta({
      title: 'By itself',
      description: 'rotated at night when it is due, where that needs no person; with your rights',
    }),
    confirm: z.boolean().optional().meta({
      title: 'Confirm',
      description: 'confirm that no stored data depends on a suspected or marked encryption key',
      isAskedLater: true,
    }),
  })
  .superRefine(({ location, every, properties, auto }, context) => {
    if (auto === true && (every === undefined || every === 'never'))
      context.addIssue({ code: 'custom', path: ['every'], message: 'is missing: say how often' });
    const named = properties.length > 0;
    if (location === undefined && every === undefined)
      context.addIssue({ code: 'custom', path: [named ? 'location' : 'every'], message: 'is missing' });
    if (location !== undefined && !named)
      context.addIssue({ code: 'custom', path: ['properties'], message: 'are missing' });
  });

/** A policy says how often keys are rotated, and where else their values are stored. */
export const policy = defineCommand({
  name: 'secret policy',
  notDone: (target) => `The policy of ${target} was not changed`,
  summary: 'Set how often a secret is to be rotated, and who else has it',
  details:
    'vault-only: only apps have it, from their Secrets. shared: it must also be changed somewhere else, as in a database. external: a vendor gave it to us. ' +
    'encryption-key: an app keeps it or encrypts stored data with it, so it is never rotated. ' +
    'What is overdue is in /secret list --overdue, and once a week in the channel of alerts.',
  examples: [
    'secret policy home/paperless db-password --location shared',
    'secret policy media/jellyfin every 90d --auto',
    'secret policy media/jellyfin api-key --every never',
  ],
  permission: 'policy',
  writes: false,
  allowedWhileFrozen: false,
  needsPerson: ({ location, auto }) => location !== undefined || auto !== undefined,
  args,
  positional: ['target', 'properties'],
  keywordFlags: ['every'],
  async handler(context, { target, properties, location, every, auto, confirm }) {
    const secret = context.secrets.find(target, 'policy', properties);
    const roles = selectedRoles(secret, properties);
    if (roles.length > 0)
      return { card: await saveRolePolicy(context, secret, roles, { location, every, auto }) };
    const path = singlePath(secret, context.vault.mount);
    const tree = await readKeyTree(context.vault, path, context.call);
    const existing = findLeaves(tree).names;
    const unknown = properties.filter((name) => !hasKey(tree, name));
    const question =
      location && (await saveLocation(context, secret, { path, properties, location, every, auto, confirm }));
    if (question !== undefined) return { card: question };
    if (every !== undefined) await saveInterval(context, secret, path, { properties, every, auto });
    const what = properties.length === 0 ? secret.name : `${properties.join(', ')} of ${secret.name}`;
    return {
      card: {
        state: unknown.length === 0 ? 'success' : 'warning',
        title: policyTitle(what, { location, every, auto }),
        lines: [
          ...(unknown.length === 0
            ? []
            : [
                `The current version has no ${unknown.join(', ')}; it has ${existing.join(', ')}.`,
                ...undoLines(secret.name, unknown, every),
              ]),
          ...locationLines(location),
          ...intervalLines(every, auto),
        ],
        details: [`Saved in the metadata of ${context.vault.mount}/${path}.`],
        actions:
          location === 'vault-only'
            ? [{ label: 'Rotate', command: `secret rotate ${secret.name} ${properties.join(' ')}` }]
            : [],
      },
    };
  },
});

interface LocationChange extends Policy {
  readonly path: VaultPath;
  readonly properties: readonly PropertyName[];
  readonly location: Location;
  readonly confirm: boolean | undefined;
}

/** Stores the location. If that would expose an encryption key to rotation, returns a question instead. */
async function saveLocation(
  { vault, secretSync, workloads, call, permissions, actor }: CommandContext,
  { name: target, target: { namespace } }: Secret,
  { path, properties, location, every, auto, confirm }: LocationChange,
): Promise<Card | undefined> {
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
    const confirmCommand = `${policyCommand(target, properties, location)}${schedule} --confirm`;
    return encryptionKeyQuestion({ target, names, isMarked: marked.length > 0, confirmCommand });
  }
  const changes = new Map(properties.map((name) => [name, location]));
  await vault.annotate(path, locationsPatch(custom, changes, names), call);
  return undefined;
}

/** Returns the static roles that the user is referring to, or none if the policy is for KV keys. */
function selectedRoles({ paths, staticRoles }: Secret, properties: readonly string[]): readonly StaticRole[] {
  if (properties.length === 0) return paths.length === 0 ? staticRoles : [];
  const named = staticRoles.filter(({ name }) => properties.some((each) => each === name));
  return named.length === properties.length ? named : [];
}

async function saveRolePolicy(
  { permissions, actor, rotations, call }: CommandContext,
  { name, target: { namespace } }: Secret,
  roles: readonly StaticRole[],
  { location, every = 'never', auto = false }: Policy,
): Promise<Card> {
  if (location !== undefined) {
    throw new ChatelaineError({
      code: 'bad-argument',
      doing: `saying who else has the password of ${name}`,
      wrong: 'Vault itself sets it in a database, so that is known',
      state: 'Nothing changed.',
      next: say`To have it rotated: ${suggest(`/secret policy ${name} every 90d --auto`)}.`,
    });
  }
  for (const role of roles) {
    permissions.require(actor, 'policy', { namespace, role });
    if (auto) permissions.require(actor, 'rotate', { namespace, role });
  }
  for (const role of roles)
    await rotations.remember({ role, target: name, days: parseDays(every), isAuto: auto, by: actor }, call);
  return {
    state: 'success',
    title: policyTitle(`The database password of ${name}`, { location, every, auto }),
    lines: intervalLines(every, auto),
    details: [
      `Vault’s ${plural(roles.length, 'role', 'roles')}: ${roles.map((role) => `${role.mount}/${role.name}`).join(', ')}`,
    ],
  };
}

async function saveInterval(
  { vault, secretSync, workloads, databases, call, rotations, permissions, actor }: CommandContext,
  { name, target }: Secret,
  path: VaultPath,
  { properties, every, auto = false }: IntervalChange,
): Promise<void> {
  const metadata = await vault.metadata(path, call);
  if (!auto) {
    await vault.annotate(path, rotationPolicyPatch(metadata, properties, parseDays(every)), call);
    return rotations.forget(path);
  }
  permissions.require(actor, 'rotate', { namespace: target.namespace, path });
  // Store the policy for each key by name. Otherwise a key that someone else marks as rotatable later would be
  // rotated with this user's permissions.
  const tree = await readKeyTree(vault, path, call);
  const candidates = properties.length === 0 ? findLeaves(tree).names : properties;
  const {
    replaceable: names,
    lockedOut,
    protections,
  } = await findReplaceable(
    { secretSync, workloads, databases, call },
    { target: name, path, custom: metadata.custom, tree, properties: candidates },
  );
  if (names.length === 0 || properties.length > 0)
    assertUnprotected(`scheduling the rotation of ${name}`, protections);
  if (names.length === 0) throw notAutomaticError(name, candidates, lockedOut);
  await vault.annotate(path, rotationPolicyPatch(metadata, names, parseDays(every), actor.id), call);
  rotations.forget(path);
}

interface IntervalChange {
  readonly properties: readonly PropertyName[];
  readonly every: string;
  readonly auto?: boolean | undefined;
}

function notAutomaticError(
  target: string,
  properties: readonly PropertyName[],
  lockedOut: readonly PropertyName[],
): ChatelaineError {
  const [kept] = lockedOut;
  const names = properties.join(' ');
  const { wrong, next } =
    kept === undefined
      ? {
          wrong: `nobody has said yet that only Vault has ${properties.join(', ')}`,
          next: say`If so: ${suggest(`/secret policy ${target} ${names} --location vault-only`)}.`,
        }
      : {
          wrong: `a database would keep the old ${kept}`,
          next: say`${suggest(`/secret rotate ${target} ${kept}`)} says what to do instead.`,
        };
  return new ChatelaineError({
    code: 'not-rotatable',
    doing: `having ${target} rotated by itself`,
    wrong,
    state: 'Nothing changed.',
    next,
  });
}
