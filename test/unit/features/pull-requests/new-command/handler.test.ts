import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { type GitHarness, openGitHarness, readWhole } from '../../../../support/git-harness.ts';
import { grant, mediaPerson, shownText } from '../../../../support/harness.ts';

const warning = 'SMTP_PORT gets a random value. SMTP_PORT looks like a setting';
const lastText = ({ messages }: GitHarness): string => shownText(messages[0].at(-1));

test('Slack asks for a setting and a login after the merge, without the one-time page', async () => {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyfin SMTP_PORT DB_PASSWORD');
  harness.gitHost.merge(1);
  await harness.follow(() => lastText(harness).includes('needs values for SMTP_PORT and DB_PASSWORD'));
  expect(harness.vault.writes).toEqual([]);
});

test.each(['jellyfin', 'jellyseerr'])(
  'the warning about a random setting stays in the pull request and the result for %s',
  async (app) => {
    const harness = openGitHarness();
    await harness.ask(`secret new media/${app} SMTP_PORT --kind hex`);
    expect(JSON.stringify(harness.gitHost.texts)).toContain(warning);
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret(`media/${app}`, [`media/${app}#SMTP_PORT`]));
    await harness.follow(() => /has been (?:added|created)/.test(lastText(harness)));
    expect(lastText(harness)).toContain(warning);
  },
);

test('someone who can’t enter a setting gets a warning instead of a refusal', async () => {
  const harness = openGitHarness({
    grants: [grant(9, mediaPerson.id, ['propose'], ['media'], ['media/**'])],
  });
  expect(shownText(await harness.ask('secret new media/jellyfin SMTP_PORT', mediaPerson))).toContain(warning);
});

test('a login that an ExternalSecret already extracts needs no pull request, and gets a warning', async () => {
  const harness = openGitHarness();
  harness.gitHost.put(
    'kubernetes/apps/media/plex/app/externalsecret.yaml',
    readWhole.replace(/ +template:\n.*\n.*\n/, ''),
  );
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  const plan = shownText(await harness.ask('secret new media/plex DB_PASSWORD --dry-run'));
  expect(plan).toContain('DB_PASSWORD gets a random value');
});

test.each([
  ['media/plex', 'secret new media/plex KEY --path media/plex'],
  ['media/unread', 'open the pull request with a free path, and change the path there'],
])('the refusal of --path %s says how to add keys there', async (path, advice) => {
  const harness = openGitHarness();
  harness.vault.put(path, { token: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex#token']));
  const refusal = shownText(await harness.ask(`secret new media/jellyseerr session --path ${path}`));
  expect(refusal).toContain('already exists in Vault');
  expect(refusal).toContain(advice);
});
