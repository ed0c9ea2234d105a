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
  notDone: () => 'The installation was not checked',
  summary: 'Say what is wrong with this installation, by what that was seen, and what fixes it',
  details:
    'The configuration, Slack, Vault, Kubernetes, External Secrets, database logins from Vault, the Git host, Flux and cert-manager: rights too little and too much. What can’t be seen from here is named, with who can look. From a terminal `chatelaine doctor` does the same before the first start.',
  examples: ['vault doctor', 'vault doctor --all'],
  permission: 'inspect',
  writes: false,
  args: z.object({
    all: z.boolean().optional().meta({ title: 'All', description: 'also each thing that is well' }),
  }),
  positional: [],
  async handler({ inspectors, call }, { all = false }) {
    return doctorAnswer(await runChecks(inspectors, call), all);
  },
});

export function doctorAnswer(found: readonly Finding[], all: boolean): Answer {
  return {
    card: doctorCard(found, all),
    facts: () => ({ findings: found.map(({ area, state, what }) => ({ area, state, message: what })) }),
  };
}
