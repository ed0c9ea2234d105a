import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { startGitHost } from '../../../../../playground/git-host/stand-in.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';
import { createChecks } from '../../../../../src/features/init/cli/credential-checks.ts';
import { listenForTest } from '../../../../support/local-network.ts';

async function checkTokenWithout(permission: 'issues' | 'statuses') {
  const github = await startGitHost();
  onTestFinished(() => github.close());
  github.faults.lacks.add(permission);
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const checks = createChecks({ clock: systemClock, log: silentLog, version: '0', signal: call.signal });
  const remote = {
    host: 'github',
    address: github.url,
    repository: RepositoryName.parse(github.repository),
    base: BranchName.parse('main'),
  } as const;
  return checks.git(remote, { token: () => github.botToken }, call);
}

test('init accepts a GitHub token that has only the required permissions', async () => {
  expect(await checkTokenWithout('issues')).toHaveProperty('answer');
});

test('init rejects a GitHub token that lacks a required permission, and names it', async () => {
  const result = await checkTokenWithout('statuses');
  expect(result).not.toHaveProperty('answer');
  expect(JSON.stringify(result)).toContain('Commit statuses');
});

test.each([
  ['Slack bot', 'hvs.made-up-for-this-test', 'starts with xoxb-'],
  ['Slack bot', 'xapp-made-up-for-this-test', 'that is the app-level token'],
  ['Slack app', 'hvs.made-up-for-this-test', 'starts with xapp-'],
  ['github', 'hvs.made-up-for-this-test', 'starts with github_pat_'],
  ['gitea', 'xoxb-made-up-for-this-test', '40 hexadecimal digits'],
  ['gitea', 'github_pat_made_up', '40 hexadecimal digits'],
])('as the %s token, %s is sent nowhere', async (prompt, pasted, words) => {
  const requests: unknown[] = [];
  const server = createServer((request, response) => {
    requests.push(request.url);
    response.writeHead(401).end();
  });
  const address = `http://127.0.0.1:${await listenForTest(server)}`;
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const checks = createChecks({
    clock: systemClock,
    log: silentLog,
    version: '0',
    signal: call.signal,
    slackApiUrl: address,
  });
  const token = () => pasted;
  const git = () =>
    checks.git({ host: prompt, address, repository: 'home/ops', base: 'main' }, { token }, call);
  const slack = { 'Slack bot': () => checks.slackMembers(token), 'Slack app': () => checks.appToken(token) };
  expect(await (slack[prompt] ?? git)()).toEqual({ problem: expect.stringContaining(words) });
  expect(requests).toEqual([]);
});
