/** Runs a real PostgreSQL server. */

import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client, DatabaseError } from 'pg';
import { freePort } from '../../../playground/free-port.ts';
import { foldersOnPath, noteUse } from './locate.ts';
import type { Processes, Running } from './processes.ts';
import { until } from './until.ts';

const run = promisify(execFile);

/** TCP connections require a password, so a successful login verifies the password. */
export interface Postgres {
  /** `host:port`, on loopback. */
  readonly address: string;
  readonly port: number;
  /** The folder of its Unix socket, on which the superuser `postgres` needs no password. */
  readonly socket: string;
  /** The folder of its programs, `pg_isready` among them. */
  readonly programs: string;
  /** Runs a statement as the superuser, and returns its rows. */
  sql(statement: string): Promise<readonly Record<string, unknown>[]>;
  /** Tries to log in over TCP. Throws if the result is inconclusive, because the server is down or hangs. */
  canLogIn(user: string, password: string): Promise<boolean>;
  /** Stops the server abruptly, as if its node had failed. Committed data survives. */
  stop(): Promise<void>;
  /** Restarts the server with the same data and port. Resolves when it accepts connections. */
  start(): Promise<void>;
  /** Blocks logins and role changes until `resume` is called. */
  pause(): Promise<void>;
  resume(): Promise<void>;
}

/** PostgreSQL refuses to run as root, but the tests may run as root, for example in a container. */
const nobody = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined;

/** The data is small and discarded after the test, so durability and large buffers are not needed. */
const thrifty = ['--fsync=off', '--full-page-writes=off', '--autovacuum=off', '--shared-buffers=16MB'];

/** Starts an empty PostgreSQL server. Resolves when it accepts connections. */
export async function startPostgres(processes: Processes): Promise<Postgres> {
  const programs = findPostgresPrograms();
  if (programs === undefined) throw new Error(`starting PostgreSQL: ${whyNoPostgres()}`);
  const { stdout: version } = await run(join(programs, 'postgres'), ['--version']);
  noteUse(`${version.trim()}, as installed`);
  // PostgreSQL's directory is inside the servers' shared directory, which by default only its owner can enter.
  if (nobody) await chmod(processes.folder, 0o711);
  const folder = join(processes.folder, 'postgres');
  await mkdir(folder, { mode: 0o700 });
  if (nobody) await chown(folder, nobody.uid, nobody.gid);
  const data = await initialise(folder, programs);
  const port = await freePort();
  const asSuperuser = { host: folder, port, user: 'postgres' };
  const sql: Postgres['sql'] = (statement) =>
    withClient(asSuperuser, async (client) => (await client.query(statement)).rows);
  let server: Running | undefined;
  const start = async (): Promise<void> => {
    server = processes.start({
      name: 'postgres',
      program: join(programs, 'postgres'),
      args: ['-D', data, '-k', folder, '-h', '127.0.0.1', '-p', String(port), ...thrifty],
      ...(nobody && { user: nobody }),
      // On SIGQUIT, PostgreSQL stops its child processes and leaves no shared memory behind.
      stopSignal: 'SIGQUIT',
    });
    await until(() => sql('select'), { what: 'PostgreSQL to take connections', check: server.check });
  };
  await start();
  let lock: Client | undefined;
  return {
    address: `127.0.0.1:${port}`,
    port,
    socket: folder,
    programs,
    sql,
    canLogIn: (user, password) => canLogIn({ host: '127.0.0.1', port, user, password, database: 'postgres' }),
    stop: async () => server?.stop(),
    start,
    async pause() {
      // Use a table lock instead of SIGSTOP: if the test run were killed, stopped processes would stay stopped
      // forever.
      lock = await connect(asSuperuser);
      await lock.query('begin');
      await lock.query('lock table pg_authid in access exclusive mode');
    },
    async resume() {
      await lock?.end();
      lock = undefined;
    },
  };
}

/** Creates the data directory, and returns its path. */
async function initialise(folder: string, programs: string): Promise<string> {
  const data = join(folder, 'data');
  const options = ['--username=postgres', '--auth=trust', '--encoding=UTF8', '--locale=C', '--no-sync'];
  await run(join(programs, 'initdb'), [`--pgdata=${data}`, ...options], { ...nobody, cwd: folder, env: {} });
  const rules = ['local all all trust', 'host all all 127.0.0.1/32 scram-sha-256'];
  await writeFile(join(data, 'pg_hba.conf'), `${rules.join('\n')}\n`);
  return data;
}

/** Returns the reason why PostgreSQL is unavailable on this machine, or false. */
export function whyNoPostgres(): string | false {
  return (
    findPostgresPrograms() === undefined && 'PostgreSQL is not installed: see test/real/servers/README.md'
  );
}

/** Debian and Ubuntu keep the server's programs off the PATH, in a folder for each version. */
const debian = '/usr/lib/postgresql';

/** The folder of the server's programs: on the PATH, or else Debian's newest. */
export function findPostgresPrograms(): string | undefined {
  const versions = existsSync(debian) ? readdirSync(debian).toSorted((a, b) => Number(b) - Number(a)) : [];
  return [...foldersOnPath(), ...versions.map((version) => join(debian, version, 'bin'))].find((folder) =>
    ['postgres', 'initdb', 'pg_isready'].every((name) => existsSync(join(folder, name))),
  );
}

interface Login {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password?: string;
  readonly database?: string;
}

async function connect(login: Login): Promise<Client> {
  const client = new Client({ ...login, connectionTimeoutMillis: 20_000 });
  // A server that shuts down sends its clients an error, which would otherwise be unhandled and fail the test.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

async function withClient<T>(login: Login, work: (client: Client) => Promise<T>): Promise<T> {
  const client = await connect(login);
  try {
    return await work(client);
  } finally {
    await client.end();
  }
}

export async function canLogIn(login: Login): Promise<boolean> {
  try {
    return await withClient(login, async () => true);
  } catch (error) {
    const wrongPassword = '28P01';
    if (error instanceof DatabaseError && error.code === wrongPassword) return false;
    throw error;
  }
}
