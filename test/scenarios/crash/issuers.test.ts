import { describe, expect, test } from 'vitest';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { openWithApp } from '../../support/fake-app-issuer.ts';
import { openWithIssuers } from '../../support/fake-issuers.ts';
import { type FakeWorker, newestValue, rejectNewValues } from '../../support/fake-worker.ts';
import { type Harness, openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { expire } from './scenarios.ts';

interface Scenario {
  readonly name: string;
  readonly before?: string;
  readonly command: string;
  readonly breaks?: readonly [path: string, key: string];
  readonly jobs: string;
  readonly keys: object;
}

const rotate = 'secret rotate media/backups';
const [switched, back] = [
  { k7: 'disabled', k8: 'active' },
  { k7: 'active', k8: 'disabled' },
];

const scenarios: readonly Scenario[] = [
  { name: 'the rotation of a key', command: rotate, jobs: 'issue disable', keys: switched },
  {
    name: 'the rotation of a password',
    command: 'secret rotate media/wiki',
    jobs: 'check apply',
    keys: { k7: 'active' },
  },
  {
    name: 'a leak',
    command: 'secret leaked media/backups --revoke-first --confirm',
    jobs: 'issue delete',
    keys: { k8: 'active' },
  },
  {
    name: 'a revocation',
    before: `${rotate} --no-restart`,
    command: 'secret revoke media/backups',
    jobs: 'issue disable',
    keys: switched,
  },
  {
    name: 'an undo',
    before: rotate,
    command: 'secret undo media/backups --confirm',
    jobs: 'issue disable enable disable disable',
    keys: back,
  },
  {
    name: 'a rollback',
    command: rotate,
    breaks: ['media/backups', 's3-key'],
    jobs: 'issue disable disable',
    keys: back,
  },
];

async function play<Opened extends { readonly harness: Harness; readonly worker: FakeWorker }>(
  open: (options: Parameters<typeof openHarness>[0]) => Opened,
  { before, command, breaks }: Pick<Scenario, 'before' | 'command' | 'breaks'>,
  at?: CallPoint,
) {
  const injector = new CrashInjector(at, 'die after');
  const opened = open({ through: injector.through, leaseSeconds: 30 });
  const { harness, worker } = opened;
  if (before !== undefined) await harness.ask(before);
  if (breaks !== undefined) rejectNewValues(harness, ...breaks);
  const [earlierCalls, earlierLeases] = [injector.calls.length, new Set(harness.leases.stored.keys())];
  void harness.ask(command).catch(() => undefined);
  injector.onDeath = () => expire(harness.leases);
  const other = openHarness({ worker, over: harness, leaseSeconds: 1.2 });
  await until('the operation has ended', () =>
    [...harness.leases.stored].some(
      ([name, { annotations }]) =>
        !earlierLeases.has(name) && annotations['chatelaine.dev/record']?.includes('"phase":"closed"'),
    ),
  );
  await other.operations.close();
  const last = harness.messages
    .flatMap((cards) => cards.at(-1) ?? [])
    .findLast(({ state }) => state !== 'working');
  const stored = [...harness.vault.secrets.values()].flatMap(({ custom }) => Object.values(custom));
  const openWork = stored.filter((text) => /^(valid|unknown|unapplied)$/.test(text));
  return {
    ...opened,
    last,
    openWork,
    calls: injector.calls.slice(earlierCalls),
    wasStruck: injector.wasStruck,
  };
}

// A crash after a read leaves the same state as one after the change before it.
const changes =
  /^(issuers|worker) |^vault (annotate|patch|deleteVersions)|^cluster (forceSync|restart)|^leases replace op/;

describe.for(scenarios)('a bot pod that crashes during $name', async (scenario) => {
  const points = (await play(openWithIssuers, scenario)).calls.filter(({ name }) => changes.test(name));

  test.concurrent.each(points)(
    'after $name $time: runs each Job once, and leaves no open work',
    async (at) => {
      const { harness, issuers, wasStruck, last, openWork } = await play(openWithIssuers, scenario, at);
      // Two saves can share a request, so the last one may not occur.
      expect(wasStruck || at.name === 'leases replace op').toBe(true);
      expect([issuers.actions.join(' '), issuers.keys]).toEqual([scenario.jobs, scenario.keys]);
      expect(issuers.password).toBe(newestValue(harness, 'media/wiki', 'db-password'));
      // The bot can't tell who wrote a version whose response it never got.
      expect(last?.state).toBe(scenario.breaks || at.name === 'vault patch' ? 'warning' : 'success');
      expect(openWork).toEqual([]);
    },
  );
});

describe('a bot pod that crashes while the worker replaces an app’s password', async () => {
  const scenario = { command: 'secret rotate media/jellyfin api-key' };
  const points = (await play(openWithApp, scenario)).calls.filter(({ name }) => changes.test(name));

  test.concurrent.each(points)('after $name $time: runs one Job, and ends green', async (at) => {
    const { app, isInStep, wasStruck, last, openWork } = await play(openWithApp, scenario, at);
    expect(wasStruck || at.name === 'leases replace op').toBe(true);
    expect([app.jobs.size, isInStep(), last?.state, openWork]).toEqual([1, true, 'success', []]);
  });
});
