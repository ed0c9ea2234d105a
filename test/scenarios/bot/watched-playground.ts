/** The playground's own scene, watched by bot pods with the default alert settings, in simulated time. */

import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { ClustersOptions } from '../../../playground/clusters/world.ts';
import { pause } from '../../../playground/kubernetes/controller.ts';
import type { Scene } from '../../../playground/scene.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import type { Entry } from '../../../playground/slack/shapes.ts';
import { openStandInScene } from '../../../playground/stand-in-scene.ts';
import { namesOf, showEntry, showModal, stateOf } from '../../../playground/text-client.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import type { World } from '../../../playground/world.ts';
import type { Bot } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { skipIdleTime } from '../../support/skip-idle-time.ts';
import { until } from '../slow/slow-world.ts';
import { type Answered, ask } from './ask.ts';

export interface Alert extends Answered {
  readonly replies: readonly Answered[];
}

export interface WatchedPlayground extends Scene {
  turn(id: string, on: boolean): Promise<void>;
  /** Presses a button in the page's side panel. */
  act(panel: string, row: string, action: string): Promise<void>;
  /** Runs a command outside the alerts channel. */
  ask(line: string): Promise<Answered>;
  /** The lines of the Home tab. */
  home(): Promise<readonly string[]>;
  /** The alerts in their current state, except those that the bot posted at its start. */
  alerts(): readonly Alert[];
  /** Stops the oldest pods, or all, which get no chance to store anything, or to give up the leadership. */
  killBots(count?: number): Promise<void>;
  /** Doesn't wait until the pods are ready. */
  startBots(): Promise<void>;
  /** Makes External Secrets read these from Vault now, as it does at their refresh interval. */
  refresh(...names: readonly string[]): void;
}

interface WatchedOptions extends ClustersOptions {
  readonly isMealieBroken?: boolean;
  /** Default: 2. */
  readonly pods?: number;
}

/** In the playground, home/mealie lacks a key on purpose. */
const healthyHomelab = homelab.map((each) =>
  each.path === 'home/mealie' ? { ...each, keys: { ...each.keys, 'secret-key': 'key' } } : each,
);

export const passSeconds = (seconds: number): Promise<void> => pause(seconds * 1000);

/** Only one playground can run at a time. */
export async function inWatchedPlayground(
  { isMealieBroken = false, pods = 2, ...options }: WatchedOptions,
  play: (playground: WatchedPlayground) => Promise<void>,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  stack.defer(skipIdleTime());
  const scene = await openStandInScene({
    git: { pollSeconds: undefined },
    ...(!isMealieBroken && { vaultSeed: healthyHomelab }),
    ...options,
  });
  const { slack } = scene;
  const bots: Bot[] = [];
  stack.defer(async () => {
    for (const each of scene.switches) if (each.get()) await each.set(false);
    await Promise.all(bots.map((bot) => bot.close()));
    await scene.close();
  });
  const world = { ...scene, configuration: parse(readFileSync(scene.config, 'utf8')) } as unknown as World;
  const startBots = async (): Promise<void> => {
    while (bots.length < pods) {
      bots.push(await startReplicaOf(world, { clock: systemClock, configuration: { web: undefined } }));
      // Real pods don't poll at the same moment.
      await passSeconds(1.3);
    }
  };
  await startBots();
  const posted = (): readonly Entry[] =>
    slack.conversation(people.admin, channels.platform).filter(({ fromApp }) => fromApp);
  await until('the bots are ready', () => bots.every((bot) => bot.problems().length === 0));
  await passSeconds(isMealieBroken ? 90 : 15);
  const earlier = new Set(posted().map(({ ts }) => ts));
  const shown = (entry: Entry): Answered => ({
    entry,
    state: stateOf(entry.text),
    text: showEntry(entry, namesOf(slack)),
  });
  await play({
    ...scene,
    startBots,
    async killBots(count = pods) {
      const { faults } = world.kubernetes;
      const wasDown = faults.down;
      faults.down = true;
      await Promise.all(bots.splice(0, count).map((bot) => bot.close()));
      faults.down = wasDown;
    },
    refresh(...names) {
      for (const name of names) {
        const object = world.kubernetes.object('ExternalSecret', ...name.split('/'));
        const annotations = { ...object.metadata.annotations, refreshed: `${Date.now()}` };
        world.kubernetes.put({ ...object, metadata: { ...object.metadata, annotations } });
      }
    },
    turn: async (id, on) => withId(scene.switches, id).set(on),
    act: async (panel, row, action) =>
      withId(withId(withId(scene.panels, panel).rows(), row).actions ?? [], action).run(),
    ask: (line) => ask(scene, line, { channel: channels.media, deadlineMs: 120_000 }),
    async home() {
      slack.openHome(people.admin);
      await passSeconds(8);
      return showModal(slack.home(people.admin), namesOf(slack)).split('\n').slice(1);
    },
    alerts: () =>
      posted()
        .filter(({ ts, threadTs, ephemeral }) => threadTs === undefined && !ephemeral && !earlier.has(ts))
        .filter((entry) => !shown(entry).text.includes('Asked by'))
        .map((entry) => ({
          ...shown(entry),
          replies: posted()
            .filter(({ threadTs }) => threadTs === entry.ts)
            .map(shown),
        })),
  });
}

function withId<T extends { readonly id: string }>(all: readonly T[], id: string): T {
  const found = all.find((each) => each.id === id);
  if (found === undefined) throw new Error(`the playground has no ${id}`);
  return found;
}
