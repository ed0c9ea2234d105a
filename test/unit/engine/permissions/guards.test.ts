/** Permission checks for user pairs, agents and pull requests. */

import { describe, expect, test, vi } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { admin, grant, mediaPerson, openHarness, shownText, stranger } from '../../../support/harness.ts';
import { addUsersInTurn } from '../../../support/users-in-turn.ts';

describe.each([
  ['the path', ['database/static-creds/*']],
  ['the active role', ['home/**', 'database/static-creds/wallabag-b']],
  ['the idle role', ['home/**', 'database/static-creds/wallabag-a']],
])('a user pair switch without permission for %s', (_missing, paths) => {
  function openWithGrant() {
    const harness = openHarness({ grants: [grant(3, mediaPerson.id, ['read', 'rotate'], ['home'], paths)] });
    addUsersInTurn(harness);
    return harness;
  }

  test('is refused before an operation is started', async () => {
    const harness = openWithGrant();
    const start = vi.spyOn(harness.operations, 'start');
    expect((await harness.ask('secret rotate home/wallabag', mediaPerson)).state).toBe('failure');
    expect(start).not.toHaveBeenCalled();
  });

  test('is refused by the operation itself, if it was planned with more permissions', async () => {
    const harness = openWithGrant();
    const start = harness.operations.start.bind(harness.operations);
    const spy = vi
      .spyOn(harness.operations, 'start')
      .mockImplementation((request) => start({ ...request, actor: mediaPerson }));
    const card = await harness.ask('secret rotate home/wallabag', admin);
    expect(spy).toHaveBeenCalledOnce();
    expect(card.state).toBe('failure');
    expect(harness.vault.writes).toEqual([]);
    expect(harness.vault.rotations.size).toBe(0);
  });
});

test.each(['--confirm', '--location vault-only'])(
  'an agent can preview a leak, but not add %s',
  async (flag) => {
    const agent: Actor = { id: 'agent', name: 'agent', surface: 'terminal' };
    const harness = openHarness({ grants: [grant(3, agent.id, ['read', 'rotate', 'policy'], ['*'])] });
    expect((await harness.ask('secret leaked media/jellyfin', agent)).state).not.toBe('failure');
    const card = await harness.ask(`secret leaked media/jellyfin ${flag}`, agent);
    expect(card.state).toBe('failure');
    expect(shownText(card)).toMatch(/agent/i);
    expect(harness.vault.writes).toEqual([]);
  },
);

test.each([
  ['another namespace', ['home'], ['**']],
  ['other paths', ['media'], ['media/sonarr']],
])('a pull request is hidden from an approver who can only read %s', async (_case, namespaces, paths) => {
  const harness = openGitHarness({
    grants: [grant(3, stranger.id, ['read'], namespaces, paths)],
    people: new Map([admin, mediaPerson, stranger].map(({ id, name }) => [id, [name]])),
  });
  await harness.ask('secret new media/jellyseerr api-key --category application');
  async function pages(actor: Actor) {
    const call = { signal: new AbortController().signal, requestId: 'test', actor };
    const home = await harness.dispatcher.homes.cards(actor, call);
    return {
      tasks: home
        .flatMap(({ title, lines = [] }, index) => (index === 0 || title === '' ? lines : []))
        .map(plainText)
        .join(),
      home: home.map(shownText).join(),
      activity: shownText(await harness.ask('secret activity', actor)),
    };
  }
  for (const text of Object.values(await pages(mediaPerson))) expect(text).toContain('jellyseerr');
  for (const text of Object.values(await pages(stranger))) expect(text).not.toContain('jellyseerr');
});
