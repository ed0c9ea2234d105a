/** `secret sync`: delivers the current version in Vault to the cluster. */

import { z } from 'zod';
import { restartModeOf } from '../../src/delivery/restart-decision.ts';
import { secretTarget } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { regenerateArgument } from '../../src/dispatcher/regenerate.ts';
import { start } from '../../src/engine/start.ts';
import { planSync } from '../../src/secrets/plan-sync.ts';
import { sync as syncOperation } from '../../src/secrets/sync.ts';

/** Waits until every workload is verified to have the newest version. Safe to repeat. */
export const sync = defineCommand({
  name: 'secret sync',
  notDone: (target) => `${target} was not synced`,
  summary: 'Force a sync and restart outdated workloads',
  details:
    'Also finishes an incomplete rotation: restarts the workloads that still use an older version, and verifies the result.',
  examples: ['secret sync media/jellyfin', 'secret sync media/jellyfin --restart'],
  permission: 'sync',
  writes: true,
  needsPerson: ({ regenerate }) => regenerate === true,
  args: z.object({
    target: secretTarget(),
    restart: z.boolean().optional().meta({
      title: 'Restart',
      description: 'Restart all workloads, or none (default: only those with an older version)',
    }),
    regenerate: regenerateArgument(),
  }),
  positional: ['target'],
  async handler(context, { target, restart, regenerate }) {
    const secret = context.secrets.find(target, 'sync');
    const mode = restartModeOf(restart);
    const state = await planSync(context, secret, { mode, regenerate });
    const operationCard = await start(context, syncOperation, state);
    const status = { label: 'Status', command: `secret status ${secret.name}` };
    return { operationCard, jsonParts: () => ({ actions: [...(operationCard?.actions ?? []), status] }) };
  },
});
