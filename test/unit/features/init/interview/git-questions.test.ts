import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  describeGitPermissions,
  gitPermissions,
  labelPermission,
} from '../../../../../src/core/ports/git-permissions.ts';
import { parseGitRemote } from '../../../../../src/features/init/configuration.ts';
import type { Prompt } from '../../../../../src/features/init/interview/prompt.ts';
import { askAlerts, askGit, askGitHost } from '../../../../../src/features/init/interview/questions.ts';

/** A prompt that gives the same answer to every question, skips secrets, and records the hints. */
function answering(typed: string) {
  const hints: string[] = [];
  const prompt = {
    async ask({ hint, read }) {
      hints.push(hint);
      return (await read(typed)).answer;
    },
    askSecret: async ({ hint }) => void hints.push(hint),
  };
  return { prompt: prompt as unknown as Prompt, hints };
}

test.each([
  ['ssh://git@ssh.github.com:443/ada/ops.git', 'https://github.com'],
  ['git@ssh.github.com:ada/ops.git', 'https://github.com'],
  ['acme@acme.ghe.com:ada/ops.git', 'https://acme.ghe.com'],
  ['https://acme.ghe.com/ada/ops', 'https://acme.ghe.com'],
])('the remote %s is recognised as GitHub at %s', async (url, address) => {
  const { prompt, hints } = answering('gitea');
  expect(await askGitHost(prompt, parseGitRemote(url) ?? expect.fail('not parsed'))).toEqual({
    host: 'github',
    address,
    repository: 'ada/ops',
  });
  expect(hints).toEqual([]);
});

test.each([
  ['github', 'token'],
  ['github', 'app'],
  ['gitea', 'token'],
] as const)('the prompt for a %s %s lists the required permissions', async (host, method) => {
  const { prompt, hints } = answering(method);
  const remote = { host, address: 'https://git.example.org', repository: 'ada/ops', base: 'main' };
  await askGit(prompt, {} as never, { remote } as never);
  expect(hints.join('\n')).toContain(describeGitPermissions(host));
});

test('the documentation lists the same permissions', () => {
  const page = readFileSync(new URL('../../../../../docs/git-host.md', import.meta.url), 'utf8');
  for (const permissions of Object.values(gitPermissions))
    expect(page).toContain(permissions.map((each) => `\`${each}\``).join(', '));
  expect(page).toContain(`\`${labelPermission}\``);
});

test('an Enterprise Grid channel link is accepted for alerts', async () => {
  const { prompt } = answering('https://app.slack.com/client/E0ACME001/C0ALERTS01');
  expect(await askAlerts(prompt)).toBe('C0ALERTS01');
});
