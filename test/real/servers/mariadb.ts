/** Runs a real MariaDB server. */

import { execFile } from 'node:child_process';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type ConnectionOptions, createConnection } from 'mysql2/promise';
import { freePort } from '../../../playground/free-port.ts';
import { installedProgram, noteUse } from './locate.ts';
import type { Processes } from './processes.ts';
import { until } from './until.ts';

const run = promisify(execFile);

export interface Mariadb {
  /** `host:port`. */
  readonly address: string;
  readonly port: number;
  /** The general log, which has every statement. */
  readonly log: string;
  /** Runs statements as root. */
  sql(statements: string): Promise<unknown>;
  /** Tries to log in over TCP. Throws if the result is inconclusive. */
  canLogIn(user: string, password: string): Promise<boolean>;
}

/** The data is small and discarded after the test. */
const thrifty = [
  '--innodb-buffer-pool-size=16M',
  '--innodb-log-file-size=4M',
  '--innodb-use-native-aio=0',
  '--debug-no-sync',
];

export async function startMariadb(
  processes: Processes,
  host = '127.0.0.1',
  options: readonly string[] = [],
): Promise<Mariadb> {
  const [program, install] = [installedProgram('mariadbd'), installedProgram('mariadb-install-db')];
  if (program === undefined || install === undefined) throw new Error(`starting MariaDB: ${whyNoMariadb()}`);
  noteUse(`MariaDB ${/Ver ([\d.]+)/.exec((await run(program, ['--version'])).stdout)?.[1]}, as installed`);
  const folder = join(processes.folder, 'mariadb');
  const common = [
    '--no-defaults',
    `--datadir=${folder}`,
    `--tmpdir=${processes.folder}`,
    '--skip-name-resolve',
    ...thrifty,
  ];
  await run(install, [...common, '--skip-test-db', '--auth-root-authentication-method=normal']);
  const [port, socketPath, log] = [await freePort(), join(folder, 'socket'), join(folder, 'general.log')];
  const listening = [`--bind-address=${host}`, `--port=${port}`, `--socket=${socketPath}`];
  const args = [
    ...common,
    ...listening,
    `--user=${userInfo().username}`,
    '--general-log',
    `--general-log-file=${log}`,
    ...options,
  ];
  const { check } = processes.start({ name: 'mariadb', program, args });
  const sql: Mariadb['sql'] = (statements) =>
    query({ socketPath, user: 'root', multipleStatements: true }, statements);
  // Root has no password, so it may only use the socket.
  await until(() => sql("DROP USER IF EXISTS root@'127.0.0.1', root@'::1'"), {
    what: 'MariaDB to take connections',
    check,
  });
  return {
    address: `${host}:${port}`,
    port,
    log,
    sql,
    canLogIn: (user, password) =>
      query({ host, port, user, password }, 'SELECT 1').then(
        () => true,
        (error: unknown) => {
          if ((error as { code?: string }).code === 'ER_ACCESS_DENIED_ERROR') return false;
          throw error;
        },
      ),
  };
}

/** Returns the reason why MariaDB is unavailable on this machine, or false. */
export function whyNoMariadb(): string | false {
  return (
    !['mariadbd', 'mariadb-install-db'].every(installedProgram) &&
    'MariaDB is not installed: see test/real/servers/README.md'
  );
}

async function query(login: ConnectionOptions, statements: string): Promise<unknown> {
  const connection = await createConnection(login);
  try {
    return (await connection.query(statements))[0];
  } finally {
    await connection.end();
  }
}
