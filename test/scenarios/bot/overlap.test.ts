import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { grants, pageOnLoopback } from '../../../playground/configuration.ts';
import type { Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { addLoginsInTurn, externalSecretInTurn, setActiveUser } from '../../../playground/stand-in-scene.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, pressAndSee } from './ask.ts';

/* Tests user pairs: two database users alternate, so that neither old nor new pods ever fail to log in. */

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    clock: fastClock(60),
    timing: { progressDeadlineMs: 1_000 },
    git: { pollSeconds: 15 },
    configuration: {
      operations: { leaseSeconds: 120 },
      ...(await pageOnLoopback()),
      limits: { syncSeconds: 2, pauseSeconds: 0, rotationsPerDay: 50, settleSeconds: 0, watchSeconds: 0 },
      grants: grants.map((each) => ({ ...each, paths: ['**'] })),
    },
  });
  await addLoginsInTurn(world);
  await untilPasses(() => expect(logsIn(login())).toBe(true));
  // Rotation requires that all apps were verified to use the same login.
  await ask(world, '/secret sync home/wallabag --restart');
});

afterAll(() => world.close());

test('the doctor has no warning about the documented setup, whose path has only metadata', async () => {
  const { text } = await ask(world, '/vault doctor');
  expect(text).toContain('home/mealie');
  // A finding names its objects on the next line.
  const findings = text.replaceAll(/\n +Details:/g, ' Details:').split('\n');
  expect(
    findings.filter((line) => /[▲✗] (?!Configuration)/.test(line) && !line.includes('home/mealie')),
  ).toEqual([]);
});

interface Login {
  readonly username: string | undefined;
  readonly password: string | undefined;
}

/** The login that a newly started pod gets. */
function login(): Login {
  const valueOf = (key: string) => world.kubernetes.secretValue('home', 'wallabag', key);
  return { username: valueOf('username'), password: valueOf('password') };
}

function logsIn({ username = '', password }: Login): boolean {
  return world.vault.database.accepts(username, password);
}

/** Resolves when the operation ends. After every change, checks that both an old and a new pod can log in. */
async function withoutOutage<T>(work: () => Promise<T>, old = login()): Promise<T> {
  const refused = new Set<string | undefined>();
  const look = (): void => {
    for (const each of [old, login()]) if (!logsIn(each)) refused.add(each.username);
  };
  const stops = [world.kubernetes.onChange(look), world.vault.onChange(look)];
  try {
    return await work();
  } finally {
    look();
    for (const stop of stops) stop();
    expect([...refused]).toEqual([]);
  }
}

function restarts(): number {
  return world.kubernetes.object('Deployment', 'home', 'wallabag')?.metadata.generation ?? 0;
}

test('uses the same ExternalSecret as the docs', async () => {
  const text = await readFile('docs/databases.md', 'utf8');
  const blocks = [...text.matchAll(/```yaml\n(.*?)```/gs)].map(([, block = '']) => parse(block) as unknown);
  expect(blocks).toContainEqual(externalSecretInTurn('wallabag'));
});

test('keeps both passwords valid until the old one is revoked', async () => {
  const old = login();
  expect(old.username).toBe('wallabag_a');
  const card = await withoutOutage(() => ask(world, '/secret rotate home/wallabag'));
  expect(card.text).toContain(
    '✅ Rotated the database password for home/wallabag\n  Apps now log in as wallabag_b. Restarted the workload.\n  The password for wallabag_a still works. If it may have leaked, revoke it.',
  );
  expect(login().username).toBe('wallabag_b');

  const before = restarts();
  const ended = await ask(world, '/secret rotate home/wallabag wallabag-a');
  expect(ended.text).toContain('✅ Revoked the old database password for home/wallabag');
  expect([logsIn(old), logsIn(login()), restarts()]).toEqual([false, true, before]);
  expect((await ask(world, '/secret status home/wallabag')).text).toContain(
    'home/wallabag: every app has the newest password',
  );
});

test('undo restores the previous user with its password unchanged', async () => {
  const old = login();
  await ask(world, '/secret rotate home/wallabag --overlap --reason "it leaks"');
  const card = await withoutOutage(() => ask(world, '/secret undo home/wallabag'));
  expect(card.text).toContain('✅ Switched home/wallabag back to its previous database login');
  expect(login()).toEqual(old);
});

test('never changes the password that apps are using', async () => {
  const old = login();
  const card = await ask(world, '/secret rotate home/wallabag wallabag-b');
  expect(card.text).toContain(
    'The password for wallabag-b can’t be revoked, because apps are currently using it',
  );
  expect(card.text).toContain('/secret rotate home/wallabag --overlap');
  expect([login(), logsIn(old)]).toEqual([old, true]);
});

