import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { featureParts } from '../../../../src/app/features.ts';
import { type CommandReply, plainText } from '../../../../src/core/cards/card.ts';
import { errorCard, internalError } from '../../../../src/core/cards/error-card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { type Command, defineCommand } from '../../../../src/interfaces/dispatcher/command.ts';
import { createDispatcher, requestIdOf } from '../../../../src/interfaces/dispatcher/dispatcher.ts';
import type { DispatchRequest } from '../../../../src/interfaces/dispatcher/dispatcher-interface.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { Confirmations } from '../../../../src/workflows/health/confirmations.ts';
import { FakeCertificates } from '../../../support/fake-certificates.ts';
import { clusterPorts, externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';
import { onlyView } from '../../../support/fleet-of-one.ts';
import {
  admin,
  canary,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  stranger,
} from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';

/** A command with the test's own handler. */
function commandThat(handler: (signal: AbortSignal) => Promise<CommandReply>): Command {
  return defineCommand({
    name: 'test run',
    notDone: () => 'The test was not run',
    summary: 'Run a test',
    examples: ['test run'],
    permission: 'read',
    writes: false,
    args: z.object({ count: z.int().optional().meta({ description: 'how many' }) }),
    positional: [],
    handler: ({ call }) => handler(call.signal),
  });
}

function dispatcherOf(command: Command, deadline?: number) {
  return createDispatcher({
    ...featureParts,
    commands: [command],
    records: recordsIn(new FakeLeases()),
    ...onlyView({
      ...clusterPorts(new FakeCluster()),
      deployer: new FakeFlux(),
      certificates: new FakeCertificates(),
      vault: new FakeVault(Date.now),
      permissions: permissionsFrom([grant(0, admin.id, ['read'], ['*'])], {
        secretSync: new FakeCluster(),
        deployer: new FakeFlux(),
      }),
    }),
    operations: {
      receive: async () => undefined,
      start: async () => undefined,
      journalState: async () => 'missing',
      claim: async () => true,
    },
    freezes: new Freezes({ records: recordsIn(new FakeLeases()), clock: systemClock }),
    inspectors: [],
    peopleInVault: {},
    recovery: {
      confirmations: new Confirmations(recordsIn(new FakeLeases()), systemClock),
      shareHolders: [],
      maxAgeMs: 1,
    },
    settings: {
      rotationsPerDay: 5,
      pauseSeconds: 0,
      syncSeconds: 1,
      rolloutSeconds: 1,
      settleSeconds: 0,
      watchSeconds: 0,
    },
    clock: systemClock,
    log: silentLog,
    ...(deadline === undefined ? {} : { deadline }),
  });
}

function requestFor(command: Command, more: Partial<DispatchRequest> = {}): DispatchRequest {
  return {
    command,
    rawArgs: {},
    actor: admin,
    replyTo: {},
    deliveryId: 'd1',
    signal: new AbortController().signal,
    ...more,
  };
}

describe('the dispatcher', () => {
  test('runs a request once, however often it is delivered', async () => {
    let runs = 0;
    const command = commandThat(async () => {
      runs += 1;
      return { card: { state: 'info', title: 'done' } };
    });
    const dispatcher = dispatcherOf(command);
    const answers = await Promise.all([1, 2, 3].map(() => dispatcher.run(requestFor(command))));
    expect(runs).toBe(1);
    expect(answers.filter(({ card }) => card !== undefined)).toHaveLength(1);
    await dispatcher.run(requestFor(command, { deliveryId: 'd2' }));
    expect(runs).toBe(2);
  });

  test('shows the request ID in the reply, and derives the same ID for a delivery in every pod', async () => {
    const command = commandThat(async () => ({ card: { state: 'info', title: 'done' } }));
    const answers = await Promise.all([1, 2].map(() => dispatcherOf(command).run(requestFor(command))));
    expect(answers.map(({ card }) => card?.requestId)).toEqual([requestIdOf('d1'), requestIdOf('d1')]);
    expect(requestIdOf('d1')).toMatch(/^[0-9a-f]{8}$/);
    expect(requestIdOf('d2')).not.toBe(requestIdOf('d1'));
  });

  test('checks the permission before parsing the arguments', async () => {
    let ran = false;
    const command = commandThat(async () => {
      ran = true;
      return {};
    });
    const rawArgs = { count: 'many' };
    const { card } = await dispatcherOf(command).run(requestFor(command, { actor: stranger, rawArgs }));
    expect(card?.title).toBe('You don’t have permission to view secrets');
    expect(plainText(card?.lines?.[1] ?? '')).toContain(admin.id);
    expect(ran).toBe(false);
  });

  test('rejects invalid arguments, whichever surface collected them', async () => {
    const command = commandThat(async () => ({}));
    const { card } = await dispatcherOf(command).run(requestFor(command, { rawArgs: { count: 'many' } }));
    expect(card).toMatchObject({ state: 'failure', title: 'The test was not run' });
    expect(plainText(card?.lines?.[0] ?? '')).toContain('count must be a whole number');
  });

  test('turns an error into a reply with what failed, why, the current state and the next step', async () => {
    const told = new ChatelaineError({
      code: 'vault-sealed',
      activity: 'writing kv/media/jellyfin',
      problem: 'Vault is sealed',
      state: 'Nothing was changed.',
      next: 'Unseal it: /vault status says which.',
    });
    const command = commandThat(() => Promise.reject(told));
    const { card } = await dispatcherOf(command).run(requestFor(command));
    expect(card).toMatchObject({
      state: 'failure',
      title: 'The test was not run',
      requestId: requestIdOf('d1'),
    });
    expect(card?.lines?.map(plainText)).toEqual([
      'Vault is sealed. Nothing was changed.',
      'Unseal it: /vault status says which.',
    ]);
  });

  test.each<[string, () => never]>([
    [
      'an error',
      () => {
        throw Object.assign(new Error(canary), { config: { headers: { token: canary } } });
      },
    ],
    [
      'an error with a telling name',
      () => {
        throw Object.assign(new Error('x'), { name: canary.repeat(20), code: canary });
      },
    ],
    [
      'a string',
      () => {
        throw canary as unknown as Error;
      },
    ],
    [
      'nothing',
      () => {
        throw undefined as unknown as Error;
      },
    ],
  ])('replaces %s from outside our code with a generic message', async (_what, fail) => {
    const command = commandThat(async () => fail());
    const { card } = await dispatcherOf(command).run(requestFor(command));
    expect(card).toEqual(
      errorCard(internalError('running /test run'), requestIdOf('d1'), 'The test was not run'),
    );
    expect(JSON.stringify(card)).not.toContain('CANARY');
  });

  test('aborts a command that takes too long, and says so', async () => {
    const command = commandThat(
      (signal) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason as Error));
        }),
    );
    const { card } = await dispatcherOf(command, 20).run(requestFor(command));
    expect(plainText(card?.lines?.[0] ?? '')).toContain('The request took longer than 0 s.');
  });

  test('aborts commands when the process stops', async () => {
    const stop = new AbortController();
    const command = commandThat(
      (signal) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason as Error));
          stop.abort(fault('stopping', 'this replica is stopping'));
        }),
    );
    const { card } = await dispatcherOf(command).run(requestFor(command, { signal: stop.signal }));
    expect(plainText(card?.lines?.[0] ?? '')).toContain('This replica is stopping.');
  });
});

