import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { type Harness, openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { addUsersInTurn, path } from '../../support/users-in-turn.ts';
import { expire } from './scenarios.ts';

interface ScenarioResult {
  readonly harness: Harness;
  readonly calls: readonly CallPoint[];
  readonly wasStruck: boolean;
  /** The user whose password was changed, and the user that apps had at the time. */
  readonly rotated: ReadonlySet<string>;
}

async function play(at?: CallPoint): Promise<ScenarioResult> {
  const injector = new CrashInjector(at, 'die after');
  const a = openHarness({ through: injector.through, leaseSeconds: 30 });
  addUsersInTurn(a);
  const rotated = new Set<string>();
  const rotate = a.vault.rotateRole.bind(a.vault);
  a.vault.rotateRole = async (role) => {
    const { custom } = await a.vault.metadata(path);
    rotated.add(`${role.name} while ${custom['active']}`);
    await rotate(role);
  };
  void a.ask('secret rotate home/wallabag').catch(() => undefined);
  injector.onDeath = () => expire(a.leases);
  const b = openHarness({ over: a, leaseSeconds: 1.2 });
  const journal = (): string =>
    a.leases.stored.get([...a.leases.stored.keys()].find((name) => name.startsWith('op-')) ?? '')
      ?.annotations['chatelaine.dev/record'] ?? '';
  await until('the rotation has ended', () => journal().includes('"phase":"closed"'));
  await b.operations.close();
  return { harness: a, calls: injector.calls, wasStruck: injector.wasStruck, rotated };
}

describe('a bot pod that crashes while apps switch to another database user', async () => {
  const { calls } = await play();
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  const points = calls.slice(begun).filter(({ name }) => !/^leases (get|list)/.test(name));

  test('makes several calls', () => {
    expect(points.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['vault rotateRole', 'vault annotate', 'cluster forceSync', 'cluster restart']),
    );
  });

  test.concurrent.each(points)(
    'after $name $time: changes only the unused password, and delivers it to all apps',
    async (at) => {
      const { harness, wasStruck, rotated } = await play(at);
      expect(wasStruck).toBe(true);
      const last = harness.messages
        .flatMap((cards) => cards.at(-1) ?? [])
        .filter(({ state }) => state !== 'working');
      expect(last.map(({ title }) => plainText(title))).toEqual([
        'Rotated the database password for home/wallabag',
      ]);
      expect([...rotated]).toEqual(['wallabag-b while a']);
      const { custom } = await harness.vault.metadata(path);
      expect(custom).toMatchObject({
        active: 'b',
        'chatelaine-login': expect.stringMatching(/^b\|.*\|proven$/),
      });
      expect(harness.cluster.restarted).toEqual([path]);
    },
  );
});
