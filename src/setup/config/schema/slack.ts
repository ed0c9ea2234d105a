/** The `slack` section of the configuration. */

import { z } from 'zod';
import { hourOfDay, portNumber, secretSource, timeZone, url } from './fields.ts';

const slashName = z
  .string()
  .regex(/^\/[a-z0-9_-]{1,32}$/, 'must be a slash followed by up to 32 lowercase letters, digits, - or _');

export const SlackSection = z
  .strictObject({
    mode: z.enum(['socket', 'http']).default('socket').meta({
      description:
        'How the bot receives Slack events. With `socket`, the bot uses Socket Mode and needs no inbound access. With `http`, Slack sends signed requests to the bot.',
    }),
    botToken: secretSource.meta({ description: 'Slack bot token (xoxb-…)' }),
    appToken: secretSource.optional().meta({
      description: 'App-level token (xapp-…) with the `connections:write` scope. Required in `socket` mode.',
    }),
    signingSecret: secretSource
      .optional()
      .meta({ description: 'Slack signing secret. Required in `http` mode.' }),
    port: portNumber.default(3000).meta({ description: 'Port to listen on in `http` mode' }),
    commands: z
      .strictObject({
        secret: slashName.default('/secret').meta({ description: 'Slash command for managing secrets' }),
        vault: slashName.default('/vault').meta({ description: 'Slash command for operating Vault' }),
      })
      .prefault({})
      .meta({
        description:
          'Slash command names. Change them if another app in your workspace already uses the defaults.',
      }),
    quietHours: z
      .strictObject({
        from: hourOfDay.meta({ description: 'Hour at which quiet hours start' }),
        to: hourOfDay.meta({ description: 'Hour at which quiet hours end, which may be on the next day' }),
        zone: timeZone.meta({ description: 'Time zone for `from` and `to`' }),
      })
      .refine(({ from, to }) => from !== to, 'must have different hours for from and to')
      .optional()
      .meta({
        description:
          'Hours during which the bot delays non-urgent notifications. This applies to notifications about overdue rotations, expired pull requests, missing Vault snapshots and a Vault certificate that expires soon, and to reminders to destroy the data of removed secrets. The bot always replies to commands immediately, and never delays alerts about an outage of Vault or External Secrets.',
      }),
    editsPerMinute: z.int().min(5).max(200).default(40).meta({
      description:
        'Maximum number of edits per minute that each bot pod makes to its Slack messages, for example to show progress. Slack allows the whole app about 50, and a pod slows down when Slack refuses an edit. To avoid that with two busy pods, set 20.',
    }),
    apiUrl: url.optional().meta({ description: 'Alternative URL for the Slack Web API, for tests' }),
  })
  .superRefine((slack, context) => {
    if (slack.mode === 'socket' && slack.appToken === undefined) {
      context.addIssue({ code: 'custom', path: ['appToken'], message: 'is required for mode: socket' });
    }
    if (slack.mode === 'http' && slack.signingSecret === undefined) {
      context.addIssue({ code: 'custom', path: ['signingSecret'], message: 'is required for mode: http' });
    }
  });
