import { expect, test } from 'vitest';
import { readConfiguration } from '../../../src/config/load.ts';
import { canary, openHarness } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';

/** Returns the chart values that `classify` shows for the first key. */
async function suggestFor(...keys: readonly string[]): Promise<string | undefined> {
  const harness = openHarness();
  harness.vault.put('home/paperless', Object.fromEntries(keys.map((key) => [key, canary])));
  const card = await harness.ask(`secret classify home --set kv/home/paperless/${keys[0]}=shared`);
  expect(card.state).toBe('success');
  const [, list, line] = /worker\.(issuers|checks) .*?(- \{.*\})/s.exec(wordsOf(card)) ?? [];
  return line && `worker:\n  ${list}:\n    ${line}`;
}

test.each([
  ['GITEA_ADMIN_PASSWORD', { issuers: [{ type: 'gitea', entries: [{ identity: 'gitea_admin' }] }] }],
  ['KEYCLOAK_ADMIN_PASSWORD', { checks: [{ type: 'keycloak', user: 'admin' }] }],
  ['db-password', { issuers: [{ type: 'postgresql', entries: [{ secretKey: 'db-password' }] }] }],
  ['MYSQL_PASSWORD', { issuers: [{ type: 'mariadb' }] }],
  ['redis-password', { checks: [{ type: 'redis' }] }],
  ['secret-access-key', { issuers: [{ entries: [{ idKey: 'access-key-id' }] }] }],
  ['CF_API_TOKEN', { issuers: [{ type: 'cloudflare' }] }],
  ['GITHUB_TOKEN', { checks: [{ type: 'github', path: 'home/paperless' }] }],
])('the line for %s is a valid entry', async (key, worker) => {
  const filledIn = (await suggestFor(key, 'access-key-id'))
    ?.replace('type: TYPE', 'type: garage')
    .replace('"URL"', 'http://garage.example');
  const text = `vault: { address: "https://vault.example", auth: { kubernetes: {} } }\n${filledIn}`;
  expect(readConfiguration(text, 'chatelaine.yaml').configuration).toMatchObject({ worker });
});

test('an unknown key gets no line', async () => {
  expect(await suggestFor('session-key')).toBeUndefined();
});
