import { expect, test } from 'vitest';
import { waitForBranch } from '../../../../../src/adapters/clients/git/new-branch.ts';
import { CommitId } from '../../../../../src/core/names/names.ts';
import { manualClock } from '../../../interfaces/slack/manual-clock.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };

test('one slow 404 doesn’t make a new branch count as missing', async () => {
  const clock = manualClock();
  const head = CommitId.parse('a'.repeat(40));
  const answers = [undefined, head];
  const read = () => clock.sleep(8_000).then(() => answers.shift());
  const found = waitForBranch(clock, read, call);
  await clock.advance(20_000);
  expect(await found).toBe(head);
});

test('a branch that a fast host doesn’t have counts as missing within three seconds', async () => {
  const clock = manualClock();
  const found = waitForBranch(clock, async () => undefined, call);
  await clock.advance(3_000);
  expect(await Promise.race([found, Promise.resolve('waiting')])).toBeUndefined();
});
