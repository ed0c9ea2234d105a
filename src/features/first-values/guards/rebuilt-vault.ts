/** The guard against new values in a Vault that has replaced the one that a person called new. */

import { z } from 'zod';
import { isUnanswered } from '../../../core/async/decision.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { isKnownError } from '../../../core/errors.ts';
import { everything } from '../../../engine/permissions/freeze-scope.ts';
import type { RecordKind } from '../../../engine/records/records.ts';
import { hasNeverSynced } from '../../../keys/selection/missing.ts';
import type { Guard, GuardContext, GuardFinding } from '../../../workflows/gate/guard.ts';

const maxRemembered = 50;

/** The mounts that a person has called new, each with the cluster ID of its Vault, which a rebuild changes. */
export const newInstallations: RecordKind<string[]> = {
  name: 'optional-new-mounts',
  schema: z.array(z.string().max(400)).max(maxRemembered),
  replacesUnsigned: true,
};

export const rebuiltVault: Guard = async ({ creations }, context) => {
  const { secretSync, call } = context;
  const isFirst = creations.some(
    ({ path, generated }) => generated.length > 0 && secretSync.readersOf(path).some(hasNeverSynced),
  );
  if (!isFirst) return [];
  return attempt(call, () => compareWithKnown(context)).recover((error) =>
    isUnanswered(error) ? [unchecked] : [],
  );
};

const unchecked: GuardFinding = { code: 'data-unchecked', subject: '', names: [] };

async function compareWithKnown(context: GuardContext): Promise<readonly GuardFinding[]> {
  const { vault, records, call } = context;
  const stored = await records.of(newInstallations).get(call);
  const known = stored?.record?.filter((each) => each.endsWith(` ${vault.mount}`)) ?? [];
  if (known.length === 0) return [];
  const entry = await identifyMount(context);
  if (entry === undefined) return [unchecked];
  if (known.includes(entry)) return [];
  return [
    {
      code: 'rebuilt-vault',
      subject: vault.mount,
      names: [vault.mount],
      instead: { label: 'Vault status', command: botCommand('vault status') },
      ...(coversMount(context) && { lasting: rememberAs(context, entry) }),
    },
  ];
}

async function identifyMount({ vault, call }: GuardContext): Promise<string | undefined> {
  const clusterId = (await vault.replicas(call)).find((each) => each.clusterId !== undefined)?.clusterId;
  return clusterId && `${clusterId} ${vault.mount}`;
}

/** Threat: one team's answer silences the question for the apps of all the others. */
function coversMount({ permissions, actor }: GuardContext): boolean {
  try {
    permissions.requireForFreeze(actor, 'rotate', everything);
    return true;
  } catch (error) {
    if (!isKnownError(error, 'not-permitted')) throw error;
    return false;
  }
}

function rememberAs({ records, call }: GuardContext, entry: string): GuardFinding['lasting'] {
  return {
    label: 'It is a new installation',
    async save() {
      const store = records.of(newInstallations);
      const stored = await store.get(call);
      // If two answers collide, the bot only asks once more.
      await store.save(stored, [...new Set([...(stored?.record ?? []), entry])].slice(-maxRemembered), call);
    },
  };
}
