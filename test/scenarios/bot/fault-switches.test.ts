import { expect, test } from 'vitest';
import type { ClustersOptions } from '../../../playground/clusters/world.ts';
import { until } from '../slow/slow-world.ts';
import { pressAndSee } from './ask.ts';
import {
  type Alert,
  inWatchedPlayground,
  passSeconds,
  type WatchedPlayground,
} from './watched-playground.ts';

/* Every switch of the playground is in one of the three tables below. */

interface Outage {
  readonly id: string;
  readonly title: RegExp;
  readonly advice: RegExp;
  readonly withinSeconds: number;
  /** The first line of Home and of `list`. Default: the alert's title. */
  readonly heading?: RegExp;
  /** The views that may be green, because they are about something that works. */
  readonly unaffected?: readonly string[];
  readonly options?: ClustersOptions;
  /** Makes the fault show, or the repair. */
  readonly provoke?: (playground: WatchedPlayground) => Promise<unknown>;
  readonly prove?: (playground: WatchedPlayground, alert: () => Alert) => Promise<unknown>;
}

const everyPart: ClustersOptions = { clusters: 2, deployer: 'argocd' };

const remote = { title: /Cluster staging is unavailable/, advice: /\[Run checks\]/, options: everyPart };

const outages: readonly Outage[] = [
  { id: 'vault-down', title: /Vault can’t be reached/, advice: /Vault logs/, withinSeconds: 25 },
  { id: 'vault-audit', title: /Vault is failing requests/, advice: /audit device/, withinSeconds: 45 },
  {
    id: 'vault-denied',
    title: /policy denies it every secret/,
    advice: /policy \(chatelaine\).*bao policy write chatelaine/,
    withinSeconds: 150,
  },
  {
    id: 'kubernetes-down',
    title: /can’t use the Kubernetes API server/,
    advice: /kubectl get --raw \/readyz/,
    withinSeconds: 80,
    heading: /no current data from the cluster/,
  },
  {
    id: 'kubernetes-store',
    title: /3 ExternalSecrets can’t be synced/,
    advice: /the path of each ExternalSecret.*permission to read it/,
    withinSeconds: 80,
    heading: /need your attention|isn’t syncing/,
    unaffected: ['/vault status'],
    async provoke({ ask }) {
      // home/homarr reads the same path as media/jellyfin.
      for (const app of ['media/jellyfin', 'home/plex']) await ask(`/secret sync ${app}`);
    },
  },
  {
    id: 'kubernetes-controller',
    title: /controller isn’t running/,
    advice: /kubectl scale/,
    withinSeconds: 80,
    async prove(playground, alert) {
      await until('the alert offers a sync', () => alert().state === 'waiting', 60_000);
      await passSeconds(120);
      await pressAndSee(playground, alert().entry, 'Sync', { about: 'Asked by' });
      await until('the all-clear', () => alert().state === 'success', 60_000);
      expect(alert().text).toMatch(/The problem lasted [45] min/);
    },
  },
  { id: 'staging-refused', ...remote, withinSeconds: 80 },
  { id: 'staging-token', ...remote, withinSeconds: 80 },
  { id: 'staging-silent', ...remote, withinSeconds: 160 },
];

/** Slack's faults can't be reported in Slack. They must not lose or repeat an alert. */
const slackFaults = ['slack-slow', 'slack-down', 'slack-duplicate', 'slack-limited', 'slack-lose'];

const ofOneChange = 'nothing fails until a change needs it, and the result of that change says so';
const ofOneApp = 'it only shows in the app after a change, whose result says so';
const ofPullRequests = 'no value depends on it, and the message of each pull request says so';
const retried = 'the bot rides it out';

const needsNoAlert: Readonly<Record<string, string>> = {
  'new-app': 'it is no fault, and the app gets a message about its first values',
  'vault-slow': retried,
  'vault-conflict': retried,
  'vault-lost': retried,
  'kubernetes-policy': ofOneChange,
  'staging-policy': ofOneChange,
  'kubernetes-jobs': 'one failed Job is retried, and the alert about missing snapshots comes after 13 hours',
  'kubernetes-worker': ofOneChange,
  'postgres-down': ofOneChange,
  'postgres-operator': ofOneChange,
  'garage-down': ofOneChange,
  'garage-denied': ofOneChange,
  'kubernetes-frozen': 'nothing shows until its hourly refresh is 15 minutes late, which gets an alert',
  'staging-stuck': ofOneApp,
  'kubernetes-stuck': ofOneApp,
  'kubernetes-crash': ofOneApp,
  'kubernetes-revert': ofOneApp,
  'kubernetes-late-crash': ofOneApp,
  'staging-crash': ofOneApp,
  'staging-revert': ofOneApp,
  'staging-late-crash': ofOneApp,
  'first-password': ofOneApp,
  'git-down': ofPullRequests,
  'git-slow': retried,
  'git-archived': ofPullRequests,
  'git-denied': ofPullRequests,
  'git-limited': retried,
  'git-lost': retried,
  argoCdDown: ofPullRequests,
  syncsFail: ofPullRequests,
};

