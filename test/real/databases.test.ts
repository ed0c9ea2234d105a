import { execFile } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import { converse } from '../../playground/text-client.ts';
import { plainText } from '../../src/core/cards/card.ts';
import type { Finding } from '../../src/core/ports/doctor.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { isFullRun } from '../support/sample.ts';
import { type BotSite, keepReplicas, startSite } from './bot-world.ts';
import { idleDeploymentOf } from './cluster-repositories.ts';
import {
  addDynamicRole,
  addLoginsThatEnd,
  addManagedRole,
  addStaticRole,
  addUsersInTurn,
  adoptedManifests,
  canLogInWithSecret,
  type DatabaseCluster,
  type EngineOptions,
  externalSecretAt,
  type RoleStatus,
  readRoleStatus,
  setUpDatabaseEngine,
  switchUser,
} from './database-world.ts';
import { examineAsBot } from './examine-as-bot.ts';
import { bot } from './servers/cluster.ts';
import { programPath } from './servers/locate.ts';
import { applyManifests } from './servers/manifests.ts';
import { whyNoPostgres } from './servers/postgres.ts';
import { openProcesses } from './servers/processes.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault } from './servers/vault.ts';
import {
  type BotFiles,
  forceSync,
  policyInForce,
  readSecretAsAdmin,
  vaultAsBot,
  vaultCall,
  writeBotFiles,
} from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

const missing = whyNoPostgres();

/** Runs a `bao …` command as an admin. */
async function runAsRoot({ folder, vault }: DatabaseCluster, command: string): Promise<void> {
  const env = { BAO_ADDR: vault.address, BAO_TOKEN: vault.rootToken, HOME: folder };
  await promisify(execFile)(await programPath('bao'), command.split(' ').slice(1), { env });
}

