import { expect, test } from 'vitest';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';

function open(key: string) {
  const worker = new FakeWorker();
  worker.ambiguousPaths = [
    {
      list: 'checks',
      entry: 'worker.checks[0]',
      written: `kv/data/${path}`,
      readAs: `kv/data/${path}`,
      mount: 'kv',
      path,
      key,
    },
  ];
  return openHarness({ worker });
}

test('a key that a check may have been meant for isn’t verified', async () => {
  const harness = open('api-key');
  for (const line of [`secret rotate ${path} api-key`, `secret sync ${path}`, `secret status ${path}`]) {
    const card = await harness.ask(line);
    expect(card.state, line).not.toBe('success');
    expect(wordsOf(card), line).toContain('in worker.checks[0] is ambiguous');
  }
});

test('other keys of the path aren’t affected', async () => {
  expect((await open('api').ask(`secret rotate ${path} api-key`)).state).toBe('success');
});

test.each([`rotate ${path} api-key`, `revoke ${path}`, `leaked ${path}`])(
  'if %s can’t do its work, the message names the entry and the spelling that fixes it',
  async (line) => {
    const harness = open('api-key');
    await harness.ask(`secret policy ${path} api-key --location external`);
    expect(wordsOf(await harness.ask(`secret ${line}`))).toMatch(
      /worker\.checks\[0\].*its path to kv\/media\/jellyfin/,
    );
  },
);
