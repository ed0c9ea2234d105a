import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { type Harness, openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { expire } from './scenarios.ts';

interface ScenarioResult {
  readonly harness: Harness;
  readonly calls: readonly CallPoint[];
  readonly wasStruck: boolean;
}

async function play(at?: CallPoint): Promise<ScenarioResult> {
  const injector = new CrashInjector(at, 'die after');
  const a = openHarness({ through: injector.through, leaseSeconds: 30 });
  const ready = { status: 'True', reason: 'Registered', message: '' } as const;
  a.certificates.known.push({
    kind: 'ClusterIssuer',
    group: 'cert-manager.io',
    name: 'letsencrypt',
    type: 'acme',
    ready,
  });
  void a.ask('secret rotate media/web').catch(() => undefined);
  injector.onDeath = () => expire(a.leases);
  const b = openHarness({ over: a, leaseSeconds: 1.2 });
  const journal = (): string =>
    a.leases.stored.get([...a.leases.stored.keys()].find((name) => name.startsWith('op-')) ?? '')
      ?.annotations['chatelaine.dev/record'] ?? '';
  await until('the renewal has ended', () => journal().includes('"phase":"closed"'));
  await b.operations.close();
  return { harness: a, calls: injector.calls, wasStruck: injector.wasStruck };
}

describe('a bot pod that crashes during a renewal', async () => {
  const { calls } = await play();
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  const points = calls.slice(begun).filter(({ name }) => !/^leases (get|list)/.test(name));

  test('makes several calls', () => {
    expect(points.length).toBeGreaterThan(6);
    expect(points.map(({ name }) => name)).toContain('certificates renew');
  });

  test.concurrent.each(points)(
    'after $name $time: renews the certificate once, and reports it in one message',
    async (at) => {
      const { harness, wasStruck } = await play(at);
      expect(wasStruck).toBe(true);
      const last = harness.messages
        .flatMap((cards) => cards.at(-1) ?? [])
        .filter(({ state }) => state !== 'working');
      expect(last.map(({ title }) => plainText(title))).toEqual(['Renewed certificate media/web']);
      // A retry is idempotent, because the ticket names the revision to replace.
      expect(new Set(harness.certificates.tickets.map((ticket) => JSON.stringify(ticket))).size).toBe(1);
      expect([...harness.leases.stored.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
    },
  );
});