describe('the audit record', () => {
  test('contains only the user, the command, the outcome and the duration', async () => {
    const harness = openHarness();
    await harness.ask('secret status media/sonarr');
    await harness.ask('secret rotate media/jellyfin', stranger);
    harness.vault.fails.set('replicas', new Error(canary));
    const lines = harness.log.filter(({ command }) => command !== undefined);
    expect(
      lines.map(({ level, message, command, actor, outcome, code }) => ({
        level,
        message,
        command,
        actor,
        outcome,
        code,
      })),
    ).toEqual([
      {
        level: 'info',
        message: 'command started',
        command: 'secret status',
        actor: admin.id,
        outcome: undefined,
        code: undefined,
      },
      {
        level: 'info',
        message: 'command ended',
        command: 'secret status',
        actor: admin.id,
        outcome: 'success',
        code: undefined,
      },
      {
        level: 'info',
        message: 'command started',
        command: 'secret rotate',
        actor: stranger.id,
        outcome: undefined,
        code: undefined,
      },
      {
        level: 'info',
        message: 'command failed',
        command: 'secret rotate',
        actor: stranger.id,
        outcome: 'failure',
        code: 'not-permitted',
      },
    ]);
    for (const line of lines) {
      expect(line.requestId).toMatch(/^[0-9a-f]{8}$/);
      if (line.message !== 'command started') expect(line.ms).toBeGreaterThanOrEqual(0);
    }
  });

  test('logs an unexpected error at level error, with only its class', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', Object.assign(new TypeError(canary), { code: 'ECONNRESET' }));
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(card.title).toBe('Can’t tell whether `/secret rotate` succeeded for media/jellyfin');
    expect(plainText(card.lines?.[0] ?? '')).toContain('Chatelaine hit an internal error.');
    expect(harness.log.at(-1)).toMatchObject({
      level: 'error',
      code: 'internal',
      reason: 'TypeError ECONNRESET',
    });
    expect(JSON.stringify(harness.log)).not.toContain('CANARY');
  });
});