describe.skipIf(missing)(`passwords in PostgreSQL${missing ? ` (${missing})` : ''}`, () => {
  const cluster = useClusterWith({ databases: true });
  beforeAll(() => setUpDatabaseEngine(cluster()));

  const logsIn = ({ username = '', password = '' }: Readonly<Record<string, string>>): Promise<boolean> =>
    cluster().databases.postgres.canLogIn(username, password);

  describe('of a role that CloudNativePG manages', () => {
    const role = 'paperless';
    const secret = `${role}-db`;
    const passwords = ['password-1'];

    beforeAll(() => addManagedRole(cluster(), role, passwords.join('')));

    const look = (): Promise<RoleStatus> => readRoleStatus(cluster(), role);
    const takes = (password = ''): Promise<boolean> => cluster().databases.postgres.canLogIn(role, password);

    /** Writes a new password to Vault and syncs it to the Secret. Returns the previous status. */
    async function rotate(): Promise<RoleStatus> {
      const { adminApi, vault } = cluster();
      const before = await look();
      const cas = passwords.length;
      passwords.push(`password-${cas + 1}`);
      const patch = { options: { cas }, data: { 'db-password': passwords.at(-1) } };
      await vaultCall(vault.address, vault.rootToken)('PATCH', `kv/data/home/${role}`, patch);
      await forceSync(adminApi, externalSecretAt(secret));
      return before;
    }

    /** Verified means that the operator has seen a new Secret version, and PostgreSQL has its password. */
    async function untilApplied({ seen, applied }: RoleStatus): Promise<void> {
      const isApplied = async (): Promise<boolean> => {
        const now = await look();
        return ![seen, applied].includes(now.seen) && now.applied === now.seen && now.errors.length === 0;
      };
      await until(isApplied, { what: 'CloudNativePG to set the new password' });
      expect(await takes(passwords.at(-1))).toBe(true);
      expect(await takes(passwords.at(-2))).toBe(false);
    }

    test('follow the value in Vault, and the status reports when they are set', async () => {
      await untilApplied(await rotate());
      const { metadata } = await cluster().adminApi.need('GET', `/api/v1/namespaces/home/secrets/${secret}`);
      expect(await look()).toMatchObject({
        seen: metadata.resourceVersion,
        applied: metadata.resourceVersion,
      });
    });

    test.each([
      ['is down', 'stop', 'start'],
      ['hangs', 'pause', 'resume'],
    ] as const)('are set after the database recovers if it %s', async (_how, fail, recover) => {
      const { postgres } = cluster().databases;
      await postgres[fail]();
      let before: RoleStatus;
      try {
        before = await rotate();
        await until(async () => (await look()).seen !== before.seen, {
          what: 'the operator to see the Secret',
        });
        expect((await look()).applied).toBe(before.applied);
      } finally {
        await postgres[recover]();
      }
      await untilApplied(before);
    });

    test('can’t be verified while the operator is down', async () => {
      const { operator } = cluster().databases;
      await operator.stop();
      const before = await rotate();
      // The instance may still have set it, because it reads the Secret whenever the Cluster changes.
      expect((await look()).seen).toBe(before.seen);
      await operator.start();
      await untilApplied(before);
    });

    test('are read from an app’s Secret after the changes of /secret adopt', async () => {
      const { adminApi, databases, vault } = cluster();
      const [user, password] = ['calibre', 'password-of-calibre'];
      const [before, adopted] = await adoptedManifests(cluster(), user);
      const values = { options: { cas: 0 }, data: { 'db-password': password } };
      await vaultCall(vault.address, vault.rootToken)('POST', `kv/data/home/${user}`, values);
      await applyManifests(adminApi, before);
      await forceSync(adminApi, externalSecretAt(user));
      await applyManifests(adminApi, adopted);
      await expect.poll(() => databases.postgres.canLogIn(user, password), { timeout: 30_000 }).toBe(true);
    });

    test('are not set from a Secret that names another role', async () => {
      const { adminApi } = cluster();
      const nameIt = (username: string): Promise<unknown> =>
        adminApi.patch('merge', externalSecretAt(secret), {
          spec: { target: { template: { data: { username } } } },
        });
      await nameIt('somebody');
      const errors = async (): Promise<string> => (await look()).errors.join();
      await expect.poll(errors).toBe(`the username in secret "${secret}" does not match role "${role}"`);
      await nameIt(role);
      await expect.poll(errors).toBe('');
      expect(await takes(passwords.at(-1))).toBe(true);
    });
  });

  describe.each([
    ['OpenBao', 'immich', async () => ({ at: cluster(), options: undefined })],
    ['HashiCorp Vault', 'grafana', startAnotherVault],
  ] as const)('of a static role of %s', (_vault, role, prepare) => {
    let at: DatabaseCluster;
    let options: EngineOptions | undefined;

    beforeAll(async () => {
      ({ at, options } = await prepare());
      if (options !== undefined) await setUpDatabaseEngine(at, options);
      await addStaticRole(at, role, options);
    });

    test('reach the Secret after a rotation', async () => {
      const before = await readSecretAsAdmin(at, 'home', role);
      expect(await canLogInWithSecret(at, role)).toBe(true);
      const asRoot = vaultCall(at.vault.address, at.vault.rootToken);
      expect((await asRoot('POST', `database/rotate-role/${role}`)).status).toBe(204);
      expect(await canLogInWithSecret(at, role)).toBe(false);
      await forceSync(at.adminApi, externalSecretAt(role));
      expect(await canLogInWithSecret(at, role)).toBe(true);
      expect(await at.databases.postgres.canLogIn(role, before['password'] ?? '')).toBe(false);
    });

    test('alternate between two users according to a path’s metadata', async () => {
      const app = `${role}app`;
      await addUsersInTurn(at, app, options);
      const first = await readSecretAsAdmin(at, 'home', app);
      await switchUser(at, app, 'b');
      await forceSync(at.adminApi, externalSecretAt(app));
      const second = await readSecretAsAdmin(at, 'home', app);
      expect([first['username'], second['username']]).toEqual([`${app}_a`, `${app}_b`]);
      expect([await logsIn(first), await logsIn(second)]).toEqual([true, true]);
    });
  });

  describe('rotated by the bot', () => {
    const [managed, kept, twice] = ['miniflux', 'linkding', 'wallabag'] as const;
    const replicas = keepReplicas();
    let bundle: Bundle;
    let site: BotSite;

    beforeAll(async () => {
      await addManagedRole(cluster(), managed, 'the-first-password');
      await addStaticRole(cluster(), kept);
      await addUsersInTurn(cluster(), twice);
      for (const name of [kept, twice])
        await cluster().adminApi.need(
          'POST',
          '/apis/apps/v1/namespaces/home/deployments',
          idleDeploymentOf(name),
        );
      // The bot stops long before the last good version would be dropped.
      const { address, rootToken } = cluster().vault;
      await vaultCall(address, rootToken)('POST', `kv/metadata/home/${managed}`, { max_versions: 500 });
      await policyInForce(await cluster().apiOf(bot));
      bundle = await buildBundle();
      const may = ['read', 'rotate', 'set', 'sync'];
      const configuration = { grants: [{ to: [people.admin], may, namespaces: ['*'] }] };
      site = await startSite({
        cluster: cluster(),
        files: await writeBotFiles(cluster()),
        bundle,
        configuration,
      });
      await replicas.start(site);
    });
    afterAll(async () => {
      await site?.close();
      await bundle?.remove();
    });

    async function say(text: string): Promise<string> {
      let said = '';
      const write = (line: string): void => {
        said += `${line}\n`;
      };
      await converse({ slack: site.slack, user: people.admin, channel: channels.platform, write }, text);
      return said;
    }

    const { postgres, operator } = {
      postgres: () => cluster().databases.postgres,
      operator: () => cluster().databases.operator,
    };

    /** Faults on the database side during a rotation, and their outcomes. */
    const troubles: readonly (
      | {
          readonly begin: () => Promise<unknown>;
          readonly end: () => Promise<unknown>;
        }
      | undefined
    )[] = [
      undefined,
      { begin: () => postgres().stop(), end: () => postgres().start() },
      undefined,
      { begin: () => postgres().pause(), end: () => postgres().resume() },
      undefined,
      { begin: () => operator().stop(), end: () => operator().start() },
    ];

    /** For both tests together. At least twelve are needed to cover every fault. */
    const rotations = Number(process.env['DATABASE_ROTATIONS'] ?? (isFullRun ? 20 : 12)) / 2;

    test.each([
      ['CloudNativePG', `home/${managed}-db db-password`, `${managed}-db`, managed],
      ['Vault’s engine', `home/${kept}`, kept, kept],
    ] as const)(
      'with %s: the app can log in after any fault, and only with the new password',
      async (_who, what, secret, user) => {
        for (let index = 0; index < rotations; index += 1) {
          const { password: old = '' } = await readSecretAsAdmin(cluster(), 'home', secret);
          const trouble = troubles[index % troubles.length];
          await trouble?.begin();
          const working = say(`/secret rotate ${what}`);
          // This is within the bot's timeout for the database.
          const recovering = trouble && setTimeout(3_000).then(trouble.end);
          const [said] = await Promise.all([working, recovering]);
          expect(said).toContain('✅');
          const { password = '' } = await readSecretAsAdmin(cluster(), 'home', secret);
          expect(await postgres().canLogIn(user, password), said).toBe(true);
          expect(await postgres().canLogIn(user, old), said).toBe(false);
        }
      },
    );

    test('another key’s rotation doesn’t close the leak of a password that PostgreSQL still has', async () => {
      const [role, leaked] = ['outline', 'the-leaked-password'];
      const { adminApi, vault } = cluster();
      const asRoot = vaultCall(vault.address, vault.rootToken);
      const leakedVersion = async () =>
        (await asRoot('GET', `kv/data/home/${role}?version=2`)).body.data.data;
      await addManagedRole(cluster(), role, leaked);
      await asRoot('PATCH', `kv/data/home/${role}`, { options: { cas: 1 }, data: { cookie: 'a-cookie' } });
      const locations = { 'chatelaine-locations': 'cookie=vault-only' };
      await asRoot('POST', `kv/metadata/home/${role}`, { max_versions: 500, custom_metadata: locations });
      const data = [
        { secretKey: 'password', remoteRef: { key: `home/${role}`, property: 'db-password' } },
        { secretKey: 'cookie', remoteRef: { key: `home/${role}`, property: 'cookie' } },
      ];
      await adminApi.patch('merge', externalSecretAt(`${role}-db`), { spec: { data } });
      await expect.poll(() => say(`/secret status home/${role}-db`)).toContain('cookie');

      await postgres().stop();
      try {
        expect(await say(`/secret leaked home/${role}-db --confirm`)).not.toContain('✅');
        await say(`/secret rotate home/${role}-db cookie --confirm`);
        expect(await say(`/secret todo home/${role}-db`)).toMatch(/db-password.* has leaked/);
        expect(await leakedVersion()).toMatchObject({ 'db-password': leaked });
      } finally {
        await postgres().start();
      }
      await expect.poll(() => canLogInWithSecret(cluster(), `${role}-db`)).toBe(true);
      // The operator proves the password, but the template gives the cookie to no Secret.
      await expect
        .poll(() => say(`/secret sync home/${role}-db`))
        .toContain('The leak of “cookie” stays open');
      expect(await leakedVersion()).toMatchObject({ cookie: 'a-cookie' });
      expect(await postgres().canLogIn(role, leaked)).toBe(false);
    });

    test('with a dynamic user: the old user stays valid until all leases are revoked', async () => {
      const role = 'ledger';
      await addDynamicRole(cluster(), role);
      const login = () => readSecretAsAdmin(cluster(), 'home', role);
      const logsIn = ({ username = '', password = '' }): Promise<boolean> =>
        postgres().canLogIn(username, password);
      const old = await login();
      const said = await say(`/secret rotate home/${role}`);
      expect(said).toContain(`Rotated the database user for home/${role}`);
      const made = await login();
      expect(made['username']).not.toBe(old['username']);
      expect([await logsIn(old), await logsIn(made)]).toEqual([true, true]);

      await runAsRoot(cluster(), `bao lease revoke -sync -prefix database/creds/${role}`);
      expect([await logsIn(old), await logsIn(made)]).toEqual([false, false]);
      await say(`/secret rotate home/${role}`);
      expect(await logsIn(await login())).toBe(true);
    });

    test('with a user pair: old and newly started pods can log in throughout', async () => {
      const readLogin = () => readSecretAsAdmin(cluster(), 'home', twice);
      expect(await say(`/secret sync home/${twice} --restart`)).toContain('✅');
      for (const command of ['rotate', 'rotate', 'undo']) {
        const old = await readLogin();
        const working = say(`/secret ${command} home/${twice}`);
        const work = { isDone: false };
        void working.finally(() => {
          work.isDone = true;
        });
        while (!work.isDone)
          for (const login of [old, await readLogin()]) expect(await logsIn(login)).toBe(true);
        expect(await working).toContain('✅');
        expect((await readLogin())['username']).not.toBe(old['username']);
      }
      const now = await readLogin();
      const idle = now['username'] === `${twice}_a` ? 'b' : 'a';
      expect(await say(`/secret rotate home/${twice} ${twice}-${idle}`)).toContain(
        'Revoked the old database password',
      );
      expect([await readLogin(), await logsIn(now)]).toEqual([now, true]);

      expect(await say(`/secret leaked home/${twice} --confirm`)).toContain('✅ Replaced');
      expect([await logsIn(now), await logsIn(await readLogin())]).toEqual([false, true]);
    });

    test('with both methods in one command after a leak', async () => {
      // Use another path than the rotations above, because the daily limit is a hundred.
      const leaked = 'shop';
      await addManagedRole(cluster(), leaked, 'the-first-password');
      const logins = [
        [`${leaked}-db`, leaked],
        [kept, kept],
      ] as const;
      const read = async (secret: string): Promise<string> =>
        (await readSecretAsAdmin(cluster(), 'home', secret))['password'] ?? '';
      const old = await Promise.all(logins.map(([secret]) => read(secret)));
      const said = await say(`/secret leaked home/${leaked}-db home/${kept} --confirm`);
      expect(said).toContain('✅ Replaced 2 leaked values');
      for (const [index, [secret, user]] of logins.entries()) {
        expect(await postgres().canLogIn(user, await read(secret)), said).toBe(true);
        expect(await postgres().canLogIn(user, old[index] ?? ''), said).toBe(false);
      }
    });

    test('without permission to read them', async () => {
      const asBot = await vaultAsBot(cluster());
      for (const path of [
        `database/static-creds/${kept}`,
        `kv/data/home/${managed}`,
        'database/config/postgres',
      ])
        expect((await asBot('GET', path)).status).toBe(403);
    });
  });

  describe('checked by the doctor', () => {
    const user = 'blog';
    const staticRole = `database/static-roles/${user}`;
    let files: BotFiles;

    beforeAll(async () => {
      files = await writeBotFiles(cluster());
      await policyInForce(await cluster().apiOf(bot));
      await addLoginsThatEnd(cluster(), user);
      expect(await canLogInWithSecret(cluster(), user)).toBe(true);
      await addManagedRole(cluster(), user, 'set-by-cloudnative-pg');
    });

    async function examine(): Promise<readonly Finding[]> {
      const { address } = cluster().vault;
      const replicas = [
        { name: 'bao-0', address },
        { name: 'bao-1', address: address.replace('127.0.0.1', 'localhost') },
      ];
      return examineAsBot(cluster(), files, { vault: { address, replicas } });
    }

    const aboutLogins =
      /^(?:some apps will|Vault and|some Secrets include|dynamic database users|whether dynamic database|.* vault-database )/;

    /** The doctor's findings for them, up to the colon. */
    async function complaints(): Promise<readonly string[]> {
      const found = (await examine()).filter(({ what }) => aboutLogins.test(what));
      return found.map(({ state, what }) => `${state}: ${what.split(':')[0]}`);
    }

    /** Runs a command after checking that the doctor shows it. */
    async function typeShown(command: string): Promise<void> {
      const fixes = (await examine()).flatMap(({ fix = '' }) => (typeof fix === 'string' ? [] : fix));
      expect(fixes.map((part) => plainText([part]))).toContain(command);
      await runAsRoot(cluster(), command);
    }

    test('reports every setup that locks an app out', async () => {
      expect(await complaints()).toEqual([
        'warning: ClusterSecretStore vault-database points at a single Vault node',
        `warning: Vault and CloudNativePG both set the password for ${user}, so the app is locked out whenever CloudNativePG resets it`,
        'error: dynamic database users are dropped immediately, because the store revokes its token after each read',
        'unknown: whether dynamic database users stay valid until the next refresh',
        'warning: some Secrets include the ttl of a database password, so they change on every refresh and Reloader restarts their apps each time',
        'warning: some apps will lose database access, because they aren’t restarted when Vault automatically rotates their password',
      ]);
    });

    test('predicts correctly that CloudNativePG locks the app out and a store syncs a revoked user', async () => {
      expect(await canLogInWithSecret(cluster(), user)).toBe(false);
      expect(await canLogInWithSecret(cluster(), 'reports')).toBe(false);
    });

    test('suggests fixes that work', async () => {
      await typeShown(`bao write ${staticRole} username=${user} rotation_period=8760h`);
      const { adminApi, databases, vault } = cluster();
      const { spec } = await adminApi.need('GET', databases.cluster);
      const roles = spec.managed.roles.map(
        ({ passwordSecret, ...role }: { name: string; passwordSecret: object }) =>
          role.name === user ? role : { ...role, passwordSecret },
      );
      await adminApi.patch('merge', databases.cluster, { spec: { managed: { roles } } });
      const data = { username: '{{ .username }}', password: '{{ .password }}' };
      await adminApi.patch('merge', externalSecretAt(user), { spec: { target: { template: { data } } } });
      expect(await complaints()).toEqual([
        'warning: ClusterSecretStore vault-database points at a single Vault node',
        'error: dynamic database users are dropped immediately, because the store revokes its token after each read',
        'unknown: whether dynamic database users stay valid until the next refresh',
      ]);

      // Any other change to the Cluster makes CloudNativePG reconcile all of its users.
      await addManagedRole(cluster(), 'first', 'any-password');
      const asRoot = vaultCall(vault.address, vault.rootToken);
      const rotate = async (): Promise<boolean> =>
        (await asRoot('POST', `database/rotate-role/${user}`)).status === 204;
      await until(rotate, { what: 'Vault to set a password while CloudNativePG changes users' });
      await forceSync(adminApi, externalSecretAt(user));
      await addManagedRole(cluster(), 'second', 'any-password');
      expect(await canLogInWithSecret(cluster(), user)).toBe(true);
    });

    test('recognises the database owner, whose password CloudNativePG manages', async () => {
      const initdb = { database: user, owner: user };
      const { adminApi, databases } = cluster();
      await adminApi.patch('merge', databases.cluster, { spec: { bootstrap: { initdb } } });
      const shared = `warning: Vault and CloudNativePG both set the password for ${user}, so the app is locked out whenever CloudNativePG resets it`;
      expect(await complaints()).toContain(shared);
      await typeShown(`bao delete ${staticRole}`);
      expect(await complaints()).not.toContain(shared);
    });
  });

  /**
   * HashiCorp Vault runs next to the cluster's own. Its store uses a token, because it has no Kubernetes
   * auth.
   */
  async function startAnotherVault() {
    const processes = await openProcesses();
    afterAll(() => processes.stop());
    const vault = await startHashicorpVault(processes);
    const key = { name: 'vault-token', namespace: 'home', key: 'token' };
    await cluster().adminApi.need('POST', '/api/v1/namespaces/home/secrets', {
      metadata: { name: key.name },
      stringData: { token: vault.rootToken },
    });
    const options = { store: 'hashicorp-database', kv: 'hashicorp', auth: { tokenSecretRef: key } };
    return { at: { ...cluster(), vault }, options };
  }
});
