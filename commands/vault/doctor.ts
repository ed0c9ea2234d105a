/** `vault doctor`: checks the installation. */

import { z } from 'zod';
import type { Answer } from '../../src/core/card.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { Finding } from '../../src/ports/doctor.ts';
import { runChecks } from '../../src/ports/run-checks.ts';
import { doctorCard } from './doctor-cards.ts';

/** The checks use the bot's own credentials, and change nothing. */
export const doctor = defineCommand({
  name: 'vault doctor',
  notDone: () => 'Couldn’t check the installation',
  summary: 'Check the installation and suggest fixes',
  details:
    'Checks the configuration, Slack, Vault, Kubernetes, External Secrets, database credentials, the Git host, your GitOps controller and cert-manager. Flags missing and excessive permissions, and lists the checks you need to run yourself. Before the bot’s first start, run `chatelaine doctor` in a terminal.',
  examples: ['vault doctor', 'vault doctor --all'],
  permission: 'inspect',
  writes: false,
  args: z.object({
    all: z.boolean().optional().meta({ title: 'All', description: 'Also list the checks that passed' }),
  }),
  positional: [],
  async handler({ inspectors, call }, { all = false }) {
    return doctorAnswer(await runChecks(inspectors, call), all);
  },
});

export function doctorAnswer(found: readonly Finding[], all: boolean): Answer {
  return {
    card: doctorCard(found, all),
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
