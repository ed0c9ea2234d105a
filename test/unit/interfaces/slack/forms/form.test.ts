import * as fc from 'fast-check';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { channels, people } from '../../../../../playground/slack/seed.ts';
import { commandFromLine } from '../../../../../src/core/cards/bot-command.ts';
import { errorCard, internalError } from '../../../../../src/core/cards/error-card.ts';
import { type Clock, systemClock } from '../../../../../src/core/clock.ts';
import { amendError, ChatelaineError } from '../../../../../src/core/errors.ts';
import type { RawArguments } from '../../../../../src/interfaces/dispatcher/arguments/raw.ts';
import { buildForm } from '../../../../../src/interfaces/slack/forms/build.ts';
import { readForm, readMetadata } from '../../../../../src/interfaces/slack/forms/read.ts';
import { FormPayload } from '../../../../../src/interfaces/slack/payloads.ts';
import { anyCharacter } from '../../../../support/any-character.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { brokenViewLimits } from '../block-kit-limits.ts';
import { list, rotate } from '../fake-dispatcher.ts';
import {
  ada,
  type Bot,
  closeAll,
  dropSocketsOnceKept,
  robin,
  startBot,
  visibleMessages,
} from '../start-bot.ts';

afterEach(closeAll);

const secrets = ['media/jellyfin', 'media/radarr', 'home/homarr'];

async function openForm(text: string, bot?: Bot): Promise<Bot> {
  const all = bot ?? (await startBot());
  all.dispatcher.onChoices = async ({ field, rawArgs, typed, limit: most }) => {
    const every =
      field === 'target'
        ? secrets
        : rawArgs['target'] === 'media/jellyfin'
          ? ['api-key', 'password']
          : ['token'];
    return every
      .filter((each) => each.includes(typed))
      .slice(0, most)
      .map((value) => ({ value, label: value }));
  };
  await all.slack.say({ ...robin, text });
  await all.slack.until(() => all.slack.modal(robin.user), 'the form');
  return all;
}

