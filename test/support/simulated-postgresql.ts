/** A server that speaks enough of PostgreSQL's protocol for the worker to change a password and log in. */

import { createHmac, hash, pbkdf2Sync } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { SimulatedIssuer } from '../../playground/issuers/install.ts';

type Accepts = (password: string) => boolean;

export interface SimulatedPostgresql {
  /** Manages `password` in `home/wiki`, for the login `wiki`. */
  readonly issuer: SimulatedIssuer;
  accepts: Accepts;
  /** `commit-lost` drops the connection instead of committing. */
  fault?: 'down' | 'admin-denied' | 'commit-lost' | undefined;
}

const admin = { username: 'admin', password: 'the-password-of-the-admin' };

export async function startSimulatedPostgresql(): Promise<SimulatedPostgresql> {
  const server = createServer((socket) => serve(socket, database)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const password = 'theFirstPasswordOfTheWiki1234567';
  const settings = {
    name: 'postgres',
    type: 'postgresql',
    url: `postgresql://127.0.0.1:${(server.address() as AddressInfo).port}/wiki`,
    options: { tls: 'disable' },
    secretName: 'postgres-admin',
    entries: [{ path: 'home/wiki', secretKey: 'password', identity: 'wiki' }],
  };
  const database: SimulatedPostgresql = {
    issuer: { settings, admin, secrets: { 'home/wiki': { password } } },
    accepts: (given) => given === password,
  };
  return database;
}

function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}....${body}`);
  bytes.writeInt32BE(body.length + 4, 1);
  return bytes;
}

/** The client waits for each answer, so every chunk is one message. */
function serve(socket: Socket, database: SimulatedPostgresql): void {
  let isAdmin = false;
  let pending = database.accepts;
  const succeed = (type: string, body: string) =>
    socket.write(Buffer.concat([message(type, body), message('Z', 'I')]));
  const handlers: Record<string, (text: string) => unknown> = {
    '\0'(startup) {
      isAdmin = startup.includes(`user\0${admin.username}\0`);
      socket.write(message('R', '\0\0\0\x03'));
    },
    p(password) {
      const isRight = isAdmin
        ? password === admin.password && database.fault !== 'admin-denied'
        : database.accepts(password);
      return isRight ? succeed('R', '\0\0\0\0') : socket.end(message('E', 'SFATAL\0C28P01\0Mdenied\0\0'));
    },
    Q(statement) {
      if (statement !== 'COMMIT') pending = verifierIn(statement) ?? pending;
      else if (database.fault === 'commit-lost') return socket.destroy();
      else database.accepts = pending;
      return succeed('C', 'OK\0');
    },
    // A query with parameters arrives as several messages in one chunk. It finds no rows.
    P: () => succeed('C', 'SELECT 0\0'),
    X: () => socket.end(),
  };
  socket.on('error', () => undefined);
  if (database.fault === 'down') socket.destroy();
  socket.on('data', (chunk: Buffer) =>
    handlers[chunk.toString('latin1', 0, 1)]?.(chunk.subarray(5, -1).toString()),
  );
}

function verifierIn(statement: string): Accepts | undefined {
  const [, rounds, salt = '', storedKey] = /SCRAM-SHA-256\$(\d+):(.+)\$(.+):/.exec(statement) ?? [];
  if (storedKey === undefined) return undefined;
  return (password) => {
    const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(rounds), 32, 'sha256');
    return hash('sha256', createHmac('sha256', salted).update('Client Key').digest(), 'base64') === storedKey;
  };
}
