import { expect, test } from 'vitest';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { openHarness, shownText } from '../../../support/harness.ts';
import { addUsersInTurn, logins } from '../../../support/users-in-turn.ts';

test.each([
  ['new media/jellyseerr key --category bootstrap', '--mount kv'],
  ['new media/jellyseerr key --category bootstrap --kind typed', '--mount kv'],
  ['remove media/jellyfin', '--path media/other'],
  ['remove media/jellyfin --confirm', '--path media/other'],
  ['undo home/wallabag', '--no-overlap'],
  ['rotate home/wallabag', '--no-overlap'],
])('%s works with %s, and says that it has no effect', async (line, flag) => {
  const ask = (more: string) => {
    const harness = openGitHarness({ page: true });
    addUsersInTurn(harness);
    return harness.ask(`secret ${line} ${more}`);
  };
  const [plain, flagged] = [await ask(''), await ask(flag)];
  expect(flagged.state).toBe(plain.state);
  expect(shownText(flagged)).toContain(`${flag.split(' ')[0]} has no effect`);
  expect(shownText(plain)).not.toContain('no effect');
});

test('rotate says that --path doesn’t apply to a database role', async () => {
  const harness = openHarness();
  const staticRoles = [logins[0].role];
  harness.cluster.add(externalSecret('media/wiki', ['media/jellyfin#api-key'], { staticRoles }));
  const card = await harness.ask('secret rotate media/wiki wallabag-a --path media/jellyfin');
  expect(shownText(card)).toContain('--path has no effect');
});

test('undo says that --confirm can’t start a rollback without the worker', async () => {
  const card = await openHarness().ask('secret undo media/jellyfin --confirm --dry-run');
  expect(shownText(card)).toContain('--confirm has no effect');
});

test('the button of a removal keeps the reason', async () => {
  const { actions } = await openGitHarness().ask('secret remove media/jellyfin --reason unused');
  expect(actions?.[0]?.command.line).toContain('--reason unused');
});
