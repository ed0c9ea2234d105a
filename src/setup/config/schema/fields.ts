/** Field types that several sections of the configuration share. */

import { z } from 'zod';
import { slackUserIdPattern } from '../../../core/names/names.ts';
import { channelIdOf, channelIdOrLink, channelRequirement } from '../../../core/pasted-values.ts';
import { isTimeZone } from '../../../core/time.ts';

export const nonEmptyText = z.string().min(1);

export const hourOfDay = z.int().min(0).max(23);

export const portNumber = z.int().min(1).max(65535);

/** Where to read a secret when it is needed. The secret is never in the configuration itself. */
export const secretSource = z
  .union(
    [
      z.strictObject({ file: nonEmptyText }),
      z.strictObject({
        env: z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'is not a valid environment variable name'),
      }),
    ],
    { error: 'must be `file: /path` or `env: NAME`, not the secret itself' },
  )
  .meta({ description: 'Source of the secret: `file: /path` or `env: NAME`' });

export type SecretSource = z.infer<typeof secretSource>;

/** An HTTP or HTTPS URL. Threat: a username and password in the URL would be logged and shown to users. */
export const url = z
  .url({ protocol: /^https?$/, error: 'must be a URL that starts with http:// or https://' })
  .refine((text) => !text.includes('@'), 'must not contain a username or password');

export const slackUserId = z.string().regex(slackUserIdPattern, 'must be a Slack user ID (U…)');

export const channelId = z
  .string({ error: channelRequirement })
  .regex(channelIdOrLink, channelRequirement)
  .overwrite((text) => channelIdOf(text) ?? text);

export const pattern = nonEmptyText.max(256);

export const timeZone = z
  .string()
  .refine(isTimeZone, 'is not a valid time zone. Use a name such as Europe/Berlin')
  .default('UTC');
