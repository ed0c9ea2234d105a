import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask, pressAndSee } from './ask.ts';

/*
 * Tests `adopt`: a pull request connects a password to its database, so that a rotation changes both sides.
 */

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld();
});
afterAll(() => world.close());

const file = 'kubernetes/apps/home/paperless/app/externalsecret.yaml';

async function read(path: string): Promise<string> {
  return (await world.gitHost.tree('main')).files.get(path) ?? '';
}

function canLogIn(): boolean {
  const password = world.kubernetes.secretValue('home', 'paperless-secret', 'PAPERLESS_DBPASS');
  return world.kubernetes.canLogIn('home/paperless-db', 'paperless', password);
}

async function approveAndMerge(text: string): Promise<void> {
  const number = Number(/#(\d+)/.exec(text)?.[1]);
  world.gitHost.as('robin').review(number, 'approve');
  await world.gitHost.as('ada').merge(number, 'squash');
}

async function until(title: string): Promise<void> {
  const isShown = (): boolean =>
    world.slack.history.some(({ versions }) => (versions.at(-1)?.text ?? '').startsWith(title));
  await world.slack.until(isShown, title, 50_000);
}

test('offers a button that adds the missing label when rotate refuses', async () => {
  const whole = await read(file);
  const lacking = whole
    .replace(/ +metadata:\n +labels:\n +cnpg.io\/reload: .*\n/, '')
    .replace(/ +username: paperless\n/, '');
  await world.gitHost.as('ada').push('main', { [file]: lacking });
  const { spec } = parse(lacking) as Manifest;
  const applied = world.kubernetes.object('ExternalSecret', 'home', 'paperless') as Manifest;
  world.kubernetes.put({ ...applied, spec });

  const refused = await ask(world, '/secret rotate home/paperless db-password');
  expect(refused.text).toContain('PostgreSQL would keep the old db-password');
  const proposed = await pressAndSee(world, refused.entry, 'Open a pull request');
  expect(proposed.text).toContain('Enable rotation of db-password in home/paperless: waiting for approval');
  await approveAndMerge(proposed.text);
  await until('✅ db-password in home/paperless can now be rotated');
  expect(await read(file)).toBe(
    lacking.replace(
      '{{ .PAPERLESS_SECRET_KEY }}"\n',
      `$&${' '.repeat(8)}username: paperless
      metadata:
        labels:
          cnpg.io/reload: "true"
`,
    ),
  );

  const rotated = await ask(world, '/secret rotate home/paperless db-password', { about: 'Rotated ' });
  expect(rotated.text).toContain('The PostgreSQL password for paperless was updated');
  expect(canLogIn()).toBe(true);
});

test('declares a missing database user in the same pull request', async () => {
  const missing = await ask(world, '/secret adopt home/home-assistant recorder-key', {
    about: 'home-assistant',
  });
  expect(missing.text).toContain('Specify the app’s database user');
  const proposed = await ask(world, '/secret adopt home/home-assistant recorder-key --user hass', {
    about: 'home-assistant',
  });
  expect(proposed.text).toContain('waiting for approval');
  const cluster = 'kubernetes/apps/home/paperless/app/cluster.yaml';
  const before = await read(cluster);
  await approveAndMerge(proposed.text);
  await until('✅ recorder-key in home/home-assistant can now be rotated');
  expect(await read(cluster)).toBe(
    `${before}      - name: hass\n        login: true\n        passwordSecret:\n          name: home-assistant-secret\n`,
  );
  const rotated = await ask(world, '/secret rotate home/home-assistant recorder-key --no-rereads', {
    about: 'Rotated recorder-key in home/home-assistant',
  });
  expect(rotated.text).toContain('The PostgreSQL password for hass was updated');
  const password = world.kubernetes.secretValue('home', 'home-assistant-secret', 'HASS_RECORDER_KEY');
  expect(world.kubernetes.canLogIn('home/paperless-db', 'hass', password)).toBe(true);
});

test('declares the database user together with a new password', async () => {
  const line = '/secret new home/miniflux db-password --database paperless-db';
  const proposed = await ask(world, line, { about: 'home/miniflux' });
  expect(proposed.text).toContain('New secret home/miniflux: waiting for approval');
  await approveAndMerge(proposed.text);
  await until('✅ home/miniflux has been created');
  const password = world.kubernetes.secretValue('home', 'miniflux-secret', 'db-password');
  expect(password).toBe(world.vault.read('home/miniflux')?.data['db-password']);
  expect(world.kubernetes.canLogIn('home/paperless-db', 'miniflux', password)).toBe(true);
});

test('shares the password of an app in another namespace through a Secret next to the database', async () => {
  const line = '/secret new media/jellyseerr db-password --database home/paperless-db';
  const proposed = await ask(world, line, { about: 'media/jellyseerr' });
  expect(proposed.text).toContain('waiting for approval');
  await approveAndMerge(proposed.text);
  await until('✅ media/jellyseerr has been created');
  const password = world.kubernetes.secretValue('media', 'jellyseerr-secret', 'db-password');
  expect(world.kubernetes.canLogIn('home/paperless-db', 'jellyseerr', password)).toBe(true);

  const rotated = await ask(world, '/secret rotate media/jellyseerr', { about: 'Rotated ' });
  expect(rotated.text).toContain('The PostgreSQL password for jellyseerr was updated');
});

test('shows a snippet to paste if a file can’t be edited safely', async () => {
  const path = 'kubernetes/apps/home/homarr/app/externalsecret.yaml';
  const inBrackets = (await read(path)).replace(/target:\n +name: (\S+)/, 'target: { name: $1 }');
  await world.gitHost.as('ada').push('main', { [path]: inBrackets });
  const line = '/secret adopt home/homarr secret-key --user homarr';
  const card = await ask(world, line, { about: 'homarr' });
  expect(card.text).toContain(
    `template: { mergePolicy: Merge, metadata: { labels: { cnpg.io/reload: "true" } }, data: { username: homarr, password: '{{ .SECRET_ENCRYPTION_KEY }}' } }`,
  );
  expect(card.text).toContain('{ name: homarr, login: true, passwordSecret: { name: homarr-secret } }');
});

test('doesn’t connect the database to a password that is missing from Vault', async () => {
  const line = '/secret adopt home/mealie secret-key --user mealie';
  const card = await ask(world, line, { about: 'mealie' });
  expect(card.text).toContain('has no key named secret-key');
});
