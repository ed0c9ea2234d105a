import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { RoleName } from '../../../src/core/names/names.ts';
import { type CallPoint, CrashInjector } from '../../support/crash-injector.ts';
import { admin, type Harness, mediaPerson, openHarness } from '../../support/harness.ts';
import { until } from '../../support/until.ts';
import { expire } from './scenarios.ts';

interface ScenarioResult {
  readonly harness: Harness;
  readonly calls: readonly CallPoint[];
  readonly wasStruck: boolean;
}

/** Acts as the users would, as soon as a message gives them instructions. */
function actAsPeople({ vault: { access }, messages, replies }: Harness): void {
  const [one] = access.all();
  const isTold = (words: string): boolean =>
    messages.some((cards) => plainText(cards.at(-1)?.title ?? '').includes(words));
  if (one?.state === 'asked' && isTold('requested')) access.approve(one);
  else if (one?.state === 'approved' && replies.size === 1) access.logIn(one);
  else if (one?.state === 'open' && isTold('has access')) access.logOut(one);
}

async function play(at?: CallPoint): Promise<ScenarioResult> {
  const injector = new CrashInjector(at, 'die after');
  const peopleInVault = { [admin.id]: RoleName.parse('robin'), [mediaPerson.id]: RoleName.parse('kim') };
  const a = openHarness({ through: injector.through, leaseSeconds: 30, peopleInVault });
  a.vault.access.allow('database/readonly', 'robin');
  void a.ask('secret lease database/readonly --reason invoices').catch(() => undefined);
  injector.onDeath = () => expire(a.leases);
  const b = openHarness({ over: a, leaseSeconds: 1.2 });
  const journal = (): string =>
    a.leases.stored.get([...a.leases.stored.keys()].find((name) => name.startsWith('op-')) ?? '')
      ?.annotations['chatelaine.dev/record'] ?? '';
  await until('the access has ended', () => {
    actAsPeople(a);
    return journal().includes('"phase":"closed"');
  });
  await b.operations.close();
  return { harness: a, calls: injector.calls, wasStruck: injector.wasStruck };
}

describe('a bot pod that crashes during an access request', async () => {
  const { calls } = await play();
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  const looks = new Set<string>();
  // Of the many Vault polls, keep only the first of each kind.
  const points = calls.slice(begun).filter(({ name }) => {
    const isFirst = !looks.has(name);
    looks.add(name);
    return !/^leases (get|list)/.test(name) && (isFirst || !name.startsWith('vault'));
  });

  test('makes several calls', () => {
    expect(points.map(({ name }) => name)).toContain('vault accessEnd');
  });

  test.concurrent.each(points)('after $name $time: completes the request in one message', async (at) => {
    const { harness, wasStruck } = await play(at);
    expect(wasStruck).toBe(true);
    const last = harness.messages.flatMap((cards) => plainText(cards.at(-1)?.title ?? ''));
    // The bot can find a Slack message again even if its ID wasn't saved.
    expect(last.filter((title) => !title.includes('requested'))).toEqual([
      '@robin no longer has access to database/readonly',
    ]);
    expect(harness.replies.size).toBe(2);
  });
});
