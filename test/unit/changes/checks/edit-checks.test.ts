import { expect, test } from 'vitest';
import { openGitHarness } from '../../../support/git-harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

test.each(['secret new media/jellyfin another-key', 'secret remove media/jellyfin api-key --confirm'])(
  '`%s` opens no pull request for a store with version v1',
  async (line) => {
    const harness = openGitHarness();
    const reader = harness.cluster.externalSecrets().find(({ name }) => name === 'jellyfin');
    harness.cluster.add({ ...reader!, hasV1Store: true });
    expect(wordsOf(await harness.ask(line))).toContain('can’t edit entries for such a store');
    expect(harness.gitHost.did).toEqual([]);
  },
);
