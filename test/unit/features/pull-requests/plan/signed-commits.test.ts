import { expect, test } from 'vitest';
import { notesAfterMerge } from '../../../../../src/repository/notes.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const line = 'secret new media/jellyseerr api-key';

test('a pull request warns until its merge that commits must be signed', async () => {
  const harness = openGitHarness();
  harness.gitHost.requiresSignatures = true;
  expect(wordsOf(await harness.ask(line))).toMatch(
    /waiting for approval[^]*requires signed commits.*GitHub App/,
  );
  const [{ record }] = await harness.proposals.list({
    signal: new AbortController().signal,
    requestId: 'test',
  });
  expect(notesAfterMerge(record.progress)).toEqual([]);
});

test('a pull request is opened without the warning if the rules can’t be read', async () => {
  const harness = openGitHarness();
  harness.gitHost.fails.set('lacksRequiredSignature', [gitHostFault('forge-unreachable')]);
  const words = wordsOf(await harness.ask(line));
  expect(words).toContain('waiting for approval');
  expect(words).not.toContain('signed commits');
});
