/** `secret get`: tells users how to read a value with their own Vault login. */

import { z } from 'zod';
import { botCommand } from '../../src/core/cards/bot-command.ts';
import { shell } from '../../src/core/cards/shell-command.ts';
import { credentialsPath, newUserPath } from '../../src/core/ports/vault.ts';
import { secretTarget } from '../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../src/interfaces/dispatcher/command.ts';

const schema = z.object({ target: secretTarget() });

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret get': z.input<typeof schema>;
  }
}

/** New users try this command first. The bot has no permission to read values, so it can only give instructions. */
export const get = defineCommand({
  name: 'secret get',
  aliases: ['read', 'reveal'],
  notDone: (target) => `Can’t show ${target}`,
  summary: 'Show the Vault command that reads a secret',
  details: [
    'Chatelaine can’t read secret values. To see a value, run the Vault command yourself with your own Vault login.',
  ],
  examples: ['secret get media/jellyfin'],
  permission: 'read',
  writes: false,
  needsPerson: () => true,
  args: schema,
  positional: ['target'],
  async handler(context, { target }) {
    const { name, paths, staticRoles, dynamicRoles } = context.secrets.find(target, 'read');
    return {
      card: {
        state: 'info',
        title: `Chatelaine can’t show you the value of ${name}`,
        lines: [
          ...paths.map((path) => [
            'Read it with your own Vault login: ',
            shell`bao kv get -mount=${context.vault.mount} ${path}`,
          ]),
          ...staticRoles.map((role) => [
            'Read its password with your own Vault login: ',
            shell`bao read ${credentialsPath(role)}`,
          ]),
          ...dynamicRoles.map((role) => [
            'Get your own temporary credentials: ',
            shell`bao read ${newUserPath(role)}`,
          ]),
        ],
        actions: [{ label: 'Status', command: botCommand('secret status', { target: name }) }],
      },
    };
  },
});