describe('a form', () => {
  test('opens when something is missing, can be searched, filled in and submitted, and runs its command', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate --length 20');
    const form = slack.modal(robin.user);
    expect(form?.definition.title?.text).toBe('/secret rotate');
    expect(JSON.parse(form?.definition.private_metadata ?? '')).toEqual({
      command: 'secret rotate',
      channel: channels.platform,
    });
    const offered = await slack.suggest({ user: robin.user, actionId: 'field:target', value: 'media' });
    expect(offered.options.map(({ value }) => value)).toEqual(['media/jellyfin', 'media/radarr']);
    const sent = await slack.submit({
      user: robin.user,
      values: {
        'field:target': 'media/jellyfin',
        'field:kind': 'hex',
        'field:restart': 'no',
        'field:reason': 'a leak',
      },
    });
    expect(sent.kind).toBe('acknowledged');
    expect(sent.view).toBeUndefined();
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length === 1, 'the answer');
    expect(dispatcher.requests).toHaveLength(1);
    expect(dispatcher.requests[0]).toMatchObject({
      rawArgs: { target: 'media/jellyfin', length: 20, kind: 'hex', restart: false, reason: 'a leak' },
      replyTo: { surface: 'slack', channel: channels.platform, user: people.requester },
      actor: { id: people.requester },
    });
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual([]);
  });

  test('offers the keys of the selected secret, and drops those of the previous one', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    const before = slack.modal(robin.user);
    await slack.press({ user: robin.user, actionId: 'field:target', value: 'media/jellyfin' });
    await slack.until(() => slack.modal(robin.user)?.hash !== before?.hash, 'the updated form');
    const keys = await slack.suggest({ user: robin.user, actionId: 'field:properties', value: '' });
    expect(keys.options.map(({ value }) => value)).toEqual(['api-key', 'password']);
    await slack.press({
      user: robin.user,
      actionId: 'field:target',
      value: 'media/radarr',
    });
    await slack.until(
      () => JSON.stringify(slack.modal(robin.user)?.definition).includes('media/radarr'),
      'the other secret',
    );
    const others = await slack.suggest({ user: robin.user, actionId: 'field:properties', value: '' });
    expect(others.options.map(({ value }) => value)).toEqual(['token']);
    await slack.submit({ user: robin.user, values: { 'field:properties': ['token'] } });
    await expect.poll(() => dispatcher.requests.length).toBe(1);
    expect(dispatcher.requests[0]?.rawArgs).toEqual({ target: 'media/radarr', properties: ['token'] });
  });

  test('clears a chosen key if another secret is chosen', async () => {
    const { slack } = await openForm('/secret rotate');
    const shown = () => JSON.stringify(slack.modal(robin.user)?.definition);
    const choose = async (value) => {
      await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
      await slack.press({ user: robin.user, actionId: 'field:target', value });
      await slack.until(() => shown().includes(value), 'the updated form');
    };
    await choose('media/jellyfin');
    await slack.suggest({ user: robin.user, actionId: 'field:properties', value: '' });
    await slack.press({ user: robin.user, actionId: 'field:properties', value: ['api-key'] });
    await choose('media/radarr');
    expect(shown()).not.toContain('"value":"api-key"');
  });

  test('shows errors next to their fields, and stays open', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    dispatcher.parseFields = (command, rawArgs) => ({
      kind: 'ask',
      command,
      rawArgs,
      why: 'Something is not right yet.',
      problems: { reason: 'is too short' },
      card: { state: 'failure', title: 'x' },
    });
    const sent = await slack.submit({
      user: robin.user,
      values: { 'field:target': 'home/homarr', 'field:reason': 'x' },
    });
    expect(sent.kind).toBe('acknowledged');
    expect(sent.view?.errors).toEqual({ 'field:reason': 'is too short' });
    expect(dispatcher.requests).toEqual([]);
  });

  test('is replaced by a refusal', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    dispatcher.parseFields = () => ({
      kind: 'answer',
      card: { state: 'failure', title: 'You may not rotate in home/*' },
    });
    const sent = await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    expect(JSON.stringify(sent.view?.definition.blocks)).toContain('You may not rotate in home/');
    expect(dispatcher.requests).toEqual([]);
  });

  const refused = {
    card: { state: 'failure', title: 'home/homarr was not rotated' },
    refusal: new ChatelaineError({
      code: 'vault-sealed',
      activity: 'reading kv/home/homarr',
      problem: 'Vault is sealed',
      state: 'Nothing was changed.',
      next: 'See `/vault status`.',
    }),
  } as const;

  test('stays as it is if its command is refused, and says why', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    dispatcher.onRun = async () => refused;
    const values = { 'field:target': 'home/homarr', 'field:reason': 'a leak' };
    slack.faults.duplicate = 'other';
    const sent = await slack.submit({ user: robin.user, values });
    slack.faults.duplicate = false;
    expect(sent.view?.errors).toEqual({ 'field:target': 'Vault is sealed. See /vault status.' });
    expect(sent.view?.values['field:reason']?.['field:reason']).toMatchObject({ value: 'a leak' });
    dispatcher.onRun = async () => ({ card: { state: 'success', title: 'rotated' } });
    expect((await slack.submit({ user: robin.user })).view).toBeUndefined();
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length > 0, 'the answer');
    expect(visibleMessages(slack, robin.user, robin.channel)).toEqual(['✅ rotated']);
    expect(dispatcher.requests[1]?.rawArgs).toEqual({ target: 'home/homarr', reason: 'a leak' });
  });

  test('closes if the refusal has a snippet, which only a message can show', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    const refusal = amendError(refused.refusal, { snippet: ['kind: ExternalSecret'] });
    dispatcher.onRun = async () => ({ card: errorCard(refusal), refusal });
    const sent = await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    expect(sent.view).toBeUndefined();
    expect(JSON.stringify((await slack.settled(robin)).blocks)).toContain('kind: ExternalSecret');
  });

  test('closes before its command changes anything, and can be reopened with its input after a late refusal', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    const late = Promise.withResolvers<typeof refused>();
    dispatcher.onRun = async ({ beforeStart }) => {
      expect(await beforeStart?.()).toBe(true);
      return late.promise;
    };
    const reason = 'it’s “public”, --length 5';
    const sent = await slack.submit({
      user: robin.user,
      values: { 'field:target': 'home/homarr', 'field:restart': 'no', 'field:reason': reason },
    });
    expect(sent.view).toBeUndefined();
    late.resolve(refused);
    const { ts, channel, blocks } = await slack.settled(robin);
    expect(JSON.stringify(blocks)).toContain('Back to the form');
    await slack.press({ user: robin.user, message: { channel, ts }, actionId: 'form:0' });
    const again = await slack.until(() => slack.modal(robin.user), 'the form');
    await slack.submit({ user: robin.user, viewId: again.id });
    const [first, second] = dispatcher.requests;
    expect(second?.rawArgs).toEqual({ target: 'home/homarr', restart: false, reason });
    expect(second?.rawArgs).toEqual(first?.rawArgs);
  });

  test('closes within Slack’s deadline, however long planning takes', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate', await startBot({ clock: fastClock(10) }));
    dispatcher.onRun = () => new Promise(() => undefined);
    const sent = await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    expect(sent).toMatchObject({ kind: 'acknowledged', view: undefined });
  });

  test('runs once if it is delivered twice', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    slack.faults.duplicate = 'other';
    await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    slack.faults.duplicate = false;
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length > 0, 'the answer');
    await slack.say({ ...robin, text: '/secret list' });
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length > 1, 'the next answer');
    expect(dispatcher.requests.map(({ command }) => command.name)).toEqual(['secret rotate', 'secret list']);
  });

  test('is acknowledged if saving it takes long, and runs once it is saved', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate', await startBot({ clock: fastClock(10) }));
    const { receive } = dispatcher;
    const kept = Promise.withResolvers<void>();
    dispatcher.receive = async (request) => {
      await kept.promise;
      return receive(request);
    };
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    const sent = await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    expect(sent.kind).toBe('acknowledged');
    const shown = () => visibleMessages(slack, robin.user, robin.channel);
    await expect.poll(shown).toEqual([expect.stringContaining('Saving the request')]);
    kept.resolve();
    await expect.poll(shown).toEqual([expect.stringContaining('home/homarr')]);
    expect(dispatcher.requests.map(({ command }) => command.name)).toEqual(['secret rotate']);
  });

  test('falls back to a message with the correct command if it can’t be opened in time', async () => {
    const { slack, dispatcher } = await startBot();
    slack.faults.failing['views.open'] = 'expired_trigger_id';
    await slack.say({ ...robin, text: '/secret rotate' });
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length === 1, 'the card');
    expect(visibleMessages(slack, robin.user, robin.channel)[0]).toBe(
      '🔴 /secret rotate was not run: target missing',
    );
    expect(dispatcher.requests).toEqual([]);
  });

  test('offers no options if they can’t be found, and counts those that are too long', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    dispatcher.onChoices = async () => {
      throw new Error('cache not ready');
    };
    expect(await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' })).toMatchObject({
      kind: 'options',
      options: [],
    });
    const long = `media/${'x'.repeat(90)}`;
    dispatcher.onChoices = async () => [long, 'media/a'].map((value) => ({ value, label: value }));
    const offered = await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    expect(offered.options.map(({ text }) => text.text)).toEqual([
      'media/a',
      '… 1 more have names too long for this list. Type them in the command',
    ]);
  });

  test('offers as many long names as an acknowledgement can carry', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    const names = Array.from({ length: 100 }, (_, at) => `media/${at}`.padEnd(75, 'x'));
    dispatcher.onChoices = async () => names.map((value) => ({ value, label: value }));
    const { options } = await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    expect(options.length).toBeGreaterThan(80);
    expect(options.at(-1)?.text.text).toContain('Type more');
  });

  test('can be answered with further pages, and a button whose command is longer than Slack allows', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate');
    const command = commandFromLine(`secret rotate media/radarr ${'a-long-key'.repeat(500)}`);
    const lines = Array.from({ length: 500 }, (_, at) => `line ${at} of a long plan`);
    dispatcher.onRun = async () => ({
      card: { state: 'info', title: 'Plan', lines, actions: [{ label: 'Run', command }] },
    });
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    await slack.submit({ user: robin.user, values: { 'field:target': 'media/radarr' } });
    const { ts } = await slack.until(
      () => slack.conversation(robin.user, robin.channel).find(({ fromApp }) => fromApp),
      'the plan',
    );
    await slack.press({ user: robin.user, message: { channel: robin.channel, ts }, actionId: 'details:0' });
    await expect.poll(() => JSON.stringify(slack.modal(robin.user))).toContain('line 499');
    const parse = vi.spyOn(dispatcher, 'parse');
    await slack.press({ user: robin.user, message: { channel: robin.channel, ts }, actionId: 'run:0' });
    await expect.poll(() => parse.mock.lastCall?.[0].join(' ')).toBe(command.line);
  });

  test('leaves out the choices that a row doesn’t offer', () => {
    const rows = [{ id: 'key', label: 'key', without: ['shared'] }];
    const checklist = {
      field: 'properties',
      choices: { enter: 'Enter', shared: 'Shared' },
      rows,
      isPreview: true,
    };
    const view = buildForm({ command: rotate, rawArgs: {}, why: '', problems: {}, content: { checklist } });
    const { element } = view.blocks.find((block) => block.block_id?.startsWith('row:'));
    expect(element.options.map(({ value }) => value)).toEqual(['enter']);
  });

  test('reads back a row whose name is too long for a block ID', () => {
    const ids = ['short', 'K'.repeat(250), `${'p'.repeat(100)}/${'K'.repeat(253)}`];
    const checklist = {
      field: 'properties',
      choices: { enter: 'Enter' },
      rows: ids.map((id) => ({ id, label: id })),
    };
    const view = buildForm({ command: rotate, rawArgs: {}, why: '', problems: {}, content: { checklist } });
    const values = view.blocks
      .filter((block) => block.block_id?.startsWith('row:'))
      .map((block) => [
        block.block_id,
        { [block.element.action_id]: { selected_option: { value: 'enter' } } },
      ]);
    expect(brokenViewLimits(view)).toEqual([]);
    expect(readForm(rotate, { blocks: [], state: { values: Object.fromEntries(values) } })).toEqual({
      properties: ids.map((id) => `${id}=enter`),
    });
  });

  test('splits a typed list at spaces, commas and line breaks', () => {
    const id = 'field:properties';
    const values = { [id]: { [id]: { type: 'plain_text_input', value: 'one two, three\nfour' } } };
    expect(readForm(rotate, { blocks: [], state: { values } })).toEqual({
      properties: ['one', 'two', 'three', 'four'],
    });
  });

  test('has no options for a field that was replaced meanwhile', async () => {
    const { slack } = await openForm('/secret rotate');
    const field = { viewId: slack.modal(robin.user)?.id, actionId: 'field:properties', blockId: 'replaced' };
    expect(await slack.suggest({ user: robin.user, ...field, value: '' })).toEqual({
      kind: 'closed',
      options: [],
    });
  });

  test('offers no options rather than late ones', async () => {
    const { slack, dispatcher } = await openForm('/secret rotate', await startBot({ clock: fastClock(50) }));
    let ended: AbortSignal | undefined;
    dispatcher.onChoices = async ({ call }) => {
      ended = call.signal;
      return new Promise(() => undefined);
    };
    const offered = await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    expect(offered).toMatchObject({ kind: 'options', options: [] });
    expect(ended?.aborted).toBe(true);
  });

  test.each([
    ['before it begins', true],
    ['with its refusal', false],
  ])('is answered with a message if it can’t be acknowledged %s', async (_, begins) => {
    const { slack, bot, dispatcher } = await openForm('/secret rotate');
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    dispatcher.onRun = async ({ beforeStart }) => {
      if (begins) expect(await beforeStart?.()).toBe(false);
      return { card: { state: 'failure', title: 'Not rotated' }, refusal: internalError('rotating') };
    };
    dropSocketsOnceKept({ slack, bot, dispatcher });
    void slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    await expect.poll(() => visibleMessages(slack, robin.user, robin.channel)).toEqual(['🔴 Not rotated']);
  });

  test('is acknowledged in time even if Slack doesn’t say who submitted it', async () => {
    let later = 0;
    let held = false;
    const clock: Clock = {
      now: () => Date.now() + later,
      monotonic: () => performance.now() + later,
      // Speed up only the wait for Slack. Everything else keeps its timeout, even on a busy machine.
      sleep: (milliseconds, signal) => systemClock.sleep(held ? milliseconds / 10 : milliseconds, signal),
    };
    const gate = async (moment: string, { url }: { readonly url: string }): Promise<void> => {
      if (held && moment === 'received' && url.endsWith('/users.info')) await new Promise(() => undefined);
    };
    const { slack, dispatcher } = await openForm('/secret rotate', await startBot({ clock }, { gate }));
    await slack.suggest({ user: robin.user, actionId: 'field:target', value: '' });
    later = 10 * 60_000;
    held = true;
    const sent = await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    expect(sent.kind).toBe('acknowledged');
    expect(JSON.stringify(sent.view?.definition.blocks)).toContain(
      'Slack didn’t confirm your identity in time',
    );
    expect(dispatcher.requests).toEqual([]);
  });
});

