/** `secret rotate`: replaces values, database credentials or a certificate. */

import { z } from 'zod';
import type { Answer } from '../../src/core/card.ts';
import {
  pathArgument,
  reasonArgument,
  secretProperties,
  secretTargets,
} from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { typedCommand } from '../../src/dispatcher/help.ts';
import { regenerateArgument } from '../../src/dispatcher/regenerate.ts';
import { timeArgument } from '../../src/dispatcher/time-arguments.ts';
import { defaultView } from '../../src/ports/fleet.ts';
import { createFirstValueCheck } from '../../src/proposals/first-values.ts';
import type { RotateArguments } from '../../src/rotation/rotate-target.ts';
import { isBatchTarget, rotateTarget } from '../../src/rotation/rotate-target.ts';
import { alphabets, valueKinds } from '../../src/secrets/generate.ts';
import { rotationLocations } from '../../src/secrets/locations.ts';

const args = z.object({
  target: secretTargets(),
  properties: secretProperties().default([]),
  kind: z
    .enum(valueKinds)
    .optional()
    .meta({ title: 'Kind', description: 'Kind of value to generate (default: the current kind)' }),
  length: z
    .int()
    .min(1)
    .max(1024)
    .optional()
    .meta({ title: 'Length', description: 'Number of characters (default: the current length)' }),
  alphabet: z
    .enum(alphabets)
    .optional()
    .meta({ title: 'Alphabet', description: 'Character set for a password' }),
  restart: z.boolean().optional().meta({
    title: 'Restart',
    description: 'Restart all workloads or none (default: only those that need it)',
  }),
  overlap: z.boolean().optional().meta({
    title: 'Overlap',
    description: 'Switch the apps to a second database user, and keep the current one valid',
    isAskedLater: true,
  }),
  reason: reasonArgument(),
  regenerate: regenerateArgument(),
  location: z.enum(rotationLocations).optional().meta({
    title: 'Location',
    description: 'Where else the value is stored, for keys that have no location yet (saved with the secret)',
    isAskedLater: true,
  }),
  path: pathArgument(),
  before: timeArgument().optional().meta({
    title: 'Before',
    description: 'Only rotate values older than this (bulk rotation only)',
    isAskedLater: true,
  }),
  confirm: z.boolean().optional().meta({
    title: 'Confirm',
    description: 'Start a bulk rotation without a preview',
    isAskedLater: true,
  }),
});

/** Writes new values without reading the old ones, and verifies that the cluster uses them. */
export const rotate = defineCommand({
  name: 'secret rotate',
  aliases: ['renew'],
  notDone: (target) => `${target} was not rotated`,
  summary: 'Rotate a secret and restart its workloads',
  details:
    'Generates new values, syncs them, and verifies that the workloads use them. The other keys of the secret are not read or changed. For a certificate, cert-manager issues a new one.',
  examples: [
    'secret rotate media/jellyfin api-key',
    'secret rotate jellyfin --kind hex --length 64 --reason "laptop lost"',
    'secret rotate network/envoy-gateway',
    'secret rotate media/*',
    'secret rotate media/sonarr media/radarr',
  ],
  permission: 'rotate',
  writes: true,
  needsPerson: ({ location, confirm, regenerate }) =>
    location !== undefined || confirm !== undefined || regenerate === true,
  args,
  positional: ['target', 'properties'],
  acceptsStages: true,
  // Planning checks the permission for each secret.
  spansMounts: true,
  viewFor: (fleet, { target }) => (isBatchTarget(target) ? defaultView(fleet) : undefined),
  handler: (context, values): Promise<Answer> =>
    rotateTarget(
      { ...context, assertApproved: createFirstValueCheck(context.gitops), formatCommand },
      values,
    ),
});

function formatCommand(values: RotateArguments): string {
  return typedCommand(rotate, { ...values }).slice(1);
}
