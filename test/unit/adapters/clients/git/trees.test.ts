import { afterEach, describe, expect, test } from 'vitest';
import { type Received, type Reply, startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import { connectGit } from '../../../../../src/adapters/clients/git/connect.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import { BranchName, RepoPath, RepositoryName } from '../../../../../src/core/names/git.ts';
import { CommitId } from '../../../../../src/core/names/names.ts';
import type { GitHost } from '../../../../../src/core/ports/git-host.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { fastClock } from '../vault/fake-clock.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const commit = CommitId.parse('a'.repeat(40));
const apps = RepoPath.parse('apps');
const open: { close(): Promise<void> }[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((each) => each.close()));
});

type Answers = (received: Received) => Reply | Promise<Reply>;

/** A host that returns this tree response, and has one file in every directory. */
async function world(tree: Answers) {
  const asked: Received[] = [];
  const server = await startHttpStandIn('host', (received) => {
    asked.push(received);
    if (received.url.includes('/git/trees/')) return tree(received);
    return { status: 200, body: [{ name: 'alone.yaml', type: 'file' }] };
  });
  const adapter = connectGit({
    host: 'gitea',
    address: server.url,
    repository: RepositoryName.parse('owner/cluster'),
    base: BranchName.parse('main'),
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => 'token' },
    clock: fastClock,
    version: '0',
  });
  open.push(adapter, server);
  const trees = () => asked.filter(({ url }) => url.includes('/git/trees/'));
  return { gitHost: adapter.gitHost, asked, trees };
}

const sha = 'b'.repeat(40);
const blob = (path: string, mode = '100644') => ({ path, mode, type: 'blob', sha });
const folder = (path: string) => ({ path, mode: '040000', type: 'tree', sha });
const whole = (...tree: readonly object[]): Reply => ({ status: 200, body: { tree, truncated: false } });
const withoutTree = [{ name: 'alone.yaml', kind: 'file' }];

function names(gitHost: GitHost, path: RepoPath | '', at = commit): Promise<readonly string[] | undefined> {
  return gitHost.listFolder(path, at, call).then((entries) => entries?.map(({ name }) => name));
}

describe('the tree of a commit', () => {
  test('is requested once for simultaneous and later callers', async () => {
    const { gitHost, asked } = await world(() => ({
      ...whole(folder('apps'), blob('apps/a.yaml')),
      headers: { etag: '"1"' },
    }));
    expect(await Promise.all([names(gitHost, ''), names(gitHost, apps)])).toEqual([['apps'], ['a.yaml']]);
    expect(await names(gitHost, apps)).toEqual(['a.yaml']);
    expect(await gitHost.readFile(RepoPath.parse('apps/none.yaml'), commit, call)).toBeUndefined();
    expect(asked).toHaveLength(1);
  });

  test('is cached for a few commits, and not cached again by ETag', async () => {
    const { gitHost, trees } = await world(() => ({ ...whole(blob('a.yaml')), headers: { etag: '"1"' } }));
    for (const digit of ['a', '1', '2', '3', '4', 'a']) {
      expect(await names(gitHost, '', CommitId.parse(digit.repeat(40)))).toEqual(['a.yaml']);
    }
    expect(trees()).toHaveLength(6);
    expect(trees().filter(({ headers }) => 'if-none-match' in headers)).toEqual([]);
  });

  test('distinguishes symbolic links, submodules and executables', async () => {
    const { gitHost } = await world(() =>
      whole(
        blob('run.sh', '100755'),
        blob('link', '120000'),
        { path: 'other', mode: '160000', type: 'commit', sha },
        folder('apps'),
      ),
    );
    expect(await gitHost.listFolder('', commit, call)).toEqual([
      { name: 'apps', kind: 'folder' },
      { name: 'link', kind: 'other' },
      { name: 'other', kind: 'other' },
      { name: 'run.sh', kind: 'file' },
    ]);
    expect(await names(gitHost, RepoPath.parse('link'))).toBeUndefined();
    expect(await names(gitHost, RepoPath.parse('other'))).toBeUndefined();
  });

  const paths = Array.from({ length: 7 }, (_, index) => blob(`${index}.yaml`));
  /** This is how Gitea responds. */
  const paged =
    (size: number, total = paths.length): Answers =>
    ({ url }) => {
      const page = Number(new URL(url, 'http://host').searchParams.get('page') ?? 1);
      const tree = paths.slice((page - 1) * size, page * size);
      return {
        status: 200,
        body: { tree, page, total_count: total, truncated: page * size < total },
      };
    };

  test('is assembled from multiple pages', async () => {
    const { gitHost, asked } = await world(paged(3));
    expect(await names(gitHost, '')).toEqual(paths.map(({ path }) => path));
    expect(asked).toHaveLength(3);
  });

  test.each([
    ['says that it was cut', () => ({ status: 200, body: { tree: paths, truncated: true } }), 1],
    ['has it in too many pages', paged(3, 31), 1],
    ['has not all of it in its pages', paged(3, 12), 4],
  ] as const)('falls back to listing each directory if the host %s', async (_, answers, most) => {
    const { gitHost, trees } = await world(answers);
    expect(await gitHost.listFolder(apps, commit, call)).toEqual(withoutTree);
    expect(await gitHost.listFolder('', commit, call)).toEqual(withoutTree);
    expect(trees()).toHaveLength(most);
  });

  test.each([400, 404, 409])('is requested again after status %i', async (status) => {
    const { gitHost, trees } = await world(() => ({ status, body: { message: 'sha not found' } }));
    expect(await gitHost.listFolder(apps, commit, call)).toEqual(withoutTree);
    expect(await gitHost.listFolder(apps, commit, call)).toEqual(withoutTree);
    expect(trees()).toHaveLength(2);
  });

  test('fails for all waiting callers if it can’t be read, and is requested again', async () => {
    let isDown = true;
    const { gitHost, trees } = await world(() => (isDown ? { status: 500 } : whole(blob('a.yaml'))));
    const outcomes = await Promise.allSettled([names(gitHost, ''), names(gitHost, apps)]);
    for (const outcome of outcomes) {
      expect(outcome).toMatchObject({ status: 'rejected', reason: { code: 'forge-unreachable' } });
    }
    expect(trees()).toHaveLength(3);
    isDown = false;
    expect(await names(gitHost, '')).toEqual(['a.yaml']);
  });

  test('is requested again if the first caller aborts, and other callers can abort independently', async () => {
    const [first, second] = [Promise.withResolvers<Reply>(), Promise.withResolvers<Reply>()];
    const arrived = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const { gitHost, trees } = await world(() => {
      const turn = trees().length - 1;
      arrived[turn]?.resolve();
      return (turn === 0 ? first : second).promise;
    });
    const [asking, waiting] = [new AbortController(), new AbortController()];
    const reason = fault('stopping');
    const asker = gitHost.listFolder('', commit, { ...call, signal: asking.signal });
    await arrived[0]?.promise;
    const patient = names(gitHost, '');
    const fast = gitHost.listFolder('', commit, { ...call, signal: waiting.signal });
    waiting.abort(reason);
    await expect(fast).rejects.toBe(reason);
    asking.abort(reason);
    await expect(asker).rejects.toBe(reason);
    await arrived[1]?.promise;
    second.resolve(whole(blob('a.yaml')));
    expect(await patient).toEqual(['a.yaml']);
    first.resolve(whole());
  });
});
