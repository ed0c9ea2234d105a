import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { cancellationId, requestCancellation } from '../../../../src/engine/cancellation.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { admin, clock, grant, mediaPerson, openHarness, shell } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { runOnFakes } from '../../../support/run-line.ts';
import { until } from '../../../support/until.ts';
import { app, call, openNewApp } from '../../features/first-values/new-app.ts';

const path = 'media/jellyfin';
const set = `secret set ${path} api-key`;

function open(options = {}) {
  const harness = openHarness(options);
  onTestFinished(() => harness.operations.close());
  return harness;
}

async function request(harness, line: string, actor = admin) {
  const index = harness.messages.length;
  const result = harness.ask(line, actor);
  result.catch(() => undefined);
  const card = () => harness.messages[index]?.at(-1);
  const button = (label: string) => card()?.actions?.find((each) => each.label.startsWith(label))?.command;
  const press = async (label: string, who = admin) => {
    await until(`the button ${label}`, () => button(label) !== undefined);
    return harness.ask(button(label), who);
  };
  await until('the command', () => card() !== undefined);
  const shows = (words: string) => until(words, () => wordsOf(card()).includes(words));
  const wasAsked = () => JSON.stringify(harness.messages[index]).includes('appeared');
  return { result, card, button, press, shows, wasAsked };
}

const todo = async (harness) => wordsOf(await harness.ask('secret todo media'));

const write = (harness, values = { 'api-key': 'new' }) => harness.vault.overwrite(path, values);

async function openLeaked() {
  const harness = open();
  const locations = { 'chatelaine-locations': 'api-key=shared,smtp=shared' };
  harness.vault.put(path, { 'api-key': 'a', smtp: 'b' }, locations);
  await harness.ask(`secret leaked ${path} --confirm`);
  return harness;
}

const leaks = async (harness) =>
  (await harness.run(harness.read('secret todo --kind leaked'))).facts().todo ?? [];

test('of two requests for one path, only the one whose line ran takes the version', async () => {
  const harness = await openLeaked();
  const [first, second] = [await request(harness, set), await request(harness, `secret set ${path} smtp`)];
  await runOnFakes(harness, wordsOf(second.card()), { piped: 'new\n' });
  expect(wordsOf(await second.result)).not.toContain('confirm who wrote');
  await first.shows('--after 8');
  expect([first.card().state, first.wasAsked(), second.wasAsked()]).toEqual(['working', false, false]);
  expect(await leaks(harness)).toContainEqual(expect.objectContaining({ key: 'api-key', next: 'set' }));
});

test('another request’s receipt renews the line, even if nothing has recorded its version', async () => {
  const harness = open();
  const waiting = await request(harness, set);
  write(harness);
  leaveReceipt(harness, path, '0123abcd');
  await waiting.shows('--after 8');
  expect(waiting.wasAsked()).toBe(false);
});

