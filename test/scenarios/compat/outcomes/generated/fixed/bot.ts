/* The steps that need a running bot: a night of the schedule, and pressing the first button in Slack. */
import { stringify } from 'yaml';
import { freePort } from '../../../../../../playground/free-port.ts';
import type { Entry } from '../../../../../../playground/slack/shapes.ts';
import { stateOf } from '../../../../../../playground/text-client.ts';
import type { World } from '../../../../../../playground/world.ts';
import { startChild, untilReady } from '../../../../../load/bench/start-child.ts';
import { waitFor } from '../../../../../support/until.ts';
import { buttonsOf, cardsOf, press } from '../../../../bot/ask.ts';
import { writeTemporaryFile } from '../../../support/configuration.ts';
import { ada, alertsChannel, channel } from '../../../support/installation.ts';
import type { JournalRecord } from '../../../support/leases.ts';
import { storedRecords } from '../../../takeover/bots.ts';
import type { Stage, Step } from '../observe.ts';
import { keyKinds } from './key-kinds.ts';

const timeoutMs = 300_000;

const maxPresses = 3;

/** The bot looks for due keys once a minute, so this step mostly waits. */
export const night: Step = {
  line: 'schedule night',
  perform: (stage) =>
    withBot(stage, { channel: alertsChannel, autoRotation: { from: 0, to: 24 } }, async () => {
      const { world } = stage;
      const hasBatch = (): boolean => journalsOf(world).some(({ kind }) => kind === 'rotate-many');
      await waitFor(() => hasBatch() && isIdle(world), 'the night’s batch', timeoutMs);
      return { log: cardsOf(world).map(({ text }) => text) };
    }),
};

/** Asks to rotate each key in the namespace, and presses each reply's first button until the key has a new value. */
export function firstButtons(namespace: string): Step {
  return {
    line: `slack rotate each key in ${namespace}, pressing the first button`,
    perform: (stage) =>
      withBot(stage, undefined, async () => {
        const log: string[] = [];
        for (const { target, key } of keyKinds.filter((each) => each.namespace === namespace))
          log.push(await followFirstButtons(stage.world, target, key));
        return { log };
      }),
  };
}

/** Returns the command and the buttons that were pressed. */
async function followFirstButtons(world: World, target: string, key: string): Promise<string> {
  const text = `/secret rotate ${target} ${key}`;
  const pressed: string[] = [];
  let reply = await replyTo(world, text, () => world.slack.say({ user: ada, channel, text }));
  while (reply !== undefined && pressed.length < maxPresses && world.vault.versions(target).length === 1) {
    const [message, [button]] = [reply, buttonsOf(reply)];
    // Other buttons only open a link or the details.
    if (!button?.action_id.startsWith('run:')) break;
    pressed.push(`[${button.text.text}] ${button.value}`);
    // It would wait for a person to enter the value.
    if (button.value.startsWith('secret set ')) break;
    reply = await replyTo(world, button.value, () => press(world, message, button.text.text));
  }
  return [text, ...pressed].join(' → ');
}

/** Returns the newest message that the action posted or changed, or undefined if it opened a modal. */
async function replyTo(world: World, what: string, act: () => Promise<unknown>): Promise<Entry | undefined> {
  const { slack } = world;
  const before = new Map(cardsOf(world).map(({ ts, version }) => [ts, version]));
  const replies = (): readonly Entry[] =>
    cardsOf(world).filter(({ ts, version }) => before.get(ts) !== version);
  // The bot saves a request's journal before it acknowledges the request.
  await act();
  const hasModal = (): boolean => slack.modal(ada) !== undefined;
  await waitFor(
    () => (hasModal() || replies().length > 0) && isIdle(world),
    `the reply to ${what}`,
    timeoutMs,
  );
  if (!hasModal())
    return replies()
      .toSorted((a, b) => a.ts.localeCompare(b.ts))
      .at(-1);
  slack.closeView(ada);
  return undefined;
}

function isIdle(world: World): boolean {
  return (
    journalsOf(world).every(({ phase }) => phase !== 'working') &&
    cardsOf(world).every(({ text }) => stateOf(text) !== 'working')
  );
}

function journalsOf(world: World): readonly JournalRecord[] {
  return storedRecords(world, 'journal') as readonly JournalRecord[];
}

async function withBot<T>(
  { build, world }: Stage,
  alerts: object | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const port = await freePort();
  const { configuration } = world as { readonly configuration: { readonly slack?: object } };
  const slack = { ...configuration.slack, editsPerMinute: 200 };
  const config = writeTemporaryFile(world, stringify({ ...configuration, slack, alerts, web: { port } }));
  const bot = startChild([build.program, '--config', config], { env: { ...build.env, ...world.env } });
  try {
    await untilReady(port, bot, timeoutMs);
    return await work();
  } finally {
    await bot.stop();
  }
}