test('a request starts nothing if another pod took it over during planning', async () => {
  const taken = new AbortController();
  const harness = openHarness();
  const parsed = harness.read('secret rotate media/jellyfin api-key');
  if (parsed.kind !== 'ready') throw new Error('it was not understood');
  const { command, rawArgs } = parsed;
  const running = harness.dispatcher.run({
    command,
    rawArgs,
    actor: admin,
    replyTo: { surface: 'test' },
    deliveryId: 'taken-over',
    signal: taken.signal,
  });
  taken.abort(fault('lease-lost'));
  const { card } = await running;
  expect(card?.state).toBe('failure');
  expect(harness.vault.writes).toEqual([]);
  expect(harness.messages).toEqual([]);
});

describe('the buttons of a refusal', () => {
  const buttonsOf = async (harness: Harness, line: string, actor = admin): Promise<readonly string[]> =>
    ((await harness.ask(line, actor)).actions ?? []).map(({ label, command }) => `${label}: ${command.line}`);

  test('offer the suggested commands to users who can run them', async () => {
    const harness = openHarness();
    const line = 'secret rotate home/paperless smtp-password';
    expect(await buttonsOf(harness, line)).toEqual([
      'Enter a value: secret set home/paperless smtp-password',
    ]);
    harness.vault.put('media/plex', { claim: 'x' }, { 'chatelaine-locations': 'claim=external' });
    harness.cluster.add(externalSecret('media/plex', ['media/plex#claim']));
    expect(await buttonsOf(harness, 'secret rotate media/plex claim', mediaPerson)).toEqual([]);
  });

  test('offer the keys if none was given, and keep the other arguments', async () => {
    const harness = openHarness();
    const [first] = await buttonsOf(harness, 'secret rotate home/paperless --length 40 --reason leak');
    expect(first).toBe('db-password: secret rotate home/paperless db-password --length 40 --reason leak');
    expect(await buttonsOf(harness, 'secret rotate home/paperless db-pasword')).toEqual([
      'Preview with db-password: secret rotate home/paperless db-password --dry-run',
    ]);
  });

  test('offer the same command again if the error is transient', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', fault('vault-sealed'));
    expect(await buttonsOf(harness, 'secret rotate media/jellyfin api-key')).toContain(
      'Try again: secret rotate media/jellyfin api-key',
    );
  });
});
