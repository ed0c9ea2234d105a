import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { SecretValue } from '../../../src/core/secret-value.ts';
import { type CallPoint, CrashInjector, type InjectedFault } from '../../support/crash-injector.ts';
import { gitHostFault } from '../../support/fake-git-host.ts';
import { fault } from '../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../support/git-harness.ts';
import { until } from '../../support/until.ts';
import { lastCards } from './scenarios.ts';

/*
 * The pod that received a value dies. Another pod resumes from the journal, which doesn't contain the value.
 */

const brought = 'CANARY-brought-1c9e';
const path = 'media/jellyseerr';
const call = { signal: new AbortController().signal, requestId: 'test' };

interface ScenarioResult {
  readonly harness: GitHarness;
  readonly calls: readonly CallPoint[];
  readonly last: string;
}

/**
 * Gives the value to one pod, optionally injects a fault into one of its calls, and lets another pod resume.
 */
async function play(at?: CallPoint, injectedFault?: InjectedFault): Promise<ScenarioResult> {
  const injector = new CrashInjector(at, injectedFault, (name) =>
    name.startsWith('forge') ? gitHostFault('forge-unreachable') : fault('vault-no-answer'),
  );
  const leaseSeconds = at === undefined ? 30 : 0.3;
  const a = openGitHarness({ through: injector.through, leaseSeconds, page: true });
  const b = openGitHarness({ over: a, leaseSeconds: 0.3 });
  const card = await a.ask(`secret new ${path} api-key --category bootstrap --kind typed`);
  const found = await a.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
  if (found === undefined) throw new Error('no link');
  const values = new Map(found.request.fields.map((name) => [name, new SecretValue(brought)]));
  const before = injector.calls.length;
  void a.take({ request: found.request, values }, call).catch(() => undefined);
  await until('it has ended', () => isOver(a));
  await b.operations.close();
  return { harness: a, calls: injector.calls.slice(before), last: words(a) };
}

function isOver(harness: GitHarness): boolean {
  const journals = [...harness.leases.stored.values()].filter(({ name }) => name.startsWith('op-'));
  return (
    journals.length > 0 &&
    journals.every(({ annotations }) =>
      (annotations['chatelaine.dev/record'] ?? '').includes('"phase":"closed"'),
    )
  );
}

function words(harness: GitHarness): string {
  const ended = lastCards(harness).filter(({ state }) => state !== 'working');
  return ended.map(({ title }) => plainText(title)).join('\n');
}

const lossy = ['forge commit', 'forge openProposal'];

function casesOf({ calls }: ScenarioResult) {
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  return calls.slice(begun).flatMap((at) => {
    if (/^leases (get|list)/.test(at.name)) return [];
    const blows: readonly InjectedFault[] = lossy.includes(at.name)
      ? ['die after', 'lose answer']
      : ['die after'];
    return blows.map((injectedFault) => ({ name: `${at.name} ${at.time}`, at, injectedFault }));
  });
}

describe('a value that was entered for a file in Git', async () => {
  const undisturbed = await play();
  const cases = casesOf(undisturbed);
  const waits = `New secret ${path}: waiting for approval`;

  test('is proposed if no fault occurs', () => {
    expect(undisturbed.last).toBe(waits);
    expect(cases.length).toBeGreaterThan(8);
  });

  test.concurrent.each(cases)(
    '$blow of $name: proposes the value once, encrypted',
    async ({ at, injectedFault }) => {
      const { harness, last } = await play(at, injectedFault);
      expect(last).toContain(waits);
      expect(harness.gitHost.did.filter((did) => did.startsWith('open'))).toEqual(['open #1']);
      const everywhere = JSON.stringify([
        harness.gitHost.texts,
        harness.messages,
        harness.log,
        [...harness.leases.stored.values()],
      ]);
      expect(everywhere).not.toContain(brought);
      expect(harness.vault.writes).toEqual([]);
    },
  );
});
