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
import { createFirstValueCheck } from '../../src/proposals/first-values.ts';
import type { RotateArguments } from '../../src/rotation/rotate-target.ts';
import { rotateTarget } from '../../src/rotation/rotate-target.ts';
import { alphabets, valueKinds } from '../../src/secrets/generate.ts';
import { rotationLocations } from '../../src/secrets/locations.ts';

const args = z.object({
  target: secretTargets(),
  properties: secretProperties().default([]),
  kind: z
    .enum(valueKinds)
    .optional()
    .meta({ title: 'Kind', description: 'what to generate; otherwise the form it had' }),
  length: z
    .int()
    .min(1)
    .max(1024)
    .optional()
    .meta({ title: 'Length', description: 'characters of the new value' }),
  alphabet: z.enum(alphabets).optional().meta({ title: 'Alphabet', description: 'characters of a password' }),
  restart: z.boolean().optional().meta({
    title: 'Restart',
    description: 'restart all workloads, or none; otherwise those that would not see the new value',
  }),
  overlap: z.boolean().optional().meta({
    title: 'Overlap',
    description: 'for a database login: apps go over to a second user, and the old one works until then',
    isAskedLater: true,
  }),
  reason: reasonArgument(),
  regenerate: regenerateArgument(),
  location: z.enum(rotationLocations).optional().meta({
    title: 'Location',
    description: 'where else the property lives, where that is not known yet; it is remembered',
    isAskedLater: true,
  }),
  path: pathArgument(),
  before: timeArgument().optional().meta({
    title: 'Before',
    description: 'of several secrets only those whose values are older',
    isAskedLater: true,
  }),
  confirm: z.boolean().optional().meta({
    title: 'Confirm',
    description: 'begin with several secrets, without a preview',
    isAskedLater: true,
  }),
});

/** Writes new values without reading the old ones, and verifies that the cluster uses them. */
export const rotate = defineCommand({
  name: 'secret rotate',
  aliases: ['renew'],
  notDone: (target) => `${target} was not rotated`,
  summary: 'Generate new values, and prove that the cluster uses them',
  details:
    'First shows who will be touched, then does it. Siblings of the properties are neither read nor changed. A certificate is issued again by cert-manager, and proven by its next revision.',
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
  handler: (context, values): Promise<Answer> =>
    rotateTarget(
      { ...context, assertApproved: createFirstValueCheck(context.gitops), formatCommand },
      values,
    ),
});

function formatCommand(values: RotateArguments): string {
  return typedCommand(rotate, { ...values }).slice(1);
}