describe('buildForm', () => {
  const form = (rawArgs: RawArguments, problems: Readonly<Record<string, string>> = {}) =>
    buildForm({ command: rotate, rawArgs, why: 'Choose: Secret.', problems, channel: channels.platform });

  test('matches the golden file', async () => {
    const view = form(
      { target: 'jellyfin', length: 20, restart: true },
      { target: 'is ambiguous: media/jellyfin, home/jellyfin' },
    );
    expect(brokenViewLimits(view)).toEqual([]);
    await expect(`${JSON.stringify(view, null, 2)}\n`).toMatchFileSnapshot('goldens/form.json');
  });

  test('keeps any given values within Slack’s limits', async () => {
    const string = fc.oneof(
      fc.string(),
      fc.string({ unit: anyCharacter, maxLength: 90 }),
      fc.constant('x'.repeat(4_000)),
    );
    const value = fc.oneof(string, fc.double(), fc.boolean(), fc.array(string, { maxLength: 20 }));
    const rawArgs = fc.record(
      { target: value, properties: value, length: value, kind: value, restart: value, reason: value },
      { requiredKeys: [] },
    );
    const problems = fc.dictionary(fc.constantFrom('target', 'kind', 'other'), string);
    await fc.assert(
      fc.property(rawArgs, problems, (some, wrong) => {
        expect(brokenViewLimits(form(some, wrong))).toEqual([]);
      }),
    );
  });

  test('works for a command without secrets in its fields', () => {
    const view = buildForm({ command: list, rawArgs: {}, why: '', problems: {}, channel: undefined });
    expect(brokenViewLimits(view)).toEqual([]);
  });
});

test('reads any form state as values that its fields allow', async () => {
  const element = fc.dictionary(
    fc.constantFrom('value', 'selected_option', 'selected_options', 'x'),
    fc.jsonValue(),
  );
  const block = fc.oneof(
    fc.constantFrom('field:target', 'field:properties@0a', 'field:length', 'field:restart'),
    fc.string(),
  );
  const view = fc.record({
    id: fc.string(),
    private_metadata: fc.oneof(fc.string(), fc.json()),
    state: fc.record({
      values: fc.dictionary(block, fc.dictionary(fc.string(), fc.oneof(element, fc.jsonValue()))),
    }),
    blocks: fc.array(fc.jsonValue()),
  });
  await fc.assert(
    fc.property(view, (any) => {
      const read = FormPayload.safeParse(any);
      if (!read.success) return;
      readMetadata(read.data);
      const rawArgs = readForm(rotate, read.data);
      expect(Object.keys(rotate.args.shape)).toEqual(expect.arrayContaining(Object.keys(rawArgs)));
    }),
  );
});
