/** Sends one AUTH command to Redis or Valkey. */

import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { withTimeout } from '../../../adapters/clients/http.ts';
import { isTlsFailure } from '../../../core/connection-errors.ts';
import type { LoginStatus } from '../../../core/ports/login-checks.ts';
import { type LogIn, loginTimeoutMs } from '../login.ts';

const replies: readonly (readonly [RegExp, LoginStatus])[] = [
  [/^\+OK\r\n/, 'accepted'],
  [/^-(?:WRONGPASS|ERR invalid password)/, 'refused'],
  [/^-ERR .*(?:without any password configured|no password is set)/, 'accepts-anything'],
];

export const logIn: LogIn = ({ url, user, caCertificates: ca, clock, signal }, { secret }) => {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const address = { host, port: Number(port) || 6379 };
  const words = ['AUTH', ...(user === undefined ? [] : [user]), secret.open()];
  const command = `*${words.length}\r\n${words.map((each) => `$${Buffer.byteLength(each)}\r\n${each}\r\n`).join('')}`;
  return withTimeout(clock, signal, loginTimeoutMs, (attempt) => {
    const { promise, resolve } = Promise.withResolvers<LoginStatus>();
    const send = (): void => void socket.write(command);
    const socket =
      protocol === 'rediss:'
        ? connectTls({ ...address, ca, ...(isIP(host) === 0 && { servername: host }) }, send)
        : connect(address, send);
    if (attempt.aborted) socket.destroy();
    attempt.addEventListener('abort', () => socket.destroy());
    let reply = '';
    socket.on('data', (chunk: Buffer) => {
      reply += chunk.toString('latin1');
      if (reply.includes('\n') || reply.length > 1024)
        resolve(replies.find(([pattern]) => pattern.test(reply))?.[1] ?? 'unexpected');
    });
    socket.on('error', (error) => resolve(isTlsFailure(error) ? 'tls' : 'unreachable'));
    socket.on('close', () => resolve('unreachable'));
    return promise;
  });
};
