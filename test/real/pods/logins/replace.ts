/** Scenarios in which the worker changes an admin's password in the app that stores it. */

import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { serviceAddress } from '../../servers/control-plane.ts';
import { imageWith } from '../../servers/pods/images.ts';
import { firstUser } from '../../servers/rabbitmq.ts';
import { issuerScenario } from '../issuers/scenario.ts';
import { rabbitmq } from '../issuers/servers.ts';
import { openBotTokens } from './bot-tokens.ts';
import { loginScenario } from './scenario.ts';
import { gitea } from './servers.ts';

/** Connects with AMQP 0-9-1 five times a second. The server answers a good login with Connection.Tune (10, 30). */
const amqpClient = String.raw`
import { appendFileSync } from 'node:fs';
import { connect } from 'node:net';
const [host, port, user] = process.argv.slice(2);
const { TOKEN, HOSTNAME } = process.env;
const sized = (text) => '\0\0\0' + String.fromCharCode(text.length) + text;
const startOk = '\0\x0a\0\x0b' + sized('') + '\x05PLAIN' + sized('\0' + user + '\0' + TOKEN) + '\x05en_US';
function logIn() {
  const socket = connect(port, host, () => socket.write('AMQP\0\0\x09\x01'));
  socket.on('error', () => {}).on('data', (frame) => {
    const method = frame.readUInt16BE(9);
    if (method === 10) return socket.write('\x01\0\0' + sized(startOk) + '\xce', 'latin1');
    if (method === 30) appendFileSync('/state/accepted', HOSTNAME + '\n');
    socket.destroy();
  });
  socket.on('close', () => setTimeout(logIn, 200));
}
logIn();
`;

export function replacedPasswords(): void {
  loginScenario(
    gitea,
    'a leak of the first-start password is green, and the bot’s tokens can’t choose the next one',
    async ({ app, chat, bot, accepts, truth }) => {
      const { state, text } = await chat.ask(`/secret leaked ${app.id} --confirm`);
      expect(text).toContain('accepted the new TOKEN, and refused the old one');
      expect(state).toBe('success');
      expect(await truth()).toEqual({ old: false, inVault: true });
      expect(await app.valueInVault(1)).toBeUndefined();

      const tokens = await openBotTokens(bot.cluster, 'gitea', app.id);
      const chosen = 'Chosen-with-the-b0t-tokens';
      const current = await tokens.write(chosen);
      expect(await tokens.runJob('replace', current, (job) => job.replace(/\bowner\b/, 'other'))).toBe(
        'denied',
      );
      expect(await tokens.runJob('apply', current)).toBe('invalid-request');
      expect(await tokens.runJob('replace', current)).toBe('ok');
      expect([await accepts(chosen), await truth()]).toEqual([false, { old: false, inVault: true }]);
      expect(await tokens.readStatus()).toBe(403);
      await tokens.close();
    },
    'issuer',
  );

  issuerScenario(
    rabbitmq,
    'a leak of the first-start password is green, and a client reconnects',
    async ({ apps, chat }, { amqpPort, logIn }) => {
      const path = await mkdtemp(join(tmpdir(), 'amqp-'));
      await writeFile(join(path, 'client.mjs'), amqpClient);
      const client = `node /state/client.mjs ${serviceAddress} ${amqpPort} ${firstUser.name}`;
      const app = await apps.start({
        image: await imageWith(process.execPath),
        script: `${client} & until grep -qs $HOSTNAME /state/accepted; do sleep 0.2; done; serve; idle`,
        probe: true,
        state: { hostPath: { path } },
        values: { TOKEN: firstUser.password },
      });
      const { state, text } = await chat.ask(`/secret leaked ${app.id} --confirm`);
      expect(text).toContain('Logins may have failed for up to');
      expect(state).toBe('success');
      expect(await logIn(firstUser.name, firstUser.password)).toBeUndefined();
      expect(await logIn(firstUser.name, (await app.valueInVault()) ?? '')).toEqual(['administrator']);
      const podsThatLoggedIn = (await readFile(join(path, 'accepted'), 'utf8')).trim().split('\n');
      expect(new Set(podsThatLoggedIn).size).toBe(2);
    },
  );
}
