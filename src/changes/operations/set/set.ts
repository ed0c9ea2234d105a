/** The operation that delivers values that a person entered on the one-time page. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { StoredNote } from '../../../core/request-notes.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { secretsVisibleTo } from '../../../engine/permissions/visible-secrets.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import { type StartContext, start } from '../../../engine/start.ts';
import { type ValueHandler, writeOperationId } from '../../../keys/values/request.ts';
import type { DeliveringOperation } from '../../delivery/deliveries.ts';
import { timeToVerifyMs } from '../../delivery/inventory.ts';
import {
  type AnsweredRequest,
  outcomeOfCard,
  outcomeOfWrite,
  refusedOutcome,
} from '../../write/entry-outcome.ts';
import { failedWriteResult, type PendingValues } from '../../write/pending-values.ts';
import { describeSubject, touchedByVersion } from '../../write/state.ts';
import { vaultLock } from '../../write/vault-lock.ts';
import { versionDelivery } from '../version/deliveries.ts';
import { afterVersion, versionSteps, writeVersion } from '../version/steps.ts';
import { setCard } from './cards.ts';
import { noteProvenKeys } from './issued-values.ts';
import { checkSet, planSet, type SetContext } from './plan.ts';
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

export interface SetValuesOptions
  extends Omit<SetContext, 'actor' | 'call' | 'secrets'>,
    Pick<StartContext, 'operations' | 'storedView'> {
  readonly pendingValues: PendingValues;
  /** Returns the warnings that the dispatcher would add to a command. */
  readonly readNotes?: (call: Call) => Promise<readonly StoredNote[]>;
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
  /** Absent unless the flag was given, because older releases reject a request with this field. */
  replaceEncryptionKey: z.literal(true).optional(),
});

export type SetRequest = z.infer<typeof SetRequest>;

/**
 * Handles the values that a person entered for `secret set`. It checks the permission again, plans again from the
 * current version, and starts the operation that writes and delivers the values. It responds as soon as the write has
 * finished.
 */
export function handleSetValues(options: SetValuesOptions): ValueHandler {
  const { pendingValues, secretSync, workloads, permissions, vault } = options;
  return async ({ request, values, expiries }, call) => {
    const { actor, requestId, replyTo } = request;
    const id = writeOperationId(request);
    const { properties: keys, ...setOptions } = parseStored(SetRequest, request.state);
    const secrets = secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
    const expiryOf = (key: KeyName): string | undefined =>
      expiries?.has(key) ? expiries.get(key) : request.subject.expires || undefined;
    const state = await planSet(
      { ...options, actor, call, secrets },
      { ...setOptions, keys, values, expiryOf },
    );
    const notes = (await options.readNotes?.(call)) ?? [];
    const answered: AnsweredRequest = { subject: describeSubject(state), target: state.target, request };
    const writeOutcome = pendingValues.add(id, values).then((result) => outcomeOfWrite(result, answered));
    const lock = vaultLock(vault, state.path, `setting ${state.target}`);
    const starting = {
      ...options,
      actor,
      requestId,
      replyTo,
      operationId: id,
      confirmStart: async () => notes,
    };
    const operationOutcome = start(starting, setType, state, [lock])
      .then((card) => outcomeOfCard(card, answered), refusedOutcome)
      .finally(() => pendingValues.drop(id));
    return Promise.race([writeOutcome, operationOutcome]);
  };
}

async function write(context: StepContext<SetState>, pendingValues: PendingValues): Promise<void> {
  try {
    await writeVersion(context, pendingValues.get(context.id));
  } catch (error) {
    pendingValues.finish(context.id, failedWriteResult(context.state.write, error));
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
