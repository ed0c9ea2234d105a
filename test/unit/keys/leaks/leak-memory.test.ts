import { expect, test } from 'vitest';
import { dayMs } from '../../../../src/core/time.ts';
import { readLeakMemory, saveLeakMemory } from '../../../../src/keys/leaks/leak-memory.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const start = Date.parse('2030-01-01T00:00:00Z');

function leakAt(at: number) {
  const time = new Date(at).toISOString();
  const metadata = {
    currentVersion: 1,
    versions: [{ version: 1, createdTime: time, state: 'live' }],
    custom: { 'chatelaine-values': `token=1-1|leaked:${time}` },
  };
  return { mount: 'kv', path: `apps/${at}`, metadata };
}

function open() {
  const records = recordsIn(new FakeLeases());
  return (now: number) => ({ records, instance: undefined, clock: { now: () => now } });
}

test.each([
  [365, 1],
  [366, 0],
])('after %i days, the record has %i leaks', async (days, expected) => {
  const at = open();
  await saveLeakMemory(at(start), [leakAt(start)], call);
  await saveLeakMemory(at(start + days * dayMs), [], call);
  expect((await readLeakMemory(at(start), call)).paths).toHaveLength(expected);
});

test('a full record drops its oldest entries, and says up to when', async () => {
  const source = open()(start);
  const all = Array.from({ length: 5_001 }, (_, index) => leakAt(start + index));
  await saveLeakMemory(source, all, call);
  const { paths, droppedUpTo } = await readLeakMemory(source, call);
  expect(paths.length).toBeLessThan(5_000);
  expect(paths.at(-1).path).toBe(all.at(-1).path);
  expect(paths[0].path).toBe(`apps/${Date.parse(droppedUpTo) + 1}`);
});

test('the bot trusts what the CLI has saved under its own name, and the CLI can add to the bot’s record', async () => {
  const leases = new FakeLeases();
  const sourceWith = (bot: string[]) => ({
    records: recordsIn(leases, { keys: { bot, terminal: ['terminal-key'], agent: [] } }),
    instance: undefined,
    clock: { now: () => start },
  });
  const [bot, cli] = [sourceWith(['bot-key']), sourceWith([])];
  await saveLeakMemory(bot, [leakAt(start)], call);
  await saveLeakMemory(cli, [leakAt(start + 1)], call, { id: 'terminal', name: 'root', surface: 'terminal' });
  expect((await readLeakMemory(bot, call)).paths).toHaveLength(2);
});
