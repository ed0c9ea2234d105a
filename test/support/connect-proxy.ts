/** An HTTP proxy that tunnels to ports of this machine, whatever host a client asks for. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { onTestFinished } from 'vitest';

export async function startConnectProxy(answer: number | 'hang up' = 200) {
  const sent: Buffer[] = [];
  const logins: (string | undefined)[] = [];
  const server = createServer().on('connect', ({ url, headers }, client) => {
    logins.push(headers['proxy-authorization']);
    client.on('error', () => undefined);
    if (answer !== 200) {
      client.end(answer === 'hang up' ? '' : `HTTP/1.1 ${answer} No\r\n\r\n`);
      return;
    }
    const target = connect(Number(url?.split(':').at(-1)), '127.0.0.1').on('error', () => client.destroy());
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.on('data', (chunk: Buffer) => sent.push(chunk)).on('close', () => target.destroy());
    client.pipe(target).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, logins, traffic: () => Buffer.concat(sent).toString() };
}
