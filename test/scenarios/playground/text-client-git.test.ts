import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../playground/git-host/stand-in.ts';
import { standInHost } from '../../../playground/git-host/stand-in-website.ts';
import { readGitLine, readOptions } from '../../../playground/options.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { actByLine } from '../../../playground/text-client.ts';

test('parses commands and actions in the order given', () => {
  const { lines } = readOptions(['--say', '/secret new', '--git', 'approve', '--say', '/secret list']);
  expect(lines).toEqual([
    { kind: 'say', text: '/secret new' },
    { kind: 'git', line: { act: 'approve', login: 'ada' } },
    { kind: 'say', text: '/secret list' },
  ]);
});

test('parses an action with an optional target and user', () => {
  expect(readGitLine('merge #12 as sam')).toEqual({ act: 'merge', number: 12, login: 'sam' });
  expect(readGitLine(' close 3 ')).toEqual({ act: 'close', number: 3, login: 'ada' });
  for (const wrong of ['', 'destroy', 'approve as nobody', 'approve everything']) {
    expect(() => readGitLine(wrong)).toThrow('--git takes show, approve, push, merge, close');
  }
});

describe('on the Git host', () => {
  let forge: GitHostStandIn;
  let slack: SlackStandIn;
  beforeAll(async () => {
    [forge, slack] = await Promise.all([startGitHost(), startSlack()]);
    await forge.as('robin').push('idea', { 'README.md': '# Homelab\n\nA change.\n' });
    await fetch(`${forge.url}/api/v3/repos/${forge.repository}/pulls`, {
      method: 'POST',
      headers: { authorization: `Bearer ${forge.botToken}` },
      body: JSON.stringify({ title: 'An idea', head: 'idea', base: 'main' }),
    });
  });
  afterAll(() => Promise.all([forge.close(), slack.close()]));

  async function act(line: string): Promise<{ readonly good: boolean; readonly said: string }> {
    const said: string[] = [];
    const write = (text: string): void => void said.push(text);
    const conversation = { slack, user: people.requester, channel: channels.platform, write };
    const good = await actByLine(standInHost(forge), conversation, readGitLine(line));
    return { good, said: said.join('\n') };
  }

  test('shows a pull request’s changes, is refused like any user, and merges', async () => {
    forge.required.add('build');
    const shown = await act('show');
    expect(shown.good).toBe(true);
    expect(shown.said).toMatch(/^#1 An idea \(open\)\n/);
    expect(shown.said).toContain('… build (required): not set yet');
    expect(shown.said).toMatch(/README\.md \+1 -1\n[^]*- The cluster, as Flux runs it\.\n +\+ A change\./);
    expect(await act('merge')).toEqual({
      good: false,
      said: expect.stringContaining('Git host error: Required status check'),
    });
    forge.as('ada').setStatus(forge.pulls()[0]?.head ?? '', 'build', 'success');
    expect((await act('merge as sam')).good).toBe(true);
    expect((await act('show #1')).said).toMatch(/^#1 An idea \(merged\)\n[^]*\+ A change\./);
    expect(await act('approve')).toEqual({ good: false, said: 'There is no open pull request.' });
    expect((await act('close #1')).said).toContain('pull request #1 is merged');
  });
});
