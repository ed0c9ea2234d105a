/** `secret policy`: sets the rotation policy of a secret. */

import { z } from 'zod';
import type { Answer, Card } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { listKeys } from '../../../src/core/text.ts';
import { dayMs } from '../../../src/core/time.ts';
import type { Parsed } from '../../../src/core/typed-time.ts';
import { keyArguments, pathArgument, secretTarget } from '../../../src/dispatcher/arguments/schemas.ts';
import { durationArgument } from '../../../src/dispatcher/arguments/time.ts';
import { defineCommand } from '../../../src/dispatcher/command.ts';
import { singlePath } from '../../../src/permissions/visible-secrets.ts';
import { findSecretToChange } from '../../../src/secrets/choose-path.ts';
import { findLeaves, hasKey, readKeyTree } from '../../../src/secrets/keys/nested.ts';
import { locationMeanings, locations } from '../../../src/secrets/metadata/locations.ts';
import { maxDays } from '../../../src/secrets/metadata/rotation-policy.ts';
import type { SharedDatabases } from '../../../src/secrets/metadata/shared-databases.ts';
import { intervalLines, locationLines, policyTitle, sharedDatabaseLines, undoLines } from './cards.ts';
import { saveInterval, saveLocation, saveRolePolicy, selectedRoles } from './changes.ts';

/** Checks the interval and formats it as whole days (`90d`), the unit in which policies are stored. */
function formatInterval(milliseconds: number): Parsed<{ readonly text: string }> {
  const days = milliseconds / dayMs;
  return Number.isInteger(days) && days <= maxDays
    ? { text: `${days}d` }
    : { problem: `must be a whole number of days from 1 to ${maxDays}, or never` };
}

const args = z
  .object({
    target: secretTarget(),
    properties: keyArguments().default([]),
    location: z.enum(locations).optional().meta({
      title: 'Location',
      description: 'Location of the value, which determines whether it can be rotated',
      meanings: locationMeanings,
    }),
    every: durationArgument(formatInterval, ['never']).optional().meta({
      title: 'Rotation interval',
      description:
        'Rotation interval, such as 90d, 12w or 1y. Use “never” to remove the interval. If you don’t specify any keys, the interval applies to the whole secret',
    }),
    auto: z.boolean().optional().meta({
      title: 'Automatic rotation',
      description:
        'Rotate the secret automatically when it is due. Automatic rotations run overnight, and skip any keys that require manual steps',
    }),
    confirm: z.boolean().optional().meta({
      title: 'Confirm',
      description:
        'Confirm that the value is not an encryption key. Only needed if Chatelaine suspects that it is one',
      isAskedLater: true,
    }),
    sharedDatabase: z.boolean().optional().meta({
      title: 'Shared database',
      description:
        'Allow rotating a database password that several clusters use, by confirming that they all connect to the same database. Use it together with --location vault-only',
      isAskedLater: true,
    }),
    path: pathArgument(),
  })
  .refine(({ sharedDatabase, location }) => sharedDatabase !== true || location === 'vault-only', {
    path: ['sharedDatabase'],
    message: 'requires --location vault-only',
  })
  .superRefine(({ location, every, properties, auto }, context) => {
    if (auto === true ? (every ?? 'never') === 'never' : auto === false && every === undefined)
      context.addIssue({
        code: 'custom',
        path: ['every'],
        message: 'is missing: specify a rotation interval',
      });
    const named = properties.length > 0;
    if (location === undefined && every === undefined)
      context.addIssue({ code: 'custom', path: [named ? 'location' : 'every'], message: 'is missing' });
    if (location !== undefined && !named)
      context.addIssue({ code: 'custom', path: ['properties'], message: 'are missing' });
  });

/** Warns if a key doesn't exist. The change is incomplete if `--shared-database` found no cluster to confirm for a key. */
function judgePolicy(
  unknown: readonly string[],
  shared: SharedDatabases | undefined,
): Pick<Answer, 'outcome'> & Pick<Card, 'state'> {
  const areAllConfirmed = [...(shared?.values() ?? [])].every((clusters) => clusters.length > 0);
  if (!areAllConfirmed) return { state: 'warning', outcome: 'partial' };
  return unknown.length === 0 ? { state: 'success' } : { state: 'warning', outcome: 'warning' };
}

/** A policy says how often keys are rotated, and where else their values are stored. */
export const policy = defineCommand({
  name: 'secret policy',
  notDone: (target) => `The policy for ${target} was not changed`,
  summary: 'Configure a secret’s rotation policy',
  details: [
    `Use --every to set how often the secret should be rotated, and add --auto to rotate it automatically. To list overdue rotations, run ${commandExample('/secret list --overdue')}. Chatelaine also posts that list in the alerts channel once a week.`,
    'Use --location to record whether a value is also stored outside Vault, for example in a database. Chatelaine uses this setting to decide whether the value is safe to rotate.',
  ],
  guide: 'rotation.md#scheduled-rotation',
  examples: [
    'secret policy home/paperless db-password --location shared',
    'secret policy media/jellyfin --every 90d --auto',
    'secret policy media/jellyfin api-key --every never',
  ],
  permission: 'policy',
  writes: false,
  allowedWhileFrozen: false,
  needsPerson: ({ location, auto }) => location !== undefined || auto !== undefined,
  args,
  positional: ['target', 'properties'],
  keywordFlags: ['every'],
  async handler(context, { target, properties, location, every, auto, path: chosen, ...confirmations }) {
    const secret = await findSecretToChange(context, {
      target,
      permission: 'policy',
      properties,
      path: chosen,
    });
    const roles = selectedRoles(secret, properties);
    if (roles.length > 0)
      return { card: await saveRolePolicy(context, secret, roles, { location, every, auto }) };
    const path = singlePath(secret, context.vault.mount);
    const tree = await readKeyTree(context.vault, path, context.call);
    const existing = findLeaves(tree).names;
    const unknown = properties.filter((name) => !hasKey(tree, name));
    const { question, shared } = location
      ? await saveLocation(context, secret, {
          path,
          tree,
          properties,
          location,
          every,
          auto,
          ...confirmations,
        })
      : {};
    if (question !== undefined) return { card: question };
    if (every !== undefined) await saveInterval(context, secret, path, { properties, every, auto });
    const what = properties.length === 0 ? secret.name : `${listKeys(properties)} in ${secret.name}`;
    const { state, outcome } = judgePolicy(unknown, shared);
    return {
      outcome,
      card: {
        state,
        title: policyTitle(what, { location, every, auto }),
        lines: [
          ...(unknown.length === 0
            ? []
            : [
                `The current version doesn’t contain ${unknown.join(', ')}. Its keys are: ${existing.join(', ')}.`,
                ...undoLines(secret.name, unknown, every),
              ]),
          ...sharedDatabaseLines(shared),
          ...locationLines(location),
          ...intervalLines(every, auto),
        ],
        details: [`Saved in the metadata of ${context.vault.mount}/${path}.`],
        actions:
          location === 'vault-only'
            ? [
                {
                  label: 'Rotate',
                  command: `secret rotate ${secret.name} ${properties.join(' ')}${chosen === undefined ? '' : ` --path ${chosen}`}`,
                },
              ]
            : [],
      },
    };
  },
});