test('doesn’t rotate while pods may still use the previous login, and finishes on a sync', async () => {
  const { stuckRollouts } = world.kubernetes.faults;
  stuckRollouts.add('home/wallabag');
  const stuck = await withoutOutage(() => ask(world, '/secret rotate home/wallabag'));
  expect(stuck.text).toContain('🔴 Deployment home/wallabag can’t start new pods after the change of login');
  expect(stuck.text).toContain(
    'Both database users (wallabag_b and wallabag_a) can log in, so no app is locked out.',
  );
  stuckRollouts.clear();

  const again = await withoutOutage(() => ask(world, '/secret rotate home/wallabag'));
  expect(again.text).toContain(
    'This would change the password of wallabag-b, but an app may still be logging in as that user',
  );
  const synced = await withoutOutage(() => ask(world, '/secret sync home/wallabag'));
  expect(synced.text).toContain('✅ home/wallabag is up to date');
  expect((await withoutOutage(() => ask(world, '/secret rotate home/wallabag'))).state).toBe('success');
});

test('requires a restart first after a manual switch', async () => {
  const old = login();
  await setActiveUser(world, old.username === 'wallabag_a' ? 'b' : 'a');
  const card = await withoutOutage(() => ask(world, '/secret rotate home/wallabag'), old);
  expect(card.text).toContain('This would change the password of wallabag-');
  expect((await ask(world, '/secret sync home/wallabag')).text).toContain('may need a restart');
  await ask(world, '/secret sync home/wallabag --restart');
  expect((await withoutOutage(() => ask(world, '/secret rotate home/wallabag'))).state).toBe('success');
});

test.each([
  [
    'is down',
    { databaseDown: true },
    'failure',
    '🔴 The database password for home/wallabag was not rotated',
  ],
  ['takes it, and Vault forgets', { forgetRotation: 1 }, 'success', 'Rotated the database password'],
] as const)('apps keep working if the database %s', async (_what, faults, state, title) => {
  Object.assign(world.vault.faults, faults);
  const card = await withoutOutage(() => ask(world, '/secret rotate home/wallabag'));
  world.vault.faults.databaseDown = false;
  expect(card.state).toBe(state);
  expect(card.text).toContain(title);
});

test('adds a second user to a single-user app with a pull request', async () => {
  const { database } = world.vault;
  const file = 'kubernetes/apps/home/mealie/app/externalsecret.yaml';
  const before = (await world.gitHost.tree('main')).files.get(file) ?? '';
  const reads = `  secretStoreRef:
    kind: ClusterSecretStore
    name: vault-database
  data:
    - secretKey: username
      remoteRef: { key: static-creds/mealie, property: username }
    - secretKey: password
      remoteRef: { key: static-creds/mealie, property: password }
`;
  const single = `${before.slice(0, before.indexOf('spec:'))}spec:\n  target:\n    name: mealie-secret\n${reads}`;
  database.create('mealie', 'mealie');
  await world.gitHost.as('ada').push('main', { [file]: single });
  const applied = world.kubernetes.object('ExternalSecret', 'home', 'mealie') as Manifest;
  const { spec } = parse(single) as Manifest;
  world.kubernetes.put({ ...applied, spec });
  const mealie = () => world.kubernetes.secretValue('home', 'mealie-secret', 'username');
  await untilPasses(() => expect(mealie()).toBe('mealie'));

  const refused = await ask(world, '/secret rotate home/mealie --overlap');
  expect(refused.text).toContain('This secret has no second database user');
  const unready = await pressAndSee(world, refused.entry, 'Open a pull request');
  expect(unready.text).toContain(
    'Chatelaine couldn’t find role mealie-a, role mealie-b and the metadata field active on kv/home/mealie',
  );
  for (const each of ['a', 'b']) database.create(`mealie-${each}`, `mealie_${each}`);
  await setActiveUser(world, 'a', 'home/mealie');
  const proposed = await ask(world, '/secret adopt home/mealie password --overlap --user mealie');
  expect(proposed.text).toContain('--user has no effect');
  expect(proposed.text).toContain('Add a second database user to home/mealie');

  const number = Number(/#(\d+)/.exec(proposed.text)?.[1]);
  world.gitHost.as('robin').review(number, 'approve');
  await world.gitHost.as('ada').merge(number, 'squash');
  const title = '✅ home/mealie now has two database users';
  const isShown = () => world.slack.history.some(({ versions }) => versions.at(-1)?.text?.startsWith(title));
  await world.slack.until(isShown, title, 50_000);
  expect(mealie()).toBe('mealie_a');
  await ask(world, '/secret sync home/mealie --restart', { about: 'is up to date' });
  expect((await ask(world, '/secret rotate home/mealie', { about: 'Rotated ' })).state).toBe('success');
  expect(mealie()).toBe('mealie_b');
});

test('switches apps to a new password after a leak, and revokes the old one immediately', async () => {
  const old = login();
  const before = restarts();
  const card = await ask(world, '/secret leaked home/wallabag --confirm');
  expect(card.text).toContain('✅ Replaced');
  expect([logsIn(old), logsIn(login()), restarts()]).toEqual([false, true, before + 1]);
});
