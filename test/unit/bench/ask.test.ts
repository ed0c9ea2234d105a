import { expect, test } from 'vitest';
import { ask, timeCompleteAnswer } from '../../load/bench/ask.ts';

/** A Slack that shows this private message after any command. */
function slackShowing(text: string) {
  const listeners = new Set();
  return {
    connections: 1,
    history: [{ ts: '1', versions: [{ text }] }],
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    async say({ user }) {
      for (const listener of listeners) listener({ kind: 'message', ts: '1', onlyFor: user });
      return { kind: 'acknowledged' };
    },
  };
}

test('a list is an answer to `/secret list`', async () => {
  const text = 'All 7 secrets in media are Ready';
  expect(await ask(slackShowing(text), '/secret list media')).toEqual({ text, ms: expect.any(Number) });
});

test.each([
  ['/secret list', '/secret failed with the error "operation_timeout"'],
  ['/secret list', 'Can’t list secrets. You don’t have permission.'],
  ['/secret todo', '/secret failed with the error "operation_timeout"'],
  ['/secret todo', '🟠 Can’t tell whether anything needs attention'],
  ['/secret status synthetic-01/app-00001', 'Can’t show the status of synthetic-01/app-00001.'],
])('%s isn’t timed if Slack shows: %s', async (command, text) => {
  await expect(ask(slackShowing(text), command)).rejects.toThrow('got the wrong answer');
});

test('a list that leaves out Vault paths isn’t timed as a complete one', async () => {
  const slack = slackShowing('All 2517 secrets are Ready. Still reading 2379 Vault paths.');
  await expect(timeCompleteAnswer(slack, '/secret list')).rejects.toThrow('got an incomplete answer');
});