describe('a version without a receipt', () => {
  async function asked(options = {}) {
    const harness = open(options);
    const waiting = await request(harness, set);
    write(harness);
    await waiting.shows(`Version 8 of kv/${path} appeared. Is it your api-key?`);
    return { harness, ...waiting };
  }

  test('is only delivered after Yes', async () => {
    const { harness, press, result } = await asked();
    expect([harness.cluster.marks, harness.cluster.restarted]).toEqual([[], []]);
    await press('Yes');
    expect((await result).state).toBe('success');
  });

  test('is delivered after a late receipt', async () => {
    const { harness, result } = await asked();
    leaveReceipt(harness, path);
    expect((await result).state).toBe('success');
  });

  test('gets a new line after No', async () => {
    const { harness, press, shows } = await asked();
    await press('No');
    await shows('--after 8');
    expect(harness.cluster.marks).toEqual([]);
    expect(await todo(harness)).toContain('the delivery of v8');
  });

  test('isn’t delivered if its receipt arrives with Cancel', async () => {
    const { harness, card, result } = await asked();
    const { vault, operations } = harness;
    const metadata = vault.metadata.bind(vault);
    vi.spyOn(vault, 'metadata').mockImplementationOnce(async (...args) => {
      const { requestId } = card();
      await requestCancellation({ operations, actor: admin, requestId, replyTo: {}, call }, requestId, path);
      leaveReceipt(harness, path);
      return metadata(...args);
    });
    expect((await result).title).toBe(`Cancelled the request for ${path}`);
    expect(harness.cluster.marks).toEqual([]);
  });

  test('isn’t confirmed by the answer about an earlier one', async () => {
    const { harness, button, shows } = await asked();
    const yes = button('Yes');
    write(harness);
    await shows('Version 9');
    expect(wordsOf(await harness.ask(yes))).toContain('no longer asks about that version');
  });

  test('can’t be confirmed without the request’s permission', async () => {
    const grants = [grant(0, mediaPerson.id, ['read', 'set'], ['home'], ['home/**'])];
    const { harness, press, card, button, result } = await asked({ grants });
    expect((await press('Yes', mediaPerson)).state).toBe('failure');
    const { requestId } = card();
    const subject = `answer ${button('Yes').args.answer.slice(9)}`;
    const forger = { operations: harness.operations, actor: mediaPerson, requestId, replyTo: {}, call };
    await requestCancellation(forger, requestId, subject);
    await press('Cancel');
    expect((await result).title).toBe(`Cancelled the request for ${path}`);
  });

  test('is on the to-do list if nobody answers in time', async () => {
    const { harness, result } = await asked();
    const before = await todo(harness);
    const now = vi.spyOn(clock, 'now').mockImplementation(() => Date.now() + 3_700_000);
    const card = await result.finally(() => now.mockRestore());
    expect(card.title).toContain('wasn’t confirmed');
    expect(wordsOf(card)).toContain('External Secrets may have synced');
    expect([before, await todo(harness)].map((each) => each.includes('the delivery of v8'))).toEqual([
      false,
      true,
    ]);
  });
});

test('a button skips the wait for a receipt', async () => {
  const harness = open();
  const monotonic = vi.spyOn(clock, 'monotonic').mockReturnValue(clock.monotonic());
  onTestFinished(() => monotonic.mockRestore());
  const waiting = await request(harness, set);
  await waiting.press('I wrote it');
  write(harness);
  await waiting.shows('appeared');
});

test('a version that a freeze stops is on the to-do list', async () => {
  const harness = open();
  const { result } = await request(harness, set);
  await harness.ask('secret freeze media --reason maintenance');
  write(harness);
  leaveReceipt(harness, path);
  expect((await result).state).toBe('warning');
  await harness.ask('secret thaw media');
  expect(await todo(harness)).toContain('the delivery of v8');
});

describe('an undo', () => {
  const [line, actor] = [`secret undo ${path}`, admin];

  test('needs no answer', async () => {
    const harness = open();
    const { result } = await request(harness, line, actor);
    write(harness);
    expect((await result).state).toBe('success');
  });

  test('asks if another request waits for its path', async () => {
    const harness = open();
    const [waiting, other] = [await request(harness, line, actor), await request(harness, set)];
    write(harness);
    await waiting.press('Yes');
    expect((await waiting.result).state).toBe('success');
    await other.shows('--after 8');
  });
});

describe('a terminal’s request', () => {
  test('asks about a version without a receipt, and continues after a Yes', async () => {
    const harness = open();
    const { press, result } = await request(harness, set, shell);
    write(harness);
    await press('Yes');
    expect((await result).state).toBe('success');
  });

  test('exits with 3 if nobody answers, and neither delivers nor closes a leak', async () => {
    const harness = await openLeaked();
    const before = await leaks(harness);
    const { shows, result } = await request(harness, `${set} smtp`, shell);
    write(harness, { 'api-key': 'a', smtp: 'b', level: 'debug' });
    await shows('appeared');
    const monotonic = clock.monotonic.bind(clock);
    const later = vi.spyOn(clock, 'monotonic').mockImplementation(() => monotonic() + 3 * 60_000);
    onTestFinished(() => later.mockRestore());
    expect(await result).toMatchObject({
      state: 'warning',
      title: expect.stringContaining('wasn’t confirmed'),
    });
    expect(harness.cluster.restarted).toEqual([]);
    expect(await leaks(harness)).toHaveLength(before.length);
    expect(await todo(harness)).toContain('the delivery of v8');
  });

  test('closes a leak with a receipt', async () => {
    const harness = await openLeaked();
    const { result } = await request(harness, `${set} smtp`, shell);
    write(harness, { 'api-key': 'new', smtp: 'new' });
    leaveReceipt(harness, path);
    await result;
    expect((await leaks(harness)).filter(({ next }) => next === 'set' || next === 'inspect')).toEqual([]);
  });
});

