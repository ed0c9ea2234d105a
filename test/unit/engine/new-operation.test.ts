/** Adds an operation as src/engine/README.md describes it. Nothing in src/ knows this one. */

import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { stepsOfDelivery } from '../../../src/changes/delivery/plan-steps.ts';
import { versionDelivery } from '../../../src/changes/operations/version/deliveries.ts';
import { planVersion } from '../../../src/changes/operations/version/plan.ts';
import { writeStep } from '../../../src/changes/operations/version/plan-steps.ts';
import { afterVersion, versionSteps, writeVersion } from '../../../src/changes/operations/version/steps.ts';
import {
  changeOfVersion,
  touchedByVersion,
  versionFacts,
  versionFields,
} from '../../../src/changes/write/state.ts';
import { vaultLock } from '../../../src/changes/write/vault-lock.ts';
import { KeyName, namespaceOf, VaultPath } from '../../../src/core/names/names.ts';
import { SecretValue } from '../../../src/core/secret-value.ts';
import { defineOperation } from '../../../src/engine/operation.ts';
import { start } from '../../../src/engine/start.ts';
import { secretTarget } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { KeyChoice } from '../../../src/keys/selection/nested.ts';
import { FakeWorker, rejectNewValues } from '../../support/fake-worker.ts';
import { type Harness, openHarness } from '../../support/harness.ts';
import { changesIn, runLine } from '../interfaces/dispatcher/plan/run-line.ts';

const key = KeyName.parse('api-key');

const State = z.strictObject({ ...versionFields, properties: z.array(KeyChoice) });

const operation = defineOperation({
  kind: 'write-uuid',
  state: State,
  card: ({ target }, { phase }) => ({
    state: phase === 'working' ? 'working' : 'info',
    title: `UUID in ${target}`,
  }),
  check: ({ state: { target, path }, permissions, actor }) =>
    permissions.require(actor, 'rotate', { namespace: namespaceOf(target), path }),
  change: (state) => changeOfVersion('rotate', state),
  touches: touchedByVersion,
  deliveries: (state) => [versionDelivery(state, 'generated')],
  planSteps: (state, context) => [writeStep(state, context), ...stepsOfDelivery(state, context)],
  facts: versionFacts,
  ...afterVersion,
  steps: versionSteps({
    name: 'write',
    action: 'rotate',
    run: (context) => writeVersion(context, new Map([[key, new SecretValue(randomUUID())]])),
  }),
});

const command = defineCommand({
  name: 'secret uuid',
  notDone: (target) => `${target} was not changed`,
  summary: 'Replace api-key with a UUID',
  examples: ['secret uuid media/jellyfin'],
  permission: 'rotate',
  writes: true,
  args: z.object({ target: secretTarget() }),
  positional: ['target'],
  async handler(context, { target }) {
    const secret = context.secrets.find(target, 'rotate', [key]);
    const path = VaultPath.parse(secret.paths[0]);
    const plan = await planVersion(context, { secret, path, keys: [key], mode: 'needed', action: 'rotate' });
    const state = { ...plan.state, properties: [{ name: key }] };
    const lock = vaultLock(context.vault, path, `rotating ${target}`);
    return { operationCard: await start(context, operation, state, [lock]) };
  },
});

function open(): Harness {
  const harness = openHarness({ worker: new FakeWorker(), custom: { command, operation } });
  onTestFinished(() => harness.operations.close());
  return harness;
}

test('a new operation has a dry run', async () => {
  const harness = open();
  const before = changesIn(harness);
  const { result } = await runLine(harness, 'secret uuid media/jellyfin --dry-run');
  expect(result.plan?.steps.map(({ action }) => action)).toEqual(
    expect.arrayContaining(['write', 'sync', 'restart']),
  );
  expect(changesIn(harness)).toEqual(before);
});

test('a new operation is rolled back if it breaks an app', async () => {
  const harness = open();
  rejectNewValues(harness);
  const { result } = await runLine(harness, 'secret uuid media/jellyfin');
  expect(result).toMatchObject({
    operation: 'write-uuid',
    paths: [{ version: 8 }],
    rollbacks: [{ state: 'recovered', failedVersion: 8, restoredVersion: 7 }],
  });
});
