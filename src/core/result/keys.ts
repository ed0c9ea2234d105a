/** The schema of the export with one row per key. */

import { z } from 'zod';
import { flag, integer, listOf, text, texts, vaultName } from './fields.ts';

export const exportedKeys = listOf(
  'One entry for each key of the secrets that `secret list` shows. These are also the columns of `--output csv`',
  {
    vault: vaultName,
    mount: text('Mount of the KV or database secrets engine'),
    path: text('Path under the mount'),
    key: text('Name of the key. Absent if the path’s keys are unknown').optional(),
    location: text('Recorded location, such as `vault-only` or `not-secret`').optional(),
    changedAt: text('When the value last changed').optional(),
    ageDays: integer('Whole days since `changedAt`').optional(),
    estimated: flag(
      'Whether `changedAt` is the date of a version that may not have changed this key',
    ).optional(),
    rotation: z
      .enum(['automatic', 'reminder', 'paused', 'none'])
      .optional()
      .describe('What happens when a rotation is due'),
    everyDays: integer('Rotation interval, in days').optional(),
    dueAt: text('When the next rotation is due').optional(),
    expiresOn: text('Date on which the current value expires').optional(),
    renewUrl: text('Page where the value is renewed').optional(),
    todo: texts('Kinds of open work for this key').optional(),
    externalSecrets: texts('Listed ExternalSecrets that fetch the key'),
    workloads: texts(
      'Kind and name of each workload that may get the value from those ExternalSecrets',
    ).optional(),
    problem: z
      .enum(['unreadable', 'search', 'unsupported-name'])
      .optional()
      .describe(
        'Why the row is incomplete. `search` means `dataFrom.find`. `unsupported-name` means that Chatelaine can’t manage a path or key with this name',
      ),
    login: text(
      'Result of the last login with the current value, such as `accepted`, `refused` or `untested`. Absent if the key has no check',
    ).optional(),
    loginTestedAt: text('When that login was tested').optional(),
  },
);
