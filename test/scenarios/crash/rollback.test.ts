import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { openWithIssuers } from '../../support/fake-issuers.ts';
import { FakeWorker, newestValue, rejectNewValues } from '../../support/fake-worker.ts';
import { canary, type Harness, openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { expire } from './scenarios.ts';

const path = 'media/jellyfin';

const scenarios = [
  {
    name: 'an automatic rollback',
    command: `secret rotate ${path} api-key`,
    begins: 'cluster restart',
    title: `Undid the rotation of api-key in ${path}, because the new value broke Deployment ${path}`,
    restarts: 2,
  },
  {
    name: 'the rollback of a batch',
    command: 'secret rotate media/jelly* --confirm',
    begins: 'cluster restart',
    title: `Undid the rotation of api-key in ${path}, because the new value broke Deployment ${path}`,
    restarts: 2,
  },
  {
    name: 'an undo',
    command: `secret undo ${path} --version 7 --confirm`,
    begins: 'leases create op',
    title: `Undid the changes to ${path} since v7`,
    restarts: 1,
  },
];

async function untilEnded(a: Harness, b: Harness): Promise<void> {
  const isClosed = ([name, lease]: [string, { annotations: Record<string, string> }]): boolean =>
    name.startsWith('op-') &&
    lease.annotations['chatelaine.dev/record']?.includes('"phase":"closed"') === true;
  await until('the operation has ended', () => [...a.leases.stored].some(isClosed));
  await b.operations.close();
}

async function play({ command, restarts }: (typeof scenarios)[number], at?: CallPoint) {
  const injector = new CrashInjector(at, 'die after');
  const worker = new FakeWorker();
  const a = openHarness({ worker, through: injector.through, leaseSeconds: 30 });
  rejectNewValues(a);
  if (restarts === 1) a.vault.overwrite(path, { 'api-key': 'rejected' });
  void a.ask(command).catch(() => undefined);
  injector.onDeath = () => expire(a.leases);
  const b = openHarness({ worker, over: a, leaseSeconds: 1.2 });
  await untilEnded(a, b);
  return { harness: a, worker, calls: injector.calls, wasStruck: injector.wasStruck };
}

describe.for(scenarios)('a bot pod that crashes during $name', async (scenario) => {
  const { calls } = await play(scenario);
  const begun = calls.findIndex(({ name }) => name === scenario.begins);
  // How often a card is redrawn depends on timing.
  const points = calls.slice(begun).filter(({ name }) => !/^leases (get|list)|^surface update/.test(name));

  test('makes several calls', () => {
    expect(points.map(({ name }) => name)).toEqual(
      expect.arrayContaining([
        'worker startRestore',
        'worker awaitRestore',
        'cluster forceSync',
        'vault annotate',
      ]),
    );
  });

  test.concurrent.each(points)('after $name $time: restores once, and delivers that', async (at) => {
    const { harness, worker, wasStruck } = await play(scenario, at);
    // Two saves can share a request, so the last one may not occur.
    expect(wasStruck || at.name === 'leases replace op').toBe(true);
    const last = harness.messages
      .flatMap((cards) => cards.at(-1) ?? [])
      .filter(({ state }) => state !== 'working');
    expect(last.map(({ title }) => plainText(title))).toEqual([scenario.title]);
    expect([worker.jobs.size, harness.vault.secrets.get(path)?.versions.length]).toEqual([1, 9]);
    expect(newestValue(harness, path)).toBe(canary);
    expect(harness.cluster.restarted).toHaveLength(scenario.restarts);
  });
});

test('a pod that takes over a planned rollback doesn’t restore a value that has leaked since', async () => {
  const backups = 'media/backups';
  async function crash(at?: CallPoint) {
    const injector = new CrashInjector(at, 'die after');
    const { harness: a, worker } = openWithIssuers({ through: injector.through, leaseSeconds: 30 });
    rejectNewValues(a, backups, 's3-key');
    void a.ask(`secret rotate ${backups} s3-key`).catch(() => undefined);
    injector.onDeath = () => {
      a.vault.secrets.get(backups)!.custom['chatelaine-leaked'] = 'v7';
      expire(a.leases);
    };
    await untilEnded(a, openHarness({ worker, over: a, leaseSeconds: 1.2 }));
    return { calls: injector.calls, isRestored: newestValue(a, backups, 's3-key') === canary };
  }
  const { calls, isRestored } = await crash();
  expect(isRestored).toBe(true);
  // With an issuer, the plan is saved before the intent to write.
  const planned = calls.slice(calls.findLastIndex(({ name }) => name === 'vault versionKeys'));
  expect((await crash(planned.find(({ name }) => name === 'leases replace op'))).isRestored).toBe(false);
});
