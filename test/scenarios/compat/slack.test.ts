/* The buttons on the messages of a release, and the shortcuts of its Slack app, still work. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ada, channel, Installation, sam } from './support/installation.ts';
import { type MessageSample, newestRelease, sampledReleases } from './support/releases.ts';
import { Restorer } from './support/restore.ts';

interface Button {
  readonly action_id: string;
  readonly value?: string;
}

function buttonsOf({ blocks }: MessageSample): readonly Button[] {
  return blocks.flatMap((block) =>
    block.type === 'actions' ? (block['elements'] as readonly Button[]) : [],
  );
}

describe.each(sampledReleases)('release $name', (release) => {
  const buttons = release
    .read('stored/messages')
    .flatMap((message) =>
      buttonsOf(message).map(({ action_id: actionId, value }) => ({ message, actionId, value })),
    );
  const formButtons = buttons.filter(({ actionId }) => actionId.startsWith('form:'));
  const commandButtons = buttons.filter(
    ({ actionId, value }) =>
      value !== undefined && actionId !== 'details' && !/^(?:link|form):/.test(actionId),
  );
  let installation: Installation;

  beforeAll(async () => {
    installation = await Installation.open(release);
    await installation.startBot();
  });
  afterEach(() => installation.world.slack.closeView(sam));
  afterAll(() => installation.close());

  /** Sam may only read, so a press changes nothing. A command that is refused is still counted under its name. */
  async function press(message: MessageSample, actionId: string, user = sam): Promise<void> {
    const { world } = installation;
    const ts = await new Restorer(world, release).message({ ...message, channel });
    await world.slack.press({ user, message: { channel, ts }, actionId });
  }

  test.each([...new Map(commandButtons.map((button) => [button.value, button])).values()])(
    'the button $value runs its command',
    async ({ message, actionId, value = '' }) => {
      const { command } = await installation.resultOf(value, () => press(message, actionId));
      expect(command).toBe(value.split(' ', 2).join(' '));
    },
  );

  test.each(formButtons)('the button $value opens its form', async ({ message, actionId }) => {
    const { slack } = installation.world;
    await press(message, actionId, ada);
    await expect.poll(() => slack.modal(ada)?.definition.submit).toBeDefined();
    slack.closeView(ada);
  });

  test('the Details button shows the details that were stored in it', async () => {
    const rotation = buttons.find(
      ({ message, actionId }) => actionId === 'details' && message.text.includes('media/radarr'),
    );
    await press(rotation?.message as MessageSample, 'details');
    // The scenario gave this word as the reason.
    await expect.poll(() => JSON.stringify(installation.world.slack.modal(sam))).toContain('frozen');
  });

  test.each(newestRelease().read('shortcuts'))('the shortcut %s opens a form', async (callbackId) => {
    const { world } = installation;
    const ts = await new Restorer(world, release).message({ ts: '', channel, text: 'hello', blocks: [] });
    const message = callbackId.startsWith('message_') ? { channel, ts } : undefined;
    await world.slack.shortcut({ user: ada, callbackId, message });
    await expect.poll(() => world.slack.modal(ada)?.definition.submit).toBeDefined();
    world.slack.closeView(ada);
  });
});
