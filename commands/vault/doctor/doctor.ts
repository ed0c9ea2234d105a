/** `vault doctor`: checks the installation. */

import { z } from 'zod';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { targetCommandsInCard } from '../../../src/core/cards/commands.ts';
import type { ClusterName } from '../../../src/core/names/names.ts';
import type { Finding } from '../../../src/core/ports/doctor.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { doctorCard } from './cards.ts';
import { runChecks } from './run-checks.ts';

const schema = z.object({
  all: z
    .boolean()
    .optional()
    .meta({ title: 'Show passed checks', description: 'Also list the checks that passed' }),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'vault doctor': z.input<typeof schema>;
  }
}

/** The checks use the bot's own credentials, and change nothing. */
export const doctor = defineCommand({
  name: 'vault doctor',
  notDone: () => 'Couldn’t check the installation',
  summary: 'Check the installation and suggest fixes',
  details: [
    'Checks the configuration, and the bot’s access to Slack, Vault, Kubernetes and the Git host. It also checks the External Secrets Operator, database credentials, your GitOps controller and cert-manager. The report shows any missing or unnecessary permissions, and lists the checks that you need to run manually.',
    'This command requires a valid configuration. To diagnose a bot that doesn’t start, use “chatelaine doctor” instead.',
  ],
  guide: 'troubleshooting.md#checking-the-installation',
  examples: ['vault doctor', 'vault doctor --all'],
  permission: 'inspect',
  writes: false,
  args: schema,
  positional: [],
  async handler({ inspectors, fleet, call, actor }, { all = false }) {
    return doctorAnswer(await runChecks(inspectors, call), all, fleet.home, actor.surface !== 'slack');
  },
});

/** `home` is the bot's own cluster, if there are several. Commands that select no other cluster are meant for it. */
export function doctorAnswer(
  found: readonly Finding[],
  all: boolean,
  home?: ClusterName,
  showsDetails = false,
): CommandReply {
  return {
    card: targetCommandsInCard(doctorCard(found, all, showsDetails), { cluster: home }),
    facts: () => ({
      findings: found.map(({ area, cluster, vault, state, what }) => ({
        area,
        cluster,
        vault,
        state,
        message: what,
      })),
    }),
  };
}
