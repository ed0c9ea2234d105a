import { expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import { connectGit } from '../../../../../src/adapters/clients/git/connect.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };

const pull = {
  number: 1,
  html_url: 'https://host/1',
  title: 't',
  state: 'open',
  created_at: 'then',
  updated_at: 'then',
  head: { ref: 'chatelaine/x', sha: 'a'.repeat(40) },
  base: { ref: 'main' },
};

/** A pull request with an approval, then this many comments, then a request for changes. */
async function hostWithReviews(comments: number) {
  const states = ['APPROVED', ...Array.from({ length: comments }, () => 'COMMENTED'), 'CHANGES_REQUESTED'];
  const reviews = states.map((state, index) => ({
    id: index + 1,
    state,
    user: { login: state === 'COMMENTED' ? 'requester' : 'reviewer' },
    commit_id: 'a'.repeat(40),
    submitted_at: new Date(index * 1000).toISOString(),
  }));
  const server = await startHttpStandIn('host', ({ url }) => {
    if (url.endsWith('/pulls/1')) return { status: 200, body: pull };
    if (url.includes('/activity')) return { status: 200, body: [] };
    const query = new URL(url, 'http://host').searchParams;
    const [page, size] = [Number(query.get('page')), Number(query.get('per_page'))];
    return { status: 200, body: reviews.slice((page - 1) * size, page * size) };
  });
  const adapter = connectGit({
    host: 'github',
    address: server.url,
    repository: RepositoryName.parse('owner/cluster'),
    base: BranchName.parse('main'),
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => 'token' },
    clock: systemClock,
    version: '0',
  });
  onTestFinished(async () => {
    await adapter.close();
    await server.close();
  });
  return adapter.gitHost;
}

test('reads a withdrawn approval on the last allowed page', async () => {
  const host = await hostWithReviews(1_997);
  expect((await host.reviews(1, call)).at(-1)).toMatchObject({
    by: 'reviewer',
    verdict: 'changes-requested',
  });
});

test('fails instead of returning an approval whose withdrawal is beyond the page limit', async () => {
  const host = await hostWithReviews(1_999);
  await expect(host.reviews(1, call)).rejects.toMatchObject({
    code: 'forge-unexpected',
    problem: expect.stringContaining('more than the bot can check'),
  });
});
