import { expect, onTestFinished, test } from 'vitest';
import { startGitHost } from '../../../../../playground/git-host/stand-in.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';
import { createChecks } from '../../../../../src/features/init/cli/credential-checks.ts';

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
