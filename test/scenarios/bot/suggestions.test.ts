/** Plays the playground's flows, and runs every command that a message suggests before anything else changes. */

import { afterEach, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import type { Entry } from '../../../playground/slack/shapes.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { isReadOnly } from '../../../src/interfaces/dispatcher/command.ts';
import { detailsAction } from '../../../src/interfaces/slack/render/buttons.ts';
import { unpackDetails } from '../../../src/interfaces/slack/render/render.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { type Answered, buttonsOf, cardsOf, press } from './ask.ts';

let world: BotWorld;
afterEach(() => world.close());

/** The commands of a message's buttons, text and details. A word in capitals after a flag is for the user to fill in. */
function suggestionsIn(entry: Entry): readonly string[] {
  const buttons = buttonsOf(entry);
  const details =
    unpackDetails(buttons.find(({ action_id }) => action_id === detailsAction)?.value ?? '') ?? '';
  const text = `${JSON.stringify(entry.blocks)} ${details}`;
  return [
    ...buttons.filter(({ action_id }) => action_id.startsWith('run:')).map(({ value }) => `/${value}`),
    ...[...text.matchAll(/`(\/(?:secret|vault) [^`]+)`/g)].map(([, line = '']) => line),
  ].filter((line) => !/--[\w-]+ [A-Z]+\b/.test(line));
}

/** Resolves with the answer, or with undefined if a form opens instead. Replies in threads aren't answers. */
async function answerTo(as: string, act: () => Promise<unknown>): Promise<Answered | undefined> {
  const { slack } = world;
  const before = new Set(cardsOf(world, as).map(({ ts }) => ts));
  const isAnswer = ({ ts, threadTs, text }: Entry): boolean =>
    !before.has(ts) && threadTs === undefined && stateOf(text) !== 'working';
  await act();
  await slack.until(
    () => slack.modal(as) !== undefined || cardsOf(world, as).some(isAnswer),
    'an answer',
    45_000,
  );
  if (slack.modal(as) !== undefined) slack.closeView(as);
  const entry = cardsOf(world, as).find(isAnswer);
  return entry && { entry, state: stateOf(entry.text), text: showEntry(entry, namesOf(slack)) };
}

function send(as: string, text: string): Promise<Answered | undefined> {
  return answerTo(as, () => world.slack.say({ user: as, channel: channels.platform, text }));
}

/** A dry run takes the path of the real command up to its first change, so the next suggestion finds the same state. */
async function findRefusal(suggestion: string, message: Answered, as: string): Promise<string | undefined> {
  const command = commands.find(({ name }) => `${suggestion} `.startsWith(`/${name} `));
  const isQuery = command === undefined || isReadOnly(command);
  const answer = await send(as, isQuery ? suggestion : `${suggestion.replace(/ --plan \w+/, '')} --dry-run`);
  if (answer?.state !== 'failure') return undefined;
  // A query that finds a failing app is red too.
  if (isQuery && !/Nothing was changed|For usage|permission/.test(answer.text)) return undefined;
  // The message has said what must be done first.
  const wasTold = [/frozen/, /remove remoteRef\.version/].some((cause) =>
    [answer, message].every(({ text }) => cause.test(text)),
  );
  return wasTold ? undefined : `${suggestion}\n${answer.text}`;
}

/** A command, the label of a button on the last message, or something that happens in the cluster. */
type Step = `/${string}` | RegExp | ((world: BotWorld) => void);

const breakApp: Step = ({ kubernetes }) =>
  kubernetes.setBehavior('media/jellyfin', { crashes: 'on new value' });

const flows: Readonly<Record<string, readonly Step[]>> = {
  'a leak in a namespace': [
    '/secret leaked media',
    /^Rotate/,
    /^Show the to-do/,
    /^I revoked/,
    /^It isn’t revoked/,
  ],
  'a leak with unknown locations': ['/secret leaked home/home-assistant home/homarr', /^Mark/],
  'a leak during a freeze': [
    '/secret freeze media --reason investigating',
    '/secret leaked media/jellyfin media/plex',
    /^Add the leak/,
    /^Show the to-do/,
    '/secret thaw media',
    '/secret todo media',
    '/secret status media/plex',
  ],
  'a mistaken leak': ['/secret leaked media/plex', /^Add the leak/, /^It didn’t leak/, /^Withdraw/],
  'a leaked certificate': [
    '/secret leaked network',
    /^Add the leak|^Rotate/,
    '/secret todo network',
    /^I replaced/,
    /^Confirm/,
  ],
  'a leak that breaks an app': [
    breakApp,
    '/secret leaked media/jellyfin --confirm',
    '/secret status media/jellyfin',
  ],
  'a rotation': [
    '/secret rotate media/jellyfin api-key',
    '/secret history media/jellyfin',
    '/secret undo media/jellyfin --dry-run',
  ],
  'a rotation that breaks an app': [
    breakApp,
    '/secret rotate media/jellyfin api-key',
    '/secret status media/jellyfin',
  ],
  'the overviews': [
    '/secret list',
    '/secret todo',
    '/vault status',
    '/secret uses media/sonarr',
    '/secret rotate media/*',
  ],
};

const cases = Object.keys(flows).map((name) => ({ name, as: people.admin as string }));

test.each([...cases, { name: 'a leak in a namespace', as: people.requester }])(
  'every suggestion works in $name, as $as',
  async ({ name, as }) => {
    world = await startBotWorld({
      clock: fastClock(10),
      configuration: { operations: { leaseSeconds: 120 } },
    });
    const refusals: string[] = [];
    let [last, tried]: [Answered | undefined, number] = [undefined, 0];
    for (const step of flows[name] ?? []) {
      if (typeof step === 'function') {
        step(world);
        continue;
      }
      if (typeof step === 'string') last = await send(as, step);
      else {
        const label = buttonsOf(last!.entry).find(({ text }) => step.test(text.text))?.text.text;
        expect(label, `${step} in\n${last?.text}`).toBeDefined();
        const { entry } = last!;
        last = await answerTo(as, () => press(world, entry, label!, as));
      }
      for (const suggestion of new Set(suggestionsIn(last!.entry))) {
        const refusal = await findRefusal(suggestion, last!, as);
        if (refusal !== undefined) refusals.push(`After ${step}: ${refusal}`);
        tried += 1;
      }
    }
    expect(refusals).toEqual([]);
    expect(tried).toBeGreaterThan(0);
  },
);
