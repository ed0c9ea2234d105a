import { expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../../../playground/http-stand-in.ts';
import { connectGit } from '../../../../../../src/adapters/clients/git/connect.ts';
import { BranchName, RepositoryName } from '../../../../../../src/core/names/git.ts';
import { CommitId } from '../../../../../../src/core/names/names.ts';
import { fastClock } from '../../vault/fake-clock.ts';

test('a comparison isn’t cached, because its diff may contain a secret', async () => {
  const etags: unknown[] = [];
  const server = await startHttpStandIn('host', ({ headers }) => {
    etags.push(headers['if-none-match']);
    return { status: 200, body: { status: 'ahead' }, headers: { etag: '"1"' } };
  });
  const adapter = connectGit({
    host: 'github',
    address: server.url,
    repository: RepositoryName.parse('owner/cluster'),
    base: BranchName.parse('main'),
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => 'token' },
    clock: fastClock,
    version: '0',
  });
  onTestFinished(() => adapter.close().then(() => server.close()));
  const commits = { ancestor: CommitId.parse('a'.repeat(40)), of: CommitId.parse('b'.repeat(40)) };
  const call = { signal: new AbortController().signal, requestId: 'r' };
  await adapter.gitHost.isDescendant(commits, call);
  await adapter.gitHost.isDescendant(commits, call);
  expect(etags).toEqual([undefined, undefined]);
});
