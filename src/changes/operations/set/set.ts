/** The operation that delivers values that a person entered on the one-time page. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import { start } from '../../../engine/start.ts';
import type { ValueHandler } from '../../../keys/values/request.ts';
import type { DeliveringOperation } from '../../delivery/deliveries.ts';
import { timeToVerifyMs } from '../../delivery/inventory.ts';
import { handlePage, type PageOptions } from '../../entry/page.ts';
import type { EntryWrite } from '../../entry/write.ts';
import { failedWriteResult, type PendingValues } from '../../write/pending-values.ts';
import { changeOfVersion, describeSubject, touchedByVersion } from '../../write/state.ts';
import { vaultLock } from '../../write/vault-lock.ts';
import { versionDelivery } from '../version/deliveries.ts';
import { afterVersion, versionSteps, writeVersion } from '../version/steps.ts';
import { setCard } from './cards.ts';
import { noteProvenKeys } from './issued-values.ts';
import { checkSet, planSet, type SetContext, type SetOptions } from './plan.ts';
import { stepsOfSet } from './plan-steps.ts';
import { SetState, setType } from './state.ts';
import { testAtIssuer } from './test-at-issuer.ts';

/** Writes values that a person entered, and delivers them through External Secrets. */
export function setOperation(pendingValues: PendingValues): DeliveringOperation {
  return defineOperation({
    ...setType,
    card: setCard,
    check: checkSet,
    deliveries: (state) => [versionDelivery(state, 'entered')],
    planSteps: stepsOfSet,
    change: (state) => changeOfVersion('set', state),
    touches: touchedByVersion,
    timeToVerifyMs,
    isPending: ({ write }) => write.state === 'waiting',
    ...afterVersion,
    steps: versionSteps<SetState>({
      name: 'write',
      action: 'set',
      afterVerifying: noteProvenKeys,
      run: (context) => write(context, pendingValues).then(() => testEntered(context)),
    }),
  });
}

/**
 * The request that `secret set` stores until the value is entered. Threat: anyone with a signing key can forge a
 * request. It is therefore validated when it is read, and the permission is checked again before the write.
 */
export const SetRequest = z.strictObject({
  target: z.string(),
  properties: z.array(KeyName),
  mode: z.enum(['needed', 'all', 'none']),
  reason: z.string().optional(),
  regenerate: z.literal(true).optional(),
  rereads: z.boolean().optional(),
  path: VaultPath,
  /** The path's newest version when the link was created. */
  shownVersion: z.int().optional(),
  replaceEncryptionKey: z.literal(true).optional(),
});

export type SetRequest = z.infer<typeof SetRequest>;

export function handleSetValues(options: PageOptions): ValueHandler {
  return handlePage(options, (context, { request, values, expiries }) => {
    const { properties: keys, ...setOptions } = parseStored(SetRequest, request.state);
    const expiryOf = (key: KeyName): string | undefined =>
      expiries?.has(key) ? expiries.get(key) : request.subject.expires || undefined;
    return planSetWrite(context, { ...setOptions, keys, values, expiryOf });
  });
}

export async function planSetWrite(context: SetContext, options: SetOptions): Promise<EntryWrite> {
  const state = await planSet(context, options);
  const lock = vaultLock(context.vault, state.path, `setting ${state.target}`);
  return {
    subject: describeSubject(state),
    target: state.target,
    start: (starter, warnings) =>
      start(starter, setType, { ...state, warnings: [...warnings, ...state.warnings] }, [lock]),
  };
}

async function write(context: StepContext<SetState>, pendingValues: PendingValues): Promise<void> {
  try {
    await writeVersion(context, pendingValues.get(context.id));
  } catch (error) {
    pendingValues.fail(context, failedWriteResult(context.state.write, error));
    throw error;
  }
  const { state, version } = context.state.write;
  pendingValues.finish(
    context.id,
    state === 'written' && version !== undefined ? { state, version } : { state: 'unknown' },
  );
}

function testEntered(context: StepContext<SetState>): Promise<void> {
  const { path, write: written, properties } = context.state;
  return testAtIssuer(context, { path, version: written.version, keys: properties.map(({ name }) => name) });
}
