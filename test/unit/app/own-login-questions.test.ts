/** What is settled before a plan: whether to use one's own login, and whether two addresses are one Vault. */

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { offerOwnLogin } from '../../../src/app/own-login/offer.ts';
import { confirmVault } from '../../../src/app/own-login/same-vault.ts';

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-questions-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

const usual = {
  cluster: 'cluster-uid',
  store: 'store-uid',
  vault: 'vault-id',
  address: 'http://127.0.0.1:8200',
  server: 'http://vault.security.svc:8200',
  vaultNamespace: '',
  hasPerson: true,
  isGuided: true,
  storeAddress: undefined,
  answer: true,
};

/** Returns whether the person was asked. */
async function confirm(env: object, changes: object = {}): Promise<boolean> {
  const { cluster, store, vault, address, server, vaultNamespace, ...rest } = { ...usual, ...changes };
  let isAsked = false;
  const ask = async (): Promise<boolean> => {
    isAsked = true;
    return rest.answer;
  };
  await confirmVault(
    {
      address,
      context: 'home',
      store: { kind: 'ClusterSecretStore', name: 'vault', server, vaultNamespace },
    },
    {
      env,
      isGuided: rest.isGuided,
      storeAddress: rest.storeAddress,
      questions: { hasPerson: rest.hasPerson, confirm: ask, show: () => undefined },
      surveyor: { uidOf: async ({ kind }) => (kind === 'Namespace' ? cluster : store) },
      vault: { clusterId: async () => vault },
    },
    {},
  );
  return isAsked;
}

test.each([
  { cluster: 'other' },
  { store: 'other' },
  { vault: 'other' },
  { address: 'http://127.0.0.1:8201' },
  { server: 'http://vault.other.svc:8200' },
  { vaultNamespace: 'team' },
])('a saved answer doesn’t cover %j, and stays beside the new one', async (change) => {
  const env = { HOME: await temporaryFolder() };
  await confirm(env);
  expect(await confirm(env, change)).toBe(true);
  expect(await confirm(env)).toBe(false);
});

test.each([{ cluster: undefined }, { store: undefined }, { vault: undefined }, { vault: '' }])(
  'it asks every time if it can’t read %o',
  async (change) => {
    const env = { HOME: await temporaryFolder() };
    await confirm(env, change);
    expect(await confirm(env, change)).toBe(true);
  },
);

test.each([{ hasPerson: false }, { storeAddress: 'https://other.example.org' }])(
  'a saved answer doesn’t count with %j',
  async (change) => {
    const env = { HOME: await temporaryFolder() };
    await confirm(env);
    await expect(confirm(env, change)).rejects.toThrow('nothing shows that');
  },
);

test('a script that runs in a terminal is asked despite a saved answer', async () => {
  const env = { HOME: await temporaryFolder() };
  await confirm(env);
  expect(await confirm(env, { isGuided: false })).toBe(true);
});

test('a no isn’t saved', async () => {
  const env = { HOME: await temporaryFolder() };
  await expect(confirm(env, { answer: false })).rejects.toThrow('nothing shows that');
  expect(await confirm(env)).toBe(true);
});

test('after the file in XDG_CONFIG_HOME was damaged, it asks once more', async () => {
  const env = { XDG_CONFIG_HOME: await temporaryFolder(), HOME: await temporaryFolder() };
  await confirm(env);
  await writeFile(join(env.XDG_CONFIG_HOME, 'chatelaine/same-vault'), Buffer.from([0, 255, 123]));
  expect([await confirm(env), await confirm(env)]).toEqual([true, false]);
});

test('if the file can’t be written, or there is no home directory, it asks every time', async () => {
  const home = await temporaryFolder();
  await mkdir(join(home, '.config/chatelaine/same-vault'), { recursive: true });
  for (const env of [{ HOME: home }, {}])
    expect([await confirm(env), await confirm(env)]).toEqual([true, true]);
});

async function offer(line: string, { hasPerson = true, hasBot = false, cwd = '', ...more } = {}) {
  const folder = await temporaryFolder();
  await mkdir(join(folder, '.git'));
  if (hasBot)
    await writeFile(
      join(folder, 'chatelaine-values.yaml'),
      '# Chatelaine runs in the namespace ops.\nconfig: {}\n',
    );
  const options = {
    config: join(folder, 'chatelaine.yaml'),
    output: 'text',
    words: line.split(' '),
    ...more,
  };
  return offerOwnLogin(options, { commands, hasPerson, folder: cwd || folder }).ownLogin;
}

const rotate = 'secret rotate media/jellyfin';

test('a person isn’t asked about their own login, but has to confirm the plan', async () => {
  expect(await offer(rotate)).toEqual({ yes: false, keepsNewValue: false });
});

test('the example manifests in Chatelaine’s own clone don’t count as an installed bot', async () => {
  expect(await offer(rotate, { cwd: import.meta.dirname })).toMatchObject({ yes: false });
});

test.each([
  ['secret set media/jellyfin', { hasNoRollback: true }, true],
  ['secret leaked media/jellyfin', {}, true],
  [`${rotate} --no-rollback`, {}, true],
  [rotate, {}, false],
])('whether a script’s %s keeps its new value', async (line, ownLogin, keepsNewValue) => {
  expect(await offer(line, { ownLogin, hasPerson: false })).toMatchObject({ keepsNewValue });
});

test('the implied login keeps --no-rollback for the commands that are suggested next', async () => {
  expect(await offer(`${rotate} --no-rollback`)).toMatchObject({ keepsNewValue: true });
});

test.each([
  [rotate, { hasPerson: false }],
  [rotate, { output: 'json' }],
  [rotate, { isConfigNamed: true }],
  [rotate, { hasBot: true }],
  [`${rotate} --dry-run`, {}],
  ['secret list', {}],
  ['secret remove media/jellyfin', {}],
  ['secret undo media/jellyfin --no-own-login', {}],
])('%s with %j gets no offer', async (line, more) => {
  expect(await offer(line, more)).toBeUndefined();
});
