import { channels, people } from '../../../playground/slack/seed.ts';
import type { Entry, OpenView } from '../../../playground/slack/shapes.ts';
import { namesOf, showEntry, showModal, stateOf } from '../../../playground/text-client.ts';
import type { BotWorld } from '../../support/bot-world.ts';

/** The default user: Ada, who has every permission. */
const admin: string = people.admin;

type WithSlack = Pick<BotWorld, 'slack'>;

export type State = ReturnType<typeof stateOf>;

/** The final state of a message, as the user sees it. */
export interface Answered {
  readonly entry: Entry;
  readonly state: State;
  /** The whole message as lines of text. */
  readonly text: string;
}

export interface Asking {
  /** Default: Ada, who has every permission. */
  readonly as?: string;
  readonly channel?: string;
  /** Matches only messages with this text. Required if several commands run at once. */
  readonly about?: string;
  readonly deadlineMs?: number;
}

/** Sends a command and resolves with the final state of the reply. */
export async function ask(world: WithSlack, line: string, asking: Asking = {}): Promise<Answered> {
  const { as = admin, channel = channels.platform } = asking;
  // An alert may appear in another channel while the command runs.
  const others = Object.values(channels).filter((each) => each !== channel);
  const next = nextCard(world, asking, others);
  const seen = await world.slack.say({ user: as, channel, text: line });
  if (seen.kind !== 'acknowledged') throw new Error(`${line}: ${seen.kind}`);
  return next(line);
}

/** Runs a command whose plan has a finding, and answers its question. */
export async function runAnyway(world: WithSlack, line: string, asking: Asking = {}): Promise<Answered> {
  const question = await ask(world, line, { ...asking, about: 'Run anyway' });
  return pressAndSee(world, question.entry, 'Run anyway', { about: 'Asked by', ...asking });
}

/** Clicks the button with this label and resolves with the next message. */
export async function pressAndSee(
  world: WithSlack,
  entry: Entry,
  label: string,
  asking: Asking = {},
): Promise<Answered> {
  const next = nextCard(world, asking);
  await press(world, entry, label, asking.as);
  return next(`the button ${label}`);
}

/** Clicks the button with this label. */
export async function press(world: WithSlack, entry: Entry, label: string, as = admin): Promise<void> {
  const { channel, ts } = entry;
  const actionId = buttonsOf(entry).find((button) => button.text.text === label)?.action_id;
  if (actionId === undefined) throw new Error(`the card has no button ${label}`);
  const seen = await world.slack.press({ user: as, message: { channel, ts }, actionId });
  if (seen.kind !== 'acknowledged') throw new Error(`the button ${label}: ${seen.kind}`);
}

interface ShownButton {
  readonly action_id: string;
  readonly value: string;
  readonly text: { readonly text: string };
}

/** The buttons of a message. */
export function buttonsOf({ blocks }: Entry): readonly ShownButton[] {
  return blocks
    .filter(({ type }) => type === 'actions')
    .flatMap((block) => block['elements'] as readonly ShownButton[]);
}

/** Sends a command that opens a form, and resolves with the form. */
export async function askForForm(world: WithSlack, line: string, as = admin): Promise<OpenView> {
  const before = world.slack.modal(as)?.id;
  await world.slack.say({ user: as, channel: channels.platform, text: line });
  return world.slack.until(() => {
    const view = world.slack.modal(as);
    return view !== undefined && view.id !== before && view;
  }, `the form of ${line}`);
}

/** Renders a form as lines of text. */
export function formText(world: WithSlack, view: OpenView): string {
  return showModal(view, namesOf(world.slack));
}

/** Starts watching for a reply, ignoring the messages that already exist. */
export function nextCard(
  world: WithSlack,
  asking: Asking = {},
  ignoredChannels: readonly string[] = [],
): (what: string) => Promise<Answered> {
  const { as = admin, about = '', deadlineMs = 45_000 } = asking;
  const before = new Set(cardsOf(world, as).map(({ ts }) => ts));
  const names = namesOf(world.slack);
  // The notification about an earlier command's failing app can arrive after the next command was sent.
  const isNotification = ({ threadTs = '', text }: Entry): boolean =>
    before.has(threadTs) && stateOf(text) === 'failure' && text.includes(`<@${as}>`);
  // While the bot is still waiting, it warns in the thread that an app isn't ready.
  const isEarlyWarning = ({ threadTs, text }: Entry): boolean =>
    threadTs !== undefined &&
    stateOf(text) === 'warning' &&
    text.includes(`<@${as}>`) &&
    text.includes('isn’t ready');
  const isAnswer = (entry: Entry): boolean =>
    !before.has(entry.ts) &&
    !ignoredChannels.includes(entry.channel) &&
    !isNotification(entry) &&
    !isEarlyWarning(entry) &&
    stateOf(entry.text) !== 'working' &&
    showEntry(entry, names).includes(about);
  return async (what) => {
    const entry = await world.slack.until(
      () => cardsOf(world, as).find(isAnswer),
      `the answer to ${what}`,
      deadlineMs,
    );
    return { entry, state: stateOf(entry.text), text: showEntry(entry, names) };
  };
}

/** Every bot message that a user can see, in any channel. */
export function cardsOf({ slack }: WithSlack, as = admin): readonly Entry[] {
  return slack
    .channelsOf(as)
    .flatMap(({ id }) => slack.conversation(as, id))
    .filter(({ fromApp }) => fromApp);
}
