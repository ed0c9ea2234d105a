import { describe, expect, test } from 'vitest';
import type { CommandReply } from '../../../../src/core/cards/card.ts';
import { fault } from '../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../support/git-harness.ts';
import { grant, shownText, stranger } from '../../../support/harness.ts';

const url = 'https://github.com/robin/home-ops/pull/1';
const link = { label: 'Open pull request #1', url };

async function proposed(line = 'secret new media/jellyseerr token', options = {}): Promise<GitHarness> {
  const harness = openGitHarness(options);
  expect((await harness.ask(`${line} --category application`)).state).toBe('waiting');
  return harness;
}

function answer(harness: GitHarness, line: string): Promise<CommandReply> {
  const parsed = harness.read(line);
  if (parsed.kind !== 'ready') throw new Error(`can’t parse ${line}`);
  return harness.run(parsed);
}

describe('a pull request that is waiting', () => {
  const pullRequests = [{ number: 1, url, target: 'media/jellyseerr', waitsFor: 'approval' }];

  test.each(['media/jellyseerr', 'jellyseerr', 'kv/media/jellyseerr', 'kv/data/media/jellyseerr'])(
    'is shown by status %s, which still fails',
    async (name) => {
      const before = await answer(openGitHarness(), `secret status ${name}`);
      const { card, facts } = await answer(await proposed(), `secret status ${name}`);
      expect(card).toMatchObject({ title: 'media/jellyseerr hasn’t been created yet', links: [link] });
      expect(facts?.()).toEqual({ error: before.facts?.().error, pullRequests });
    },
  );

  test.each(['secret status media/jellyseerr', 'secret todo'])(
    '%s says if it can’t be checked',
    async (line) => {
      const harness = await proposed();
      harness.gitHost.proposal = () => Promise.reject(fault('forge-denied', 'the token has expired'));
      expect(shownText(await harness.ask(line))).toMatch(/#1 .* can’t be checked: the token has expired/);
    },
  );

  test('isn’t the answer about another name', async () => {
    expect((await (await proposed()).ask('secret status media/ombi')).state).toBe('failure');
  });

  test('is on the to-do list, but isn’t an item', async () => {
    const { card, facts } = await answer(await proposed(), 'secret todo media');
    expect(card).toMatchObject({ state: 'info', links: [link] });
    expect(card?.lines).toContain(
      'Pull request #1 to create “token” in media/jellyseerr is waiting for approval.',
    );
    expect(facts?.()).toMatchObject({ todo: [], pullRequests });
  });

  test.each([
    'secret todo home',
    'secret todo --kind leaked',
    'secret todo --dismissed',
    'secret status media/jellyfin',
  ])('is left out of %s', async (line) => {
    expect(shownText(await (await proposed()).ask(line))).not.toContain('#1');
  });

  test('is shown by the status of the secret that it changes', async () => {
    const harness = await proposed('secret new media/jellyfin cookie');
    expect((await harness.ask('secret status media/jellyfin')).links).toEqual([link]);
  });

  test('is said to need a value after its merge', async () => {
    const harness = await proposed('secret new media/jellyfin cookie --kind typed');
    harness.gitHost.merge(1);
    await harness.follow(() => [...harness.replies.keys()].some((name) => name.endsWith('needs values')));
    expect(shownText(await harness.ask('secret todo'))).toContain('is merged, and is waiting for a value');
  });

  test('isn’t said to need a value while its merge is applied', async () => {
    const harness = await proposed('secret new media/jellyfin cookie --kind typed');
    harness.gitHost.merge(1);
    await harness.follow(() => [...harness.replies.keys()].some((name) => name.endsWith('needs values')));
    harness.vault.overwrite('media/jellyfin', { 'api-key': 'a', cookie: 'b' });
    await harness.follow(() => [...harness.leases.stored.keys()].some((name) => /^op-.{8}a$/.test(name)));
    expect(shownText(await harness.ask('secret todo'))).not.toContain('waiting for a value');
  });

  test.each(['secret status media/jellyseerr', 'secret todo'])(
    'is hidden in %s from someone without access',
    async (line) => {
      const grants = [grant(9, stranger.id, ['read'], ['home'])];
      const harness = await proposed(undefined, { grants });
      expect(shownText(await harness.ask(line, stranger))).not.toContain('#1');
    },
  );
});
