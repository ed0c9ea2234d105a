import pLimit from 'p-limit';
import { assert, expect, test } from 'vitest';
import { argoCdConfiguration } from '../../../playground/configuration.ts';
import type { Received } from '../../../playground/http-stand-in.ts';
import { syncByHand } from '../../../playground/kubernetes/argo-cd/user-actions.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import type { Bot } from '../../../src/app.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { waitFor } from '../../support/until.ts';
import { type KillableBot, startHere } from './killable-bot.ts';

/* The bot dies while it waits for Argo CD. Another bot must finish the proposal, and only after the change is applied. */

interface Crash {
  readonly name: string;
  readonly command: string;
  /** The bot dies right after this request. */
  readonly after: (received: Received) => boolean;
  /** The Application that someone has to sync with pruning, once the second bot is running. */
  readonly manual?: string;
  readonly expectApplied: (world: World) => void;
}

const refreshOf =
  (resource: string) =>
  ({ method, url }: Received): boolean =>
    method === 'PATCH' && url.includes(`/${resource}/`) && !url.includes('dryRun');

const asksForSync = ({ url, body }: Received): boolean =>
  url.endsWith('/chat.postMessage') && /argocd(?: |%20|\+)app(?: |%20|\+)sync/.test(body);

/** Expects the key in the app's Secret, and that Vault has exactly this many versions. */
const hasKey =
  (path: string, version: number) =>
  ({ vault, kubernetes }: World): void => {
    const [namespace = '', app] = path.split('/');
    const inSecret = kubernetes.secretValue(namespace, `${app}-secret`, 'token');
    expect(inSecret).toBeDefined();
    expect(vault.read(path)).toMatchObject({ version, data: { token: inSecret } });
  };

const crashes: readonly Crash[] = [
  {
    name: 'refreshing an Application',
    command: '/secret new media/jellyseerr token --category application',
    after: refreshOf('applications'),
    expectApplied: hasKey('media/jellyseerr', 1),
  },
  {
    name: 'refreshing the ApplicationSet for a new directory',
    command: '/secret new media/bazarr token --category application',
    after: refreshOf('applicationsets'),
    expectApplied: hasKey('media/bazarr', 1),
  },
  {
    name: 'asking for a manual sync',
    command: '/secret new home/paperless token --category application',
    after: asksForSync,
    manual: 'paperless',
    expectApplied: hasKey('home/paperless', 5),
  },
  {
    name: 'asking for manual pruning',
    command: '/secret remove home/plex --confirm',
    after: asksForSync,
    manual: 'plex',
    expectApplied({ vault, kubernetes }) {
      expect(kubernetes.object('ExternalSecret', 'home', 'plex')).toBeUndefined();
      expect(vault.read('home/plex')?.data).toEqual({});
    },
  },
];

const atOnce = pLimit(4);

test.concurrent.each(crashes)(
  'another bot finishes if the first dies after $name',
  (crash) => atOnce(() => play(crash)),
  300_000,
);

async function play({ command, after, manual, expectApplied }: Crash): Promise<void> {
  const trap: { botToKill?: KillableBot; death?: Promise<void>; isCut: boolean } = { isCut: false };
  const world = await startWorld({
    slackClock: fastClock(1),
    deployer: 'argocd',
    rateLimits: false,
    timing: { reconcileMs: 20, spreadMs: 5, rolloutMs: 100, reloaderMs: 20 },
    configuration: { ...argoCdConfiguration, alerts: undefined },
    async gate(moment, received) {
      if (trap.botToKill !== undefined && trap.death === undefined && moment === 'done' && after(received)) {
        trap.isCut = true;
        trap.death = trap.botToKill.kill();
      }
      if (trap.isCut) throw new Error('the connection is gone');
    },
  });
  const { slack, gitHost, kubernetes } = world;
  const texts = (): string[] => slack.history.map(({ versions }) => versions.at(-1)?.text ?? '');
  const reach = (what: string, holds: () => boolean): Promise<unknown> =>
    waitFor(holds, what, 60_000).catch((error: Error) => {
      throw new Error(`${error.message}. The messages are:\n${texts().join('\n')}`);
    });
  const isShown = (pattern: RegExp) => (): boolean => texts().some((text) => pattern.test(text));
  const first = await startHere(world);
  let second: Bot | undefined;
  try {
    await reach('the first bot to connect', () => slack.connections >= 2);
    trap.botToKill = first;
    await slack.say({ user: people.requester, channel: channels.platform, text: command });
    await reach('the pull request', isShown(/waiting for approval/));
    gitHost.as('ada').review(1, 'approve');
    await reach('the approval', isShown(/ready to merge/));
    await gitHost.as('ada').merge(1);
    await reach('the crash', () => trap.isCut);
    await trap.death;
    trap.isCut = false;
    const holders = (): string =>
      JSON.stringify(openJournals(world).map(({ spec }) => spec?.['holderIdentity']));
    const before = holders();
    second = await startReplicaOf(world, { configuration: { operations: { leaseSeconds: 10 } } });
    if (manual !== undefined) {
      await reach('the second bot to take over', () => ![before, '[""]', '[null]'].includes(holders()));
      expect([openJournals(world).length, isShown(/^✅/)()]).toEqual([1, false]);
      const application = kubernetes.object('Application', 'argocd', manual);
      assert(application !== undefined);
      syncByHand(kubernetes, application, { prune: true });
    }
    await reach('the result', isShown(/^(?:✅|🟠|🔴)/));
    await reach('the operation to end', () => openJournals(world).length === 0);
    expectApplied(world);
    expect(texts()[0]).toMatch(/^✅ .* has been (?:created|added|removed)/);
    expect(texts().filter((text) => text.includes('argocd app sync'))).toHaveLength(
      manual === undefined ? 0 : 1,
    );
  } finally {
    await Promise.all([trap.death ?? first.kill(), second?.close()]);
    await world.close();
  }
}

function openJournals({ kubernetes }: World) {
  return kubernetes
    .objects('Lease')
    .filter(({ metadata }) => metadata.name.startsWith('op-'))
    .filter(({ metadata }) => !metadata.annotations?.['chatelaine.dev/record']?.includes('"phase":"closed"'));
}