const views = ['/secret list media', '/secret status media/jellyfin', '/secret todo', '/vault status'];

const titleOf = ({ text }: Pick<Alert, 'text'>): string => text.split('\n')[0] ?? '';

test('every switch is in a table, and those that need no alert raise none', () =>
  inWatchedPlayground(everyPart, async ({ switches, turn, alerts }) => {
    const listed = [...outages.map(({ id }) => id), ...slackFaults, ...Object.keys(needsNoAlert)];
    expect(switches.map(({ id }) => id).toSorted()).toEqual(listed.toSorted());
    for (const { id, isHarmless } of switches) if (id in needsNoAlert && !isHarmless) await turn(id, true);
    await passSeconds(180);
    expect(alerts().map(titleOf)).toEqual([]);
  }));

test.each(outages)('$id gets one alert, and one all-clear', (outage) =>
  inWatchedPlayground(outage.options ?? {}, async (playground) => {
    const { id, title, heading = title, unaffected = [] } = outage;
    const { turn, alerts, ask, home } = playground;
    const alert = (): Alert => alerts()[0];
    await turn(id, true);
    await outage.provoke?.(playground);
    await passSeconds(outage.withinSeconds);
    expect(alerts().map(titleOf)).toEqual([expect.stringMatching(title)]);
    expect(alert().text).toMatch(outage.advice);

    // Long enough for the other pod, and for the slowest effect, which is a failing login.
    await passSeconds(260 - outage.withinSeconds);
    const page = await home();
    expect.soft(page[0]).toMatch(heading);
    expect.soft(page.join('\n')).not.toMatch(/Nothing needs your attention|Nothing was changed/);
    for (const line of views.filter((each) => !unaffected.includes(each))) {
      const view = await ask(line);
      if (line.includes('list')) expect.soft(titleOf(view)).toMatch(heading);
      else expect.soft(view.state, `${line}: ${titleOf(view)}`).toMatch(/warning|failure/);
    }
    expect([alert(), ...alert().replies].map(({ state }) => state)).not.toContain('success');

    await turn(id, false);
    await outage.prove?.(playground, alert);
    await until('the all-clear', () => alert().state === 'success');
    // The other pod may have just seen the fault.
    await passSeconds(5);
    for (const line of views) {
      const view = await ask(line);
      expect.soft(view.state, `${line}: ${view.text}`).toMatch(/success|info/);
    }
    expect.soft((await home()).join('\n')).not.toMatch(/🟠|🔴/u);
    await passSeconds(30);
    expect(alerts().map(({ state }) => state)).toEqual(['success']);
    const replies = alert().replies.map(titleOf);
    expect(replies).toEqual([...new Set(replies)]);
    expect(alert().replies.at(-1)?.state).toBe('success');
  }),
);

test.each(slackFaults)('%s leaves one alert about a seal, which turns green', (id) =>
  inWatchedPlayground({}, async ({ turn, act, alerts }) => {
    const nodes = ['vault-2', 'vault-1', 'vault-0'];
    // Some faults count down, so renew them until the alert has had to change.
    for (let tick = 0; tick < 150; tick += 1) {
      await turn(id, true);
      if (tick % 30 === 0 && tick < 90) await act('replicas', nodes[tick / 30], 'seal');
      await passSeconds(0.1);
    }
    await turn(id, false);
    await until('the alert is red', () => alerts()[0]?.state === 'failure', 90_000);
    for (const node of nodes) await act('replicas', node, 'unseal');
    await passSeconds(45);
    expect(alerts().map(titleOf)).toEqual(['✅ Vault has recovered']);
  }),
);

test('a stall of the API server gets no alert, and each outage gets its own', () =>
  inWatchedPlayground({}, async ({ turn, alerts }) => {
    const afterOutage = async (seconds: number, calmSeconds: number): Promise<readonly string[]> => {
      await turn('kubernetes-down', true);
      await passSeconds(seconds);
      await turn('kubernetes-down', false);
      await passSeconds(calmSeconds);
      return alerts().map(({ state }) => state);
    };
    expect(await afterOutage(50, 60)).toEqual([]);
    expect(await afterOutage(80, 330)).toEqual(['success']);
    expect(await afterOutage(80, 30)).toEqual(['success', 'success']);
  }));

test('an ExternalSecret that was already broken doesn’t spoil the recovery', () =>
  inWatchedPlayground({ isMealieBroken: true }, async ({ turn, alerts }) => {
    await turn('vault-audit', true);
    await passSeconds(60);
    await turn('vault-audit', false);
    await passSeconds(60);
    expect(alerts().map(titleOf)).toEqual(['✅ Vault has recovered']);
  }));
