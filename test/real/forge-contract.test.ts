import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectGit, type GitAdapter } from '../../src/adapters/clients/git/connect.ts';
import { Transport } from '../../src/adapters/clients/http.ts';
import { systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import { BranchName, RepoPath, RepositoryName } from '../../src/core/names/git.ts';
import { CommitId } from '../../src/core/names/names.ts';
import { gitPermissions } from '../../src/core/ports/git-permissions.ts';
import { createChecks } from '../../src/features/init/cli/credential-checks.ts';
import type { ContractForge, Token } from '../scenarios/contract/forge/contract-forge.ts';
import { runForgeContract } from '../scenarios/contract/forge/run-contract.ts';
import { sendInRounds } from '../support/send-in-rounds.ts';
import { personOn } from './gitea-person.ts';
import { makeBareRepository } from './servers/bare-repository.ts';
import { type ForgeRepository, type Gitea, startGitea } from './servers/gitea.ts';
import { whyNot } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';

const missing = await whyNot('gitea');
let processes: Processes | undefined;
let gitea: Gitea;
let repository: ForgeRepository;
let at: string;
let tokens: Readonly<Record<Token, string>>;
const base = BranchName.parse('main');
/** More entries than fit in one page of a Gitea tree. */
const many = Array.from({ length: 1_200 }, (_, index) => `file-${index}.yaml`);

function connect(
  token: Token | { readonly token: string },
  transport?: Pick<Transport, 'send' | 'close'>,
): GitAdapter {
  return connectGit({
    host: 'gitea',
    address: gitea.address,
    repository: RepositoryName.parse(repository.path),
    base,
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => (typeof token === 'string' ? tokens[token] : token.token) },
    clock: systemClock,
    version: '0',
    ...(transport === undefined ? {} : { transport }),
  });
}

describe.skipIf(missing !== false)('a real Gitea', () => {
  beforeAll(async () => {
    processes = await openProcesses();
    gitea = await startGitea(processes);
    const bare = await makeBareRepository(join(processes.folder, 'contract.git'));
    const files = { 'README.md': 'home\n', 'apps/a.yaml': 'a: 1\n', 'apps/b.yaml': 'b: 1\n' };
    await bare.commit('main', 'Begin', files);
    await bare.commit('many', 'Begin', Object.fromEntries(many.map((name) => [`many/${name}`, 'x: 1\n'])));
    repository = await gitea.push('contract', bare.folder);
    at = `repos/${repository.path}`;
    for (const { name } of [gitea.bot, gitea.reviewer]) {
      await gitea.admin.need('PUT', `${at}/collaborators/${name}`, { permission: 'write' });
    }
    const narrow = await gitea.narrow(gitea.bot, ['read:repository', 'read:user', 'read:issue']);
    const unlabelled = await gitea.narrow(gitea.bot, ['write:repository', 'read:user', 'read:issue']);
    tokens = {
      // The contract runs with exactly the scopes that `init` asks for.
      bot: (await gitea.narrow(gitea.bot, gitPermissions.gitea)).token,
      unlabelled: unlabelled.token,
      reader: narrow.token,
      owner: gitea.admin.token,
      unknown: 'unknown',
    };
  });
  afterAll(() => processes?.stop());

  test('reads both pages of a large tree, and lists directories without further requests', async () => {
    const { transport, rounds } = sendInRounds(new Transport());
    const { gitHost: forge, close } = connect('bot', transport);
    const call = { signal: new AbortController().signal, requestId: 'r-pages' };
    const head = (await forge.head(BranchName.parse('many'), call)) ?? expect.fail('no branch');
    const found = await forge.listFolder(RepoPath.parse('many'), head, call);
    expect(found?.map(({ name }) => name)).toEqual(many.toSorted());
    expect(await forge.listFolder('', head, call)).toEqual([{ name: 'many', kind: 'folder' }]);
    expect((await forge.listFiles(head, call))?.map(({ path }) => path).toSorted()).toEqual(
      many.map((name) => `many/${name}`).toSorted(),
    );
    await close();
    const trees = `${gitea.address}/api/v1/${at}/git/trees/${head}?recursive=1`;
    expect(rounds.slice(1).map((round) => round.map(({ url }) => url))).toEqual([
      [trees],
      [`${trees}&page=2`],
    ]);
  });

  describe('the token scopes that init asks for', () => {
    const call = { signal: new AbortController().signal, requestId: 'r-scopes' };
    async function check(scopes: readonly string[]) {
      const { token } = await gitea.narrow(gitea.bot, scopes);
      const checks = createChecks({ clock: systemClock, log: silentLog, version: '0', signal: call.signal });
      const remote = {
        host: 'gitea',
        address: gitea.address,
        repository: RepositoryName.parse(repository.path),
        base,
      } as const;
      return checks.git(remote, { token: () => token }, call);
    }

    test('are accepted', async () => {
      expect(await check(gitPermissions.gitea)).toEqual({ answer: { canProtect: true } });
    });

    test.each(gitPermissions.gitea)('are rejected without %s, and the error names it', async (scope) => {
      const readOnly = scope.startsWith('write:') ? [scope.replace('write:', 'read:')] : [];
      const result = await check([...gitPermissions.gitea.filter((each) => each !== scope), ...readOnly]);
      // The first sentence has the missing scope. The advice after it lists them all.
      expect('problem' in result && result.problem.split('. ')[0]?.match(/(?:read|write):[a-z]+/g)).toEqual([
        scope,
      ]);
    });
  });

  test('checks ancestry on versions that can’t compare commits', async () => {
    const real = new Transport();
    const { gitHost, close } = connect('bot', {
      send: (request) =>
        real.send({
          ...request,
          url: request.url.replace(/\/compare\/.*/, '/compare/missing...missing-too'),
        }),
      close: () => real.close(),
    });
    const call = { signal: new AbortController().signal, requestId: 'r-ancestry' };
    const parent = (await gitHost.head(base, call)) ?? expect.fail('no base');
    const files = [{ path: RepoPath.parse('apps/ancestry.yaml'), text: 'x: 1\n' }];
    const branch = BranchName.parse('chatelaine/old-ancestry');
    const { commit } = await gitHost.commit({ branch, parent, message: 'x\n', files }, call);
    const unknown = CommitId.parse('1'.repeat(40));
    expect(await gitHost.isDescendant({ ancestor: parent, of: commit }, call)).toBe(true);
    expect(await gitHost.isDescendant({ ancestor: commit, of: parent }, call)).toBe(false);
    expect(await gitHost.isDescendant({ ancestor: unknown, of: commit }, call)).toBe(false);
    expect(await gitHost.isDescendant({ ancestor: parent, of: unknown }, call)).toBe(false);
    await close();
  });

  runForgeContract('Gitea', (): ContractForge => {
    return {
      base,
      botLogin: gitea.bot.name,
      closesInArchive: true,
      reviewer: personOn(at, gitea.reviewer),
      connect: (token) => connect(token),
      async addHook(url) {
        const config = { url, content_type: 'json', secret: randomBytes(16).toString('hex') };
        const hook = { type: 'gitea', active: true, events: ['pull_request'], config };
        await gitea.admin.need('POST', `${at}/hooks`, hook);
      },
      setArchived: (archived) => gitea.admin.need('PATCH', at, { archived }),
    };
  });
});
