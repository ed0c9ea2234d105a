import { execFile } from 'node:child_process';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectVault, type VaultAdapter } from '../../src/adapters/clients/vault/connect.ts';
import { type Card, plainText } from '../../src/core/cards/card.ts';
import { silentLog } from '../../src/core/log.ts';
import { RoleName, VaultMount } from '../../src/core/names/names.ts';
import { buildBundle } from '../support/bundle.ts';
import { admin, grant, type Harness, mediaPerson, openHarness } from '../support/harness.ts';
import { type Postgres, startPostgres } from './servers/postgres.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault, startVault, type Vault } from './servers/vault.ts';
import { type VaultCall, vaultCall } from './support.ts';

const run = promisify(execFile);
const repository = join(import.meta.dirname, '..', '..');

/** The commands of docs/access.md, as an administrator runs them. */
async function setUpCommands(): Promise<string> {
  const page = await readFile(join(repository, 'docs', 'access.md'), 'utf8');
  return /```sh\n([^]*?)```/.exec(page)?.[1] ?? '';
}

const path = 'auth/lease/database/readonly';
const role = `${path}/role`;
const lookUp = 'auth/token/lookup-self';

describe.each([
  ['OpenBao', (each: Processes) => startVault(each, join(repository, 'manifests/vault/server.hcl'))],
  ['HashiCorp Vault', startHashicorpVault],
] as const)('temporary access with %s', (name, start) => {
  let processes: Processes;
  let postgres: Postgres;
  let vault: Vault;
  let adapter: VaultAdapter;
  let asRoot: VaultCall;
  const tokens = new Map<string, string>();
  const as = (who: string): VaultCall => vaultCall(vault.address, tokens.get(who));

  /** Runs commands as shown, in a shell that is logged in to Vault. */
  async function type(commands: string, who: string): Promise<string> {
    const isOpenBao = name === 'OpenBao';
    const typed = isOpenBao ? commands : commands.replaceAll('BAO_TOKEN', 'VAULT_TOKEN');
    const env = {
      PATH: `${processes.folder}/programs:${process.env['PATH']}`,
      HOME: processes.folder,
      [isOpenBao ? 'BAO_ADDR' : 'VAULT_ADDR']: vault.address,
      [isOpenBao ? 'BAO_TOKEN' : 'VAULT_TOKEN']: tokens.get(who),
    };
    return (await run('sh', ['-euc', typed], { env })).stdout;
  }

  beforeAll(async () => {
    processes = await openProcesses();
    [postgres, vault] = await Promise.all([startPostgres(processes), start(processes)]);
    await mkdir(join(processes.folder, 'programs'));
    await symlink(vault.program, join(processes.folder, 'programs', 'bao'));
    if (name !== 'OpenBao') await symlink(vault.program, join(processes.folder, 'programs', 'vault'));
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${(await buildBundle()).program}' "$@"\n`;
    await writeFile(join(processes.folder, 'programs', 'chatelaine'), launcher, { mode: 0o755 });
    tokens.set('root', vault.rootToken);
    asRoot = as('root');
    await postgres.sql(`create role vault login superuser password 'of-vault'`);
    await asRoot('POST', 'sys/mounts/database', { type: 'database' });
    await asRoot('POST', 'database/config/postgres', {
      plugin_name: 'postgresql-database-plugin',
      connection_url: `postgresql://{{username}}:{{password}}@${postgres.address}/postgres?sslmode=disable`,
      username: 'vault',
      password: 'of-vault',
      allowed_roles: '*',
    });
    await asRoot('POST', 'database/roles/readonly', {
      db_name: 'postgres',
      default_ttl: '1h',
      creation_statements: `create role "{{name}}" login password '{{password}}' valid until '{{expiration}}'`,
    });
    await asRoot('POST', 'sys/auth/userpass', { type: 'userpass' });
    await asRoot('POST', 'sys/auth/other', { type: 'userpass' });
    const orphans = 'path "auth/token/create-orphan" { capabilities = ["update"] }';
    await asRoot('PUT', 'sys/policies/acl/orphans', { policy: orphans });
    for (const [who, at] of [
      ['kim', 'userpass'],
      ['robin', 'userpass'],
      ['kim by another login', 'other'],
    ] as const) {
      const [name = ''] = who.split(' ');
      const login = { password: 'theirs', token_policies: 'orphans' };
      await asRoot('POST', `auth/${at}/users/${name}`, login);
      const { body } = await vaultCall(vault.address)('POST', `auth/${at}/login/${name}`, login);
      tokens.set(who, body.auth.client_token);
    }
    const orphan = await as('kim')('POST', 'auth/token/create-orphan', {});
    tokens.set('kim by an orphan token', orphan.body.auth.client_token);
    const commands = await setUpCommands();
    if (name === 'OpenBao') await type(commands.replace("people='kim robin'", 'people=kim'), 'root');
    // The same commands also add a user.
    await type(commands, 'root');
    const policy = await readFile(join(repository, 'manifests/vault/chatelaine.hcl'), 'utf8');
    await asRoot('PUT', 'sys/policies/acl/chatelaine', { policy });
    const { body } = await asRoot('POST', 'auth/token/create', {
      policies: ['chatelaine'],
      no_default_policy: true,
    });
    tokens.set('bot', body.auth.client_token);
    const tokenFile = join(processes.folder, 'bot-token');
    await writeFile(tokenFile, body.auth.client_token);
    adapter = connectVault({
      address: vault.address,
      mount: VaultMount.parse('kv'),
      auth: { kind: 'token-file', file: tokenFile },
      log: silentLog,
    });
  });
  afterAll(async () => {
    await adapter?.close();
    await processes?.stop();
  });

  /** The in-memory bot, using this Vault for all access operations. */
  function openLeasing(): Harness {
    const harness = openHarness({
      peopleInVault: { [admin.id]: RoleName.parse('robin'), [mediaPerson.id]: RoleName.parse('kim') },
      grants: [grant(7, mediaPerson.id, ['lease'], [])],
    });
    const { accessTerms, accessTicket, accessLogins, accessEnd } = adapter.vault;
    Object.assign(harness.vault, { accessTerms, accessTicket, accessLogins, accessEnd });
    return harness;
  }

  /** Waits for a message, and returns its command. */
  async function commandOn(
    cards: () => Card | undefined,
    words: string,
    part: 'lines' | 'details' = 'details',
  ): Promise<string> {
    const find = async (): Promise<Card | undefined> => {
      const card = cards();
      return card !== undefined && plainText(card.title).includes(words) ? card : undefined;
    };
    const card = await until(find, { what: `a card that says “${words}”` });
    const commands = card[part]?.filter((line) => typeof line !== 'string');
    return plainText(commands?.at(-1) ?? '');
  }

  /** Grants kim access for this many seconds, and returns the token. */
  async function letIn(ticket: string, seconds: number): Promise<string> {
    await as('robin')('POST', `${role}/kim/token-ttl`, { token_ttl: `${seconds}s` });
    await as('robin')('POST', `${role}/kim/custom-secret-id`, { secret_id: ticket });
    const { data } = (await as('kim')('GET', `${role}/kim/role-id`)).body;
    const halves = { role_id: data.role_id, secret_id: ticket };
    const { body } = await vaultCall(vault.address)('POST', 'auth/lease/database/readonly/login', halves);
    return body.auth.client_token;
  }

  test('the suggested commands create a PostgreSQL login that is later revoked', async () => {
    const harness = openLeasing();
    const ended = harness.ask('secret lease database/readonly --for 1h --reason invoices', mediaPerson);
    const newest = (): Card | undefined => harness.messages.at(-1)?.at(-1);
    await type(await commandOn(newest, 'requested'), 'robin');
    const fetch = await commandOn(() => [...harness.replies.values()][0], 'approved');
    // The shell stays open meanwhile.
    const release = join(processes.folder, `${name.replace(' ', '-')}-done`);
    const shell = type(
      `${fetch} > ${release}.out; while ! test -e ${release}; do sleep 0.1; done; bao token revoke -self`,
      'kim',
    );
    await commandOn(newest, 'has access');
    const printed = async (): Promise<RegExpExecArray | undefined> =>
      /^password +(\S+)\s+username +(\S+)/m.exec(await readFile(`${release}.out`, 'utf8')) ?? undefined;
    const [, password = '', username = ''] = await until(printed, { what: 'the credential' });
    expect(await postgres.canLogIn(username, password)).toBe(true);
    await writeFile(release, '');
    await shell;
    expect((await ended).state).toBe('success');
    await until(async () => !(await postgres.canLogIn(username, password)), { what: 'the user to be gone' });
  });

  test('`chatelaine lease` approves and fetches with the user’s own login', async () => {
    const harness = openLeasing();
    const ended = harness.ask('secret lease database/readonly --for 1h --reason invoices', mediaPerson);
    const newest = (): Card | undefined => harness.messages.at(-1)?.at(-1);
    const approve = await commandOn(newest, 'requested', 'lines');
    await expect(type(approve, 'kim')).rejects.toThrow('permission denied');
    await type(approve, 'robin');
    const fetch = await commandOn(() => [...harness.replies.values()][0], 'approved', 'lines');
    await expect(type(fetch, 'bot')).rejects.toThrow('permission denied');
    const [, password = '', username = ''] =
      /^password +(\S+)\s+username +(\S+)/m.exec(await type(fetch, 'kim')) ?? [];
    expect(await postgres.canLogIn(username, password)).toBe(true);
    await commandOn(newest, 'has access');
    await asRoot('PUT', `sys/leases/revoke-prefix/${path}/login`, {});
    expect((await ended).state).toBe('success');
  });

  /** The login fetches a PostgreSQL user. */
  async function fetchUser(token: string): Promise<() => Promise<boolean>> {
    const { body } = await vaultCall(vault.address, token)('GET', 'database/creds/readonly');
    const { username, password } = body.data;
    return () => postgres.canLogIn(username, password);
  }

  test('Vault revokes access without the bot, after an unseal if necessary', async () => {
    const token = await letIn('short', 2);
    const canLogIn = await fetchUser(token);
    expect(await canLogIn()).toBe(true);
    await until(async () => !(await canLogIn()), { what: 'Vault to remove the user' });
    const login = await letIn('sealed', 5);
    const canStillLogIn = await fetchUser(login);
    const end = Date.now() + 5_000;
    await asRoot('PUT', 'sys/seal');
    await until(async () => Date.now() > end, { what: 'its time to pass' });
    expect(await canStillLogIn()).toBe(true);
    const key = /Unseal Key: (\S+)/.exec(await readFile(vault.log, 'utf8'))?.[1];
    await vaultCall(vault.address)('PUT', 'sys/unseal', { key });
    await until(async () => !(await canStillLogIn()), { what: 'Vault to remove the user after all' });
    expect((await vaultCall(vault.address, login)('GET', 'database/creds/readonly')).status).toBe(403);
  });

  test('Vault revokes access once the database is back', async () => {
    const canLogIn = await fetchUser(await letIn('down', 3));
    const end = Date.now() + 3_000;
    await postgres.stop();
    await until(async () => Date.now() > end, { what: 'its time to pass' });
    await postgres.start();
    await until(async () => !(await canLogIn()), { what: 'Vault to remove the user after all' });
  });

  test('an admin revokes access with the suggested command', async () => {
    const canLogIn = await fetchUser(await letIn('ended', 60));
    const readonly = { mount: RoleName.parse('database'), name: RoleName.parse('readonly') };
    const call = { signal: AbortSignal.timeout(60_000), requestId: 'test' };
    const logins = await adapter.vault.accessLogins(readonly, call);
    for (const login of logins) await type(`bao lease revoke ${path}/login/${login}`, 'root');
    await until(async () => !(await canLogIn()), { what: 'the user to be gone' });
    expect(await adapter.vault.accessLogins(readonly, call)).toEqual([]);
  });

  test.each([
    ['the bot', 'register a ticket', 'bot', 'POST', `${role}/kim/custom-secret-id`, { secret_id: 'mine' }],
    ['the bot', 'have Vault make a ticket', 'bot', 'POST', `${role}/kim/secret-id`, {}],
    ['the bot', 'read a role id', 'bot', 'GET', `${role}/kim/role-id`],
    ['the bot', 'choose a role id', 'bot', 'POST', `${role}/kim/role-id`, { role_id: 'mine' }],
    ['the bot', 'prolong logins', 'bot', 'POST', `${role}/kim/token-ttl`, { token_ttl: '4h' }],
    ['the bot', 'make an AppRole', 'bot', 'POST', `${role}/bot`, { token_policies: 'root' }],
    ['the bot', 'end the logins of others', 'bot', 'PUT', `sys/leases/revoke-prefix/${path}/login`],
    ['the bot', 'fetch a credential', 'bot', 'GET', 'database/creds/readonly'],
    [
      'the bot',
      'look up what Vault has lent to apps',
      'bot',
      'POST',
      'sys/leases/lookup',
      { lease_id: 'database/creds/readonly/x' },
    ],
    ['a person', 'fetch a credential without a login', 'kim', 'GET', 'database/creds/readonly'],
    [
      'a person',
      'register their own ticket',
      'kim',
      'POST',
      `${role}/kim/custom-secret-id`,
      { secret_id: 'a' },
    ],
    ...['kim by another login', 'kim by an orphan token'].map(
      (who) =>
        [who, 'register a ticket', who, 'POST', `${role}/kim/custom-secret-id`, { secret_id: 'a' }] as const,
    ),
    // AppRole names are case-insensitive in Vault.
    ['a person', 'call themselves KIM', 'kim', 'POST', `${role}/KIM/custom-secret-id`, { secret_id: 'a' }],
    ['a person', 'say how long KIM may', 'kim', 'POST', `${role}/Kim/token-ttl`, { token_ttl: '4h' }],
    ['a person', 'have Vault make their own ticket', 'kim', 'POST', `${role}/kim/secret-id`, {}],
    ['a person', 'say how long they may', 'kim', 'POST', `${role}/kim/token-ttl`, { token_ttl: '4h' }],
    ['a person', 'change their AppRole', 'kim', 'POST', `${role}/kim`, { secret_id_num_uses: 0 }],
    ['who approves', 'read the role id', 'robin', 'GET', `${role}/kim/role-id`],
  ] as const)('%s can’t %s', async (_who, _what, who, method, at, body?: object) => {
    expect((await as(who)('GET', lookUp)).status).toBe(200);
    expect((await as(who)(method, at, body)).status).toBe(403);
  });

  test('a ticket works only once and only for its user, and a login can’t be extended', async () => {
    const logIn = async (who: string, ticket: string): Promise<number> => {
      const { data } = (await as(who)('GET', `${role}/${who}/role-id`)).body;
      const halves = { role_id: data.role_id, secret_id: ticket };
      return (await vaultCall(vault.address)('POST', `${path}/login`, halves)).status;
    };
    await as('robin')('POST', `${role}/kim/custom-secret-id`, { secret_id: 'for-kim' });
    expect(await logIn('robin', 'for-kim')).toBe(400);
    expect(await logIn('kim', 'for-kim')).toBe(200);
    expect(await logIn('kim', 'for-kim')).toBe(400);
    for (const more of [{ num_uses: 0 }, { num_uses: 5 }, { ttl: '10h' }]) {
      const ticket = { secret_id: 'more', ...more };
      expect((await as('robin')('POST', `${role}/kim/custom-secret-id`, ticket)).status).toBe(400);
    }
    const long = { token_ttl: '24h' };
    expect((await as('robin')('POST', `${role}/kim/token-ttl`, long)).status).toBe(400);
    const token = await letIn('once', 60);
    const increment = { increment: '4h' };
    expect((await vaultCall(vault.address, token)('POST', 'auth/token/renew-self', increment)).status).toBe(
      403,
    );
    expect((await as('kim')('POST', 'auth/token/renew', { token, ...increment })).status).toBe(403);
  });

  test('a removed user can no longer approve', async () => {
    const page = await readFile(join(repository, 'docs', 'access.md'), 'utf8');
    const ticket = { secret_id: 'late' };
    expect((await as('robin')('POST', `${role}/kim/custom-secret-id`, ticket)).status).toBe(200);
    await type(/`(bao delete identity[^`]+)`/.exec(page)?.[1] ?? '', 'root');
    expect((await as('robin')('POST', `${role}/kim/custom-secret-id`, ticket)).status).toBe(403);
  });
});
