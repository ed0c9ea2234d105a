import { type Card, plainText } from '../../../src/core/cards/card.ts';
import { type CallPoint, CrashInjector, type InjectedFault } from '../../support/crash-injector.ts';
import { externalSecret } from '../../support/fake-cluster.ts';
import { gitHostFault } from '../../support/fake-git-host.ts';
import type { FakeLeases } from '../../support/fake-leases.ts';
import { fault } from '../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../support/git-harness.ts';
import { until } from '../../support/until.ts';

/** A scenario: what users do with a proposal, and when. */
export interface Scenario {
  readonly ask: string;
  readonly path: string;
  /** Either right after the pull request is opened, or while it waits and no pod is polling. */
  readonly when: 'at once' | 'while it waits';
  /** The users' actions, and how the cluster responds. */
  readonly end: (harness: GitHarness) => void;
  /** How users react to a message. */
  readonly onMessage?: (harness: GitHarness) => void;
  /** Sets up the initial state. */
  readonly before?: (harness: GitHarness) => void;
}

export interface ScenarioResult {
  readonly harness: GitHarness;
  readonly calls: readonly CallPoint[];
  readonly wasStruck: boolean;
  /** The final messages, without durations. */
  readonly ended: readonly string[];
}

/** The second pod polls three times within this period. It is long enough for a busy machine. */
const leaseSeconds = 1.2;

export const approved = (harness: GitHarness): void => {
  harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
};
export const added = (harness: GitHarness): void => {
  harness.gitHost.merge(1);
  harness.cluster.add(
    externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#another-key']),
  );
};
export const plex = (harness: GitHarness): void => {
  harness.vault.put('media/plex', { claim: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
};
export const pruned = (harness: GitHarness): void => {
  harness.gitHost.merge(1);
  harness.cluster.external.delete('media/plex');
};
export const closed = (harness: GitHarness): void => void harness.gitHost.closeProposal(1);

/**
 * Runs a scenario to its end. The leader receives the request, and one of its calls may get a fault. If the
 * leader dies, another pod takes over and resumes its work.
 */
export async function play(
  scenario: Scenario,
  at?: CallPoint,
  injectedFault?: InjectedFault,
): Promise<ScenarioResult> {
  const injector = new CrashInjector(at, injectedFault, lostAnswer);
  const a = openGitHarness({ through: injector.through, leaseSeconds: 30 });
  injector.onDeath = () => expire(a.leases);
  scenario.before?.(a);
  const b = openGitHarness({
    over: a,
    leaseSeconds,
    role: () => (injector.isDead ? 'leader' : 'follower'),
  });
  let isDone = false;
  const people = (): void => {
    if (isDone) return;
    isDone = true;
    scenario.end(a);
  };
  injector.onDone = ({ name }) => {
    if (scenario.when === 'at once' && name === 'forge openProposal') people();
  };
  void a.ask(scenario.ask).catch(() => undefined);
  await until('it waits', () => isWaiting(a) || isOver(a));
  people();
  const ended = (): boolean => {
    scenario.onMessage?.(a);
    return isOver(a);
  };
  const following = a.follow(ended).catch((error: unknown) => {
    if (!injector.isDead) throw error;
  });
  await b.follow(ended);
  if (!injector.isDead) await following;
  await b.operations.close();
  return { harness: a, calls: injector.calls, wasStruck: injector.wasStruck, ended: lastWords(a) };
}

/** Simulate the expiry of every Lease that the dead pod held. */
export function expire(leases: FakeLeases): void {
  for (const lease of leases.stored.values()) {
    if (lease.name.startsWith('op-')) leases.stored.set(lease.name, { ...lease, owner: '' });
  }
}

function lostAnswer(name: string): unknown {
  const [port] = name.split(' ');
  if (port === 'forge') return gitHostFault('forge-unreachable');
  return port === 'vault' ? fault('vault-no-answer') : fault('kubernetes-unreachable');
}

const leasesOf = (harness: GitHarness, start: string) =>
  [...harness.leases.stored.values()].filter(({ name }) => name.startsWith(start));

function isWaiting(harness: GitHarness): boolean {
  return leasesOf(harness, 'proposal-').length > 0 && areClosed(harness);
}

/** Work has started, and none is still waiting or in progress. */
function isOver(harness: GitHarness): boolean {
  return (
    leasesOf(harness, 'op-').length > 0 &&
    leasesOf(harness, 'proposal-').length === 0 &&
    areClosed(harness) &&
    hasEnded(harness)
  );
}

function areClosed(harness: GitHarness): boolean {
  return leasesOf(harness, 'op-').every(({ annotations }) =>
    (annotations['chatelaine.dev/record'] ?? '').includes('"phase":"closed"'),
  );
}

/** Either the follow-up operation has a journal, or the proposal couldn't be created. */
function hasEnded(harness: GitHarness): boolean {
  const follows = leasesOf(harness, 'op-').some(
    ({ name }) => name.endsWith('a') && name.length > 'op-'.length + 8,
  );
  return (
    follows ||
    lastCards(harness).some(({ title }) =>
      /was not (?:added|removed)|couldn’t open a pull request/.test(plainText(title)),
    )
  );
}

export function lastCards(harness: GitHarness): readonly Card[] {
  return harness.messages.flatMap((cards) => cards.at(-1) ?? []);
}

/** The final text of every message, except those that a dead pod left in progress. */
function lastWords(harness: GitHarness): readonly string[] {
  return lastCards(harness)
    .filter(({ state }) => state !== 'working')
    .map(({ state, title, steps = [] }) =>
      [state, plainText(title), ...steps.map((step) => `${step.state} ${plainText(step.text)}`)]
        .join('\n')
        .replace(/until \S+Z/, 'until THEN'),
    );
}
