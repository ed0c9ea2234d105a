/** Runs the worker against real issuers and a real Vault, with the least privilege that the docs give for each. */

import { execFile } from 'node:child_process';
import { chown, copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import { encodingsOf } from '../../src/core/secret-value.ts';
import type { runWorker } from '../../src/worker/run.ts';
import { startCuttingProxy } from '../scenarios/contract/issuers/cutting-proxy.ts';
import {
  type Intercept,
  openEntry,
  type RunOptions,
  type TestVault,
  uniqueName,
} from '../scenarios/contract/issuers/entry.ts';
import {
  crashContract,
  type KeyRig,
  keyContract,
  openKeyEntry,
} from '../scenarios/contract/issuers/key-contract.ts';
import { startRewritingProxy } from '../scenarios/contract/issuers/rewriting-proxy.ts';
import { buildBundle } from '../support/bundle.ts';
import { type Garage, startGarage } from './servers/garage.ts';
import { whyNot } from './servers/locate.ts';
import { startMariadb, whyNoMariadb } from './servers/mariadb.ts';
import { startMinio } from './servers/minio.ts';
import {
  addExampleAdmin,
  exampleVariables,
  minioExample,
  whyNoMinioExample,
} from './servers/minio-example.ts';
import { startPostgres, whyNoPostgres } from './servers/postgres.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { s3Status } from './servers/s3.ts';
import { startSeaweedfs } from './servers/seaweedfs.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault } from './servers/vault.ts';
import { useServer } from './use-server.ts';

const execute = promisify(execFile);

let processes: Processes;
let vaultWith: (policy: string) => Promise<TestVault>;

const readOnly = 'path "kv/data/*" { capabilities = ["read"] }';
const readWrite = 'path "kv/data/*" { capabilities = ["read", "update"] }';

beforeAll(async () => {
  processes = await openProcesses();
  const { address, rootToken } = await startHashicorpVault(processes);
  const post = (path: string, body: object) =>
    fetch(`${address}/v1/${path}`, {
      method: 'POST',
      headers: { 'x-vault-token': rootToken },
      body: JSON.stringify(body),
    });
  await until(async () => (await post('sys/mounts/kv', { type: 'kv-v2' })).ok, { what: 'the KV mount' });
  await until(async () => (await post('kv/config', { cas_required: true })).ok, { what: 'the KV mount' });
  vaultWith = async (policy) => {
    const name = uniqueName();
    await post(`sys/policies/acl/${name}`, { policy });
    const { auth } = (await (await post('auth/token/create', { policies: [name] })).json()) as {
      auth: { client_token: string };
    };
    return { address, rootToken, workerToken: auth.client_token };
  };
});

afterAll(() => processes.stop());

describe('Garage', () => {
  const rig = useServer(
    () => whyNot('garage'),
    async (): Promise<KeyRig & { garage: Garage }> => {
      const garage = await startGarage(processes);
      const { url, admin, s3Url, createKey, api } = garage;
      return {
        garage,
        vault: await vaultWith(readWrite),
        issuer: { type: 'garage', url, admin, options: { s3Url } },
        createKey,
        accepts: async (key, bucket) => (await s3Status(garage, key, bucket)) === 200,
        count: async (identity) =>
          (await api<{ name: string }[]>('ListKeys')).filter(({ name }) => name.startsWith(identity)).length,
      };
    },
  );

  keyContract(rig);
  crashContract(rig);

  test('disables the default key instead of deleting it', async () => {
    const { run, ok, first, works } = await openKeyEntry(rig());
    const { api } = rig().garage;
    await api(`UpdateKey?id=${first.id}`, { name: 'default access key' });
    const options = { entry: { initialId: first.id }, version: 1 };
    await ok('issue', options);
    expect([await run('delete', options), await works(first)]).toEqual(['kept-disabled', false]);
    await ok('prune', options);
    expect(await api(`GetKeyInfo?id=${first.id}`)).toMatchObject({ expired: true });
  });

  test('copies exactly the old key’s permissions and local aliases, and sets the lifetime', async () => {
    const { api } = rig().garage;
    const { ok, first, read } = await openKeyEntry(rig());
    await api('CreateBucket', {
      localAlias: { accessKeyId: first.id, alias: 'mine', allow: { read: true } },
    });
    await api(`UpdateKey?id=${first.id}`, { allow: { createBucket: true } });
    await ok('issue', { entry: { lifetime: '30d' }, issuer: { options: {} } });
    const accessOf = async (id: string) => {
      const { buckets, permissions, expiration } = await api<{
        buckets: object[];
        permissions: object;
        expiration: unknown;
      }>(`GetKeyInfo?id=${id}`);
      return { buckets: new Set(buckets), permissions, expiration };
    };
    expect(await accessOf((await read()).id)).toEqual({
      ...(await accessOf(first.id)),
      expiration: expect.any(String),
    });
    expect(await s3Status(rig().garage, await read(), 'mine')).toBe(200);
  });
});

describe('SeaweedFS', () => {
  const rig = useServer(
    () => whyNot('seaweedfs'),
    async (): Promise<KeyRig> => {
      const server = await startSeaweedfs(processes);
      const { url, admin, createKey, iam } = server;
      return {
        vault: await vaultWith(`${readWrite}\npath "kv/metadata/*" { capabilities = ["patch"] }`),
        issuer: { type: 'aws-iam', url, admin },
        mayLoseKeys: true,
        createKey,
        accepts: async (key, bucket) => (await s3Status(server, key, bucket)) === 200,
        count: async (user) => (await iam('ListAccessKeys', { UserName: user })).split('<member>').length - 1,
      };
    },
  );

  keyContract(rig);
  crashContract(rig);
});

describe('the MinIO example', () => {
  const rig = useServer(
    async () => (await whyNot('minio')) || whyNoMinioExample(),
    async (): Promise<KeyRig> => {
      const server = await startMinio(processes);
      const { url, createKey, mc } = server;
      const env = { ...(await exampleVariables(url)), HOME: processes.folder };
      return {
        vault: await vaultWith(readWrite),
        issuer: {
          type: 'custom',
          url,
          admin: await addExampleAdmin(server),
          command: (verb, variables) =>
            execute(minioExample, [verb], { env: { ...env, ...variables } }).catch((error) => error),
        },
        createKey,
        accepts: async (key, bucket) => (await s3Status(server, key, bucket)) === 200,
        count: async (user) =>
          (await mc('admin', 'user', 'svcacct', 'list', 'minio', user, '--json')).split('"accessKey"')
            .length - 1,
      };
    },
  );

  keyContract(rig);
  crashContract(rig);
});

interface Database {
  readonly port: number;
  readonly log: string;
  readonly ca: string;
  sql(statements: string): Promise<unknown>;
  createLogin(user: string, password: string): Promise<unknown>;
  canLogIn(user: string, password: string): Promise<boolean>;
}

const admin = { username: 'rotator', password: 'the-admin-password' };

async function createCertificate(name: string) {
  const [cert, key] = [join(processes.folder, `${name}.crt`), join(processes.folder, `${name}.key`)];
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost';
  await execute('openssl', [...request.split(' '), '-out', cert, '-keyout', key]);
  return { cert, key, ca: await readFile(cert, 'utf8') };
}

async function preparePostgres(): Promise<Database> {
  const { port, socket, sql, canLogIn, stop, start } = await startPostgres(processes);
  const { cert, key, ca } = await createCertificate('postgres');
  const { uid, gid } = await stat(socket);
  await chown(key, uid, gid);
  await copyFile(cert, join(socket, 'data', 'server.crt'));
  await sql(`CREATE ROLE rotator LOGIN CREATEROLE PASSWORD '${admin.password}'`);
  for (const setting of ['ssl = on', `ssl_key_file = '${key}'`, "log_statement = 'all'"])
    await sql(`ALTER SYSTEM SET ${setting}`);
  const rules = join(socket, 'data', 'pg_hba.conf');
  await writeFile(rules, `host all bypassed 127.0.0.1/32 trust\n${await readFile(rules, 'utf8')}`);
  await stop();
  await start();
  const createLogin: Database['createLogin'] = (user, password) =>
    // Since version 16, CREATEROLE only covers the roles that it administers.
    sql(`CREATE ROLE "${user}" LOGIN PASSWORD '${password}'; GRANT "${user}" TO rotator WITH ADMIN OPTION`);
  return { port, ca, sql, canLogIn, createLogin, log: join(processes.folder, 'postgres.log') };
}

async function prepareMariadb(): Promise<Database> {
  const { cert, key, ca } = await createCertificate('mariadb');
  const server = await startMariadb(processes, '127.0.0.1', [`--ssl-cert=${cert}`, `--ssl-key=${key}`]);
  await server.sql(
    `CREATE USER rotator IDENTIFIED BY '${admin.password}'; GRANT CREATE USER ON *.* TO rotator`,
  );
  await server.sql("CREATE USER bypassed@'127.0.0.1' IDENTIFIED BY 'old'");
  return {
    ...server,
    ca,
    createLogin: (user, password) => server.sql(`CREATE USER "${user}" IDENTIFIED BY '${password}'`),
  };
}

/** Runs the built worker, whose drivers are in separate files. */
const bundledWorker: typeof runWorker = async ({ args, env, print }) => {
  const program = join(dirname((await buildBundle()).program), 'worker.js');
  const {
    stdout,
    stderr,
    code = 0,
  } = await execute(process.execPath, [program, ...args], { env }).catch((error) => error);
  print(`${stdout}${stderr}`.trim());
  return code;
};

describe.each([
  ['postgresql', whyNoPostgres, preparePostgres],
  ['mariadb', whyNoMariadb, prepareMariadb],
] as const)('%s', (type, whyMissing, prepare) => {
  const database = useServer(whyMissing, prepare);

  async function openLogin(identity = `O'${uniqueName()}`) {
    const { port, ca, createLogin, canLogIn } = database();
    await createLogin(identity, 'old');
    const issuer = { type, url: `${type}://localhost:${port}`, admin, caCertificates: ca };
    const entry = await openEntry(await vaultWith(readOnly), issuer, { identity });
    await entry.write({ secret: 'old' });
    return { ...entry, identity, works: (password: string) => canLogIn(identity, password) };
  }

  test('sets the stored password over TLS, and keeps it out of the statement log', async () => {
    const { run, write, works } = await openLogin();
    expect([await run('check'), await works('old')]).toEqual(['ok', true]);
    const password = `${uniqueName()}${uniqueName()} '"\\;--ü`;
    await write({ secret: password });
    expect(await run('check')).toBe('stored-invalid');
    expect(await run('apply', { worker: bundledWorker })).toBe('ok');
    expect([await works('old'), await works(password)]).toEqual([false, true]);
    const log = await readFile(database().log, 'utf8');
    expect(log).toMatch(/ALTER (?:ROLE|USER) .* PASSWORD '/);
    expect(encodingsOf(password).filter((form) => log.includes(form))).toEqual([]);
  });

  test('says why it left the password unchanged', async () => {
    const { run, write, works } = await openLogin();
    const powerless = { username: (await openLogin()).identity, password: 'old' };
    expect(await run('check', { issuer: { admin: powerless } })).toBe('issuer-denied');
    expect(await run('check', { issuer: { caCertificates: '', options: { tls: 'require' } } })).toBe('ok');
    await write({ secret: 'new' });
    const cases: readonly [RunOptions, string][] = [
      [{ issuer: { admin: powerless } }, 'issuer-denied'],
      [{ issuer: { admin: { ...admin, password: 'wrong' } } }, 'issuer-denied'],
      [{ issuer: { caCertificates: '' } }, 'issuer-tls'],
      [{ issuer: { url: `${type}://127.0.0.1:${database().port}` } }, 'issuer-tls'],
      [{ issuer: { url: `${type}://localhost:${database().port}?sslmode=disable` } }, 'invalid-settings'],
      [{ issuer: { url: `${type}://localhost:${await freePort()}` } }, 'issuer-unreachable'],
      [{ entry: { identity: 'nobody' } }, 'wrong-identity'],
      [{ entry: { identity: admin.username } }, 'wrong-identity'],
      [{ current: 1 }, 'conflict'],
    ];
    for (const [options, reason] of cases)
      expect(await run('apply', options), JSON.stringify(options)).toBe(reason);
    expect(await works('old')).toBe(true);
  });

  test('with currentPassword, only changes a login whose password is stored', async () => {
    const { run, write, works } = await openLogin();
    const other = await openLogin();
    const issuer = { options: { currentPassword: 'required' } };
    await other.write({ secret: 'a-guess' });
    await other.write({ secret: 'chosen' });
    expect(await other.run('apply', { issuer, version: 2 })).toBe('stored-invalid');
    expect(await other.works('old')).toBe(true);
    await write({ secret: 'new' });
    expect(await run('apply', { issuer, version: 1 })).toBe('ok');
    expect(await run('apply', { issuer, version: 1 }), 'a repeated Job').toBe('ok');
    await write({ secret: 'newer' });
    expect(await run('apply', { issuer, version: 1 }), 'after a write by someone else').toBe('ok');
    expect(await works('newer')).toBe(true);
  });

  // PostgreSQL trusts this user, and MariaDB has a second account with its name.
  test('doesn’t count a login that bypasses the account’s password', async () => {
    const { run } = await openLogin('bypassed');
    expect(await run('check')).toBe(type === 'mariadb' ? 'wrong-identity' : 'stored-invalid');
  });

  test.runIf(type === 'mariadb')(
    'sets the password, and reports the user’s account for another host',
    async () => {
      const { run, write, works, identity } = await openLogin(uniqueName());
      await write({ secret: 'second' });
      expect(await run('apply', { version: 1 })).toBe('ok');
      await database().sql(`CREATE USER "${identity}"@'::1' IDENTIFIED BY 'old'`);
      const stored = `SELECT authentication_string FROM mysql.user WHERE User = "${identity}" AND Host = '::1'`;
      const before = await database().sql(stored);
      await write({ secret: 'third' });
      expect([await run('apply', { version: 2 }), await works('third')]).toEqual(['other-accounts', true]);
      expect(await database().sql(stored)).toEqual(before);
    },
  );

  test('sets and confirms the password of a user who has no connection left', async () => {
    const { run, write, works, identity } = await openLogin(uniqueName());
    const limit = (most: number) =>
      database().sql(
        type === 'mariadb'
          ? `ALTER USER ${identity} WITH MAX_USER_CONNECTIONS ${most || -1}`
          : `ALTER ROLE ${identity} CONNECTION LIMIT ${most}`,
      );
    await limit(0);
    expect(await run('check')).toBe('ok');
    await write({ secret: 'new' });
    expect([await run('check'), await run('apply')]).toEqual(['stored-invalid', 'ok']);
    await limit(10);
    expect(await works('new')).toBe(true);
  });

  async function rewriting(from: string, to: string): Promise<RunOptions> {
    const proxy = await startRewritingProxy(database().port, from, to);
    onTestFinished(proxy.close);
    return { issuer: { url: `${type}://127.0.0.1:${proxy.port}`, options: { tls: 'disable' } } };
  }

  test('takes an error from the server for a certain failure', async () => {
    const { run, write, works } = await openLogin();
    await write({ secret: 'new' });
    const options = await rewriting(type === 'mariadb' ? 'IDENTI' : 'COMMIT', 'BROKEN');
    expect([await run('apply', options), await works('old')]).toEqual(['change-refused', true]);
  });

  test.runIf(type === 'mariadb')(
    'refuses a server that ignores MariaDB’s comments, as MySQL does',
    async () => {
      const { run } = await openLogin();
      expect(await run('check', await rewriting('/*M!', '/*  '))).toBe('not-mariadb');
    },
  );

  test.runIf(type === 'postgresql')('sets the password, and reports that it will expire', async () => {
    const { run, write, works, identity } = await openLogin(uniqueName());
    await database().sql(`ALTER ROLE ${identity} VALID UNTIL 'infinity'`);
    expect(await run('apply', { version: 1 })).toBe('ok');
    await database().sql(`ALTER ROLE ${identity} VALID UNTIL '2999-01-01'`);
    await write({ secret: 'new' });
    expect([await run('apply', { version: 1 }), await works('new')]).toEqual(['expiry-kept', true]);
  });

  test('doesn’t confirm a password that was replaced in Vault in the meantime', async () => {
    const { run, write } = await openLogin();
    const intercept: Intercept = async (_, forward) => {
      const reply = await forward();
      await write({ secret: 'newer' });
      return reply;
    };
    expect(await run('apply', { intercept })).toBe('apply-unconfirmed');
  });

  test('tells the truth after losing the connection at any point, and finishes on the next run', async () => {
    const results = new Set<string>();
    for (let responses = 0; !results.has('ok'); responses += 1) {
      expect(responses).toBeLessThan(30);
      const { run, write, works } = await openLogin();
      await write({ secret: 'new' });
      const proxy = await startCuttingProxy(database().port, responses);
      onTestFinished(proxy.close);
      const result = await run('apply', {
        issuer: { url: `${type}://127.0.0.1:${proxy.port}`, options: { tls: 'disable' } },
      });
      results.add(result);
      expect(await works(['ok', 'apply-unconfirmed'].includes(result) ? 'new' : 'old'), result).toBe(true);
      expect([await run('apply'), await works('new')]).toEqual(['ok', true]);
    }
    expect(results).toContain('apply-unconfirmed');
  });
});
