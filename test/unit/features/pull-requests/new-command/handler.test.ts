import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { type GitHarness, openGitHarness, readWhole } from '../../../../support/git-harness.ts';
import { grant, mediaPerson, shell, shownText } from '../../../../support/harness.ts';

const warning = 'SMTP_PORT gets a random value. SMTP_PORT looks like a setting';
const lastText = ({ messages }: GitHarness): string => shownText(messages[0].at(-1));

test('Slack asks for a setting and a login after the merge, without the one-time page', async () => {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyfin SMTP_PORT DB_PASSWORD');
  harness.gitHost.merge(1);
  await harness.follow(() => lastText(harness).includes('needs values for SMTP_PORT and DB_PASSWORD'));
  expect(harness.vault.writes).toEqual([]);
});

test('a script’s request waits for a setting and a vendor’s key too', async () => {
  const harness = openGitHarness({ approval: 'anybody' });
  const card = await harness.ask('secret new media/jellyfin DB_PORT OPENAI_API_KEY', shell);
  expect(shownText(card)).toContain('after the merge with');
  harness.gitHost.merge(1);
  await harness.follow(() => lastText(harness).includes('needs values for DB_PORT and OPENAI_API_KEY'));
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

test('someone who can’t enter a setting only gets a random one on request', async () => {
  const harness = openGitHarness({
    grants: [grant(9, mediaPerson.id, ['propose'], ['media'], ['media/**'])],
  });
  const { actions } = await harness.ask('secret new media/jellyfin SMTP_PORT', mediaPerson);
  expect(actions.map(({ label }) => label)).toEqual(['Generate anyway']);
  expect(harness.gitHost.texts).toEqual([]);
  expect(shownText(await harness.ask(actions[0].command, mediaPerson))).toContain(warning);
});

test('a script is asked before a vendor’s key is generated into an encrypted file', async () => {
  const harness = openGitHarness();
  const { actions } = await harness.ask(
    'secret new media/boot OPENAI_API_KEY --category bootstrap --confirm',
    shell,
  );
  expect(actions.map(({ command }) => command.args.source)).toEqual([
    ['OPENAI_API_KEY=enter'],
    ['OPENAI_API_KEY=generate'],
  ]);
  expect(harness.gitHost.texts).toEqual([]);
});

test('a login that an ExternalSecret already extracts is only generated on request', async () => {
  const harness = openGitHarness();
  harness.gitHost.put(
    'kubernetes/apps/media/plex/app/externalsecret.yaml',
    readWhole.replace(/ +template:\n.*\n.*\n/, ''),
  );
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  const { actions } = await harness.ask('secret new media/plex DB_PASSWORD');
  const plan = shownText(await harness.ask(`${actions[1].command.line} --dry-run`));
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
