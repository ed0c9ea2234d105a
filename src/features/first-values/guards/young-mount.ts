/** The guard against new values in a mount that may only be empty because it hasn't been restored. */

import { z } from 'zod';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { isKnownError } from '../../../core/errors.ts';
import { everything } from '../../../engine/permissions/freeze-scope.ts';
import type { RecordKind } from '../../../engine/records/records.ts';
import { walkMount } from '../../../keys/catalog/walk-mount.ts';
import type { Guard, GuardContext, GuardFinding } from '../../../workflows/gate/guard.ts';
import { hasNeverSynced } from '../apps.ts';

const maxRemembered = 50;

/** The mounts that a person has called new, each with the cluster ID of its Vault, which a rebuild changes. */
export const newInstallations: RecordKind<string[]> = {
  name: 'optional-new-mounts',
  schema: z.array(z.string().max(400)).max(maxRemembered),
  replacesUnsigned: true,
};

const weekMs = 7 * 24 * 60 * 60_000;

const maxRequests = 100;

export const youngMount: Guard = async ({ creations }, context) => {
  const { secretSync, vault, records, call } = context;
  const isFirst = creations.some(
    ({ path, generated }) => generated.length > 0 && secretSync.readersOf(path).some(hasNeverSynced),
  );
  if (!isFirst) return [];
  const unknown = fallBackTo(undefined, call);
  const isOld = await hasOldValue(context).catch(unknown);
  if (isOld) return [];
  const [entry, remembered = []] = await Promise.all([
    identifyMount(context).catch(unknown),
    records
      .of(newInstallations)
      .get(call)
      .then((stored) => stored?.record, unknown),
  ]);
  if (entry && remembered.includes(entry)) return [];
  return [
    {
      code: isOld === undefined ? 'mount-age-unknown' : 'young-mount',
      subject: vault.mount,
      names: [vault.mount],
      instead: { label: 'Vault status', command: botCommand('vault status') },
      ...(entry && coversMount(context) && { lasting: rememberAs(context, entry) }),
    },
  ];
};

async function identifyMount({ vault, call }: GuardContext): Promise<string | undefined> {
  const clusterId = (await vault.replicas(call)).find((each) => each.clusterId !== undefined)?.clusterId;
  return clusterId && `${clusterId} ${vault.mount}`;
}

/** Stops at the first old value. Returns undefined if it couldn't see every path. */
async function hasOldValue({ vault, clock, call }: GuardContext): Promise<boolean | undefined> {
  let [isComplete, requests] = [true, 0];
  const onGap = (): void => {
    isComplete = false;
  };
  for await (const path of walkMount({ vault, call }, onGap)) {
    requests += 1;
    if (requests > maxRequests) return undefined;
    try {
      const { createdTime = '', versions } = await vault.metadata(path, call);
      const times = [createdTime, ...versions.map((each) => each.createdTime)];
      if (times.some((time) => Date.parse(time) < clock.now() - weekMs)) return true;
    } catch (error) {
      if (!isKnownError(error, 'vault-missing', 'vault-denied')) throw error;
      if (error.code === 'vault-denied') onGap();
    }
  }
  return isComplete ? false : undefined;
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
