import { expect, onTestFinished, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { appName, clusterSeed, vaultSeed } from '../../load/bench/seed-rotations.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';

/** Reduces a request to its method and resource. Returns nothing for requests that depend on timing. */
function summarize({ method, url, server, headers, body }: Received): readonly string[] {
  if (headers['x-chatelaine-request'] === 'leader' || (url + body).includes('incident-data')) return [];
  if (server === 'slack' || /watch=|labelSelector=|\/sys\/|freeze|leader/.test(url)) return [];
  const resource = /\/(?:v1\/kv|namespaces\/[^/]+)\/(\w+)(\/op)?/.exec(url);
  return resource === null ? [] : [`${method} ${resource[2] === undefined ? resource[1] : 'journal'}`];
}

test('a rotation with two ExternalSecrets and one Deployment makes only the expected requests', async () => {
  const world = await startBotWorld({
    seed: clusterSeed(2),
    vaultSeed: vaultSeed(2),
    // A long Lease needs no renewal during the test.
    configuration: { operations: { leaseSeconds: 120 } },
  });
  onTestFinished(() => world.close());
  const rotate = async (index: number): Promise<readonly Received[]> => {
    const from = world.transcript.length;
    expect((await world.say(`/secret rotate bench/${appName(index)} api-key`)).good).toBe(true);
    const isClosed = () => world.transcript.slice(from).some(({ body }) => body.includes('dev/closed'));
    await waitFor(isClosed, 'the journal to be closed', 10_000);
    return world.transcript.slice(from);
  };
  // The first rotation also logs in to Vault and checks the admission policy.
  await rotate(0);
  const counts: Record<string, number> = {};
  for (const name of (await rotate(1)).flatMap(summarize)) counts[name] = (counts[name] ?? 0) + 1;
  const { 'PUT journal': saves, ...others } = counts;
  // The plan, the intent, the message ID, the outcome, the end and the closing. Concurrent saves share a request.
  expect(saves).toBeLessThanOrEqual(6);
  expect(others).toEqual({
    'POST leases': 2,
    'DELETE leases': 1,
    // One rules out a repeated request, one makes sure that the bot's version is still the newest, one looks for leaks,
    // and one is for the limit on versions.
    'GET metadata': 6,
    'GET subkeys': 1,
    // The mount's limit on versions, for the plan and again just before the write.
    'GET config': 2,
    'PATCH data': 1,
    'PATCH metadata': 2,
    'GET clusters': 2,
    'GET databaseroles': 2,
    // MariaDB's and RabbitMQ's, in each namespace.
    'GET users': 4,
    'GET pods': 2,
    'GET pushsecrets': 2,
    'GET jobs': 2,
    'PATCH externalsecrets': 2,
    // The dry run and the restart.
    'PATCH deployments': 2,
  });
});