describe('a copy without a receipt', () => {
  async function copy(reads: readonly string[], actor) {
    const { harness } = openNewApp(reads);
    harness.cluster.containers.delete(app);
    const waiting = await request(harness, `secret new ${app} --copy`, actor);
    harness.vault.overwrite(app, { JWT_SECRET: 'old' });
    return { harness, ...waiting };
  }

  test('restarts nothing until a person says that every key is there', async () => {
    const { harness, shows, press, result } = await copy([app], admin);
    await shows('Is every key there?');
    harness.vault.overwrite(app, { JWT_SECRET: 'old', ADMIN_PASSWORD: 'old' });
    await shows('Version 2');
    expect([harness.cluster.marks, harness.cluster.restarted]).toEqual([[], []]);
    await press('Yes');
    expect([(await result).state, harness.cluster.restarted]).toEqual(['success', [app]]);
  });

  test('is asked about in a terminal too', async () => {
    const { harness, shows } = await copy(['#JWT_SECRET'], shell);
    await shows('Is every key there?');
    expect(harness.cluster.restarted).toEqual([]);
  });
});

test('first values generate nothing until the version is confirmed', async () => {
  const { harness, offer, stored } = openNewApp(['#OPENAI_API_KEY', '#JWT_SECRET']);
  const waiting = await request(harness, (await offer()).actions[0].command.line);
  harness.vault.overwrite(app, { OTHER: 'x' });
  await waiting.shows('--after 1');
  harness.vault.overwrite(app, { OPENAI_API_KEY: 'sk' });
  await waiting.shows('Is it your OPENAI_API_KEY?');
  expect(stored()).toEqual({ OPENAI_API_KEY: 'sk' });
  await waiting.press('Yes');
  await waiting.result;
  expect(stored()).toHaveProperty('JWT_SECRET');
});

test.each([admin, shell])('a repeated request of $id replaces the first', async (actor) => {
  const harness = open();
  const [first, second] = [await request(harness, set, actor), await request(harness, set, actor)];
  write(harness);
  await second.press('Yes');
  expect((await second.result).state).toBe('success');
  expect(wordsOf(await first.result)).toContain('has replaced this one');
});

test('a receipt doesn’t speak for a newer version', async () => {
  const harness = open();
  const { shows } = await request(harness, set);
  write(harness);
  leaveReceipt(harness, path);
  write(harness);
  await shows(`Version 9 of kv/${path} appeared`);
});

async function waitInShell(options = {}) {
  const harness = open(options);
  const looks = vi.spyOn(harness.vault, 'metadata');
  const { card, result } = await request(harness, set, shell);
  looks.mockClear();
  await until('the wait', () => looks.mock.calls.length > 2);
  async function stop(): Promise<string> {
    await harness.operations.close();
    return result.then(wordsOf, (error) => `${error.state} ${error.next}`);
  }
  return { harness, card, stop };
}

const ctrlC = { wasCtrlC: () => true };

test.each([
  [false, 'closed', 'The request was cancelled'],
  [true, 'missing', 'will resume'],
])('Ctrl-C only cancels the wait before a write (written: %s)', async (isWritten, expected, words) => {
  const { harness, card, stop } = await waitInShell(ctrlC);
  if (isWritten) write(harness);
  const text = await stop();
  expect(await harness.operations.journalState(cancellationId(card().requestId, path), call)).toBe(expected);
  expect(text).toContain(words);
  expect(text.includes('will resume')).toBe(isWritten);
});

test('Ctrl-C promises nothing if its cancellation may not have been stored', async () => {
  const { harness, stop } = await waitInShell(ctrlC);
  vi.spyOn(harness.leases, 'create').mockRejectedValue(new Error('no answer'));
  expect(await stop()).toContain('couldn’t confirm that the request was cancelled');
});

test('after any other stop, a bot pod delivers the value of a line that is run later', async () => {
  const { harness, card, stop } = await waitInShell({ wasCtrlC: () => false });
  const line = wordsOf(card());
  expect(await stop()).toContain('A bot pod will resume');
  await runOnFakes(harness, line, { piped: 'new\n' });
  open({ over: harness });
  await until('the result', () => card().state !== 'working');
  expect(card().state).toBe('success');
});
