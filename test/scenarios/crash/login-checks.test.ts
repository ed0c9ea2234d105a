import { describe, expect, test } from 'vitest';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { openWithLogins } from '../../support/fake-logins.ts';
import { newestValue } from '../../support/fake-worker.ts';
import { openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { expire } from './scenarios.ts';

const rotate = 'secret rotate media/jellyfin';
const leaked = 'secret leaked media/jellyfin --confirm';

const scenarios = [
  { command: rotate, server: 'replaces', state: 'success', answers: 'accepted accepted refused' },
  { command: rotate, server: 'ignores', state: 'warning', answers: 'accepted refused accepted accepted' },
  { command: leaked, server: 'adds', state: 'warning', answers: 'accepted accepted accepted refused' },
] as const;

async function play({ command, server }: (typeof scenarios)[number], at?: CallPoint) {
  const injector = new CrashInjector(at, 'die after');
  const { harness, worker, logins } = openWithLogins(server, { through: injector.through, leaseSeconds: 30 });
  const lastCard = () => harness.messages.at(-1)?.at(-1);
  void harness.ask(command).catch(() => undefined);
  injector.onDeath = () => expire(harness.leases);
  const other = openHarness({ worker, over: harness, leaseSeconds: 1.2 });
  await until('the operation has ended', () => (lastCard()?.state ?? 'working') !== 'working');
  await other.operations.close();
  return { harness, logins, injector, card: lastCard() };
}

describe.for(scenarios)(
  'a bot pod that crashes during $command, if the server $server the value',
  async (scenario) => {
    const changes = /^(logins|worker) |^vault annotate|^cluster (forceSync|restart)/;
    const points = (await play(scenario)).injector.calls.filter(({ name }) => changes.test(name));

    test.concurrent.each(points)(
      'after $name $time: repeats no login, and has the same result',
      async (at) => {
        const { harness, logins, injector, card } = await play(scenario, at);
        expect(injector.wasStruck).toBe(true);
        expect(logins.answers.join(' ')).toBe(scenario.answers);
        expect(card?.state).toBe(scenario.state);
        expect(logins.valid).toContain(newestValue(harness, 'media/jellyfin'));
        expect(harness.vault.store.read('media/jellyfin', 7)?.deleted).not.toBe(true);
      },
    );
  },
);
