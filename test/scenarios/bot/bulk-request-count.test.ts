/** The bulk commands search the cluster once for each wave and step, and never judge a restart by an earlier search. */

import { expect, onTestFinished, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { plainApps, type Shape, widePaths } from '../../load/bench/cost/shapes.ts';
import { appName } from '../../load/bench/seed-rotations.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { podUsing } from '../../unit/adapters/other-holders/objects.ts';
import { ask } from './ask.ts';

async function open(shape: Shape) {
  const world = await startBotWorld({
    ...shape,
    limits: { syncSeconds: 120, rolloutSeconds: 120 },
    configuration: { operations: { leaseSeconds: 120 } },
  });
  onTestFinished(() => world.close());
  return async (line: string, expected: string): Promise<readonly Received[]> => {
    const from = world.transcript.length;
    expect((await ask(world, line, { about: expected, deadlineMs: 100_000 })).text).toContain(expected);
    return world.transcript.slice(from);
  };
}

const searches = {
  pods: /\/pods\?.*fieldSelector/,
  jobs: /\/jobs\?/,
  pushSecrets: /\/pushsecrets\?/,
  databases: /\/databaseroles\?/,
  orphans: /orphaned-secret/,
};

const countOf = (requests: readonly Received[], pattern: RegExp) =>
  requests.filter(
    ({ url, method, headers }) =>
      method === 'GET' && pattern.test(url) && !JSON.stringify(headers).includes('leader'),
  ).length;

const searchesIn = (requests: readonly Received[]) =>
  Object.fromEntries(Object.entries(searches).map(([name, pattern]) => [name, countOf(requests, pattern)]));

test.each(['leaked bench', 'rotate bench/*'])(
  'the dry run of %s searches once for all paths',
  async (line) => {
    const run = await open(plainApps(20));
    const requests = await run(`/secret ${line} --dry-run`, 'Dry run');
    expect(searchesIn(requests)).toEqual({ pods: 1, jobs: 1, pushSecrets: 1, databases: 1, orphans: 1 });
    expect(countOf(requests, /\/subkeys\/bench\//)).toBe(20);
  },
);

test('a bulk rotation searches once for its plan, and once before each write', async () => {
  const run = await open(plainApps(3));
  const requests = await run('/secret rotate bench/* --confirm', 'Rotated 3 values');
  expect(searchesIn(requests)).toEqual({ pods: 4, jobs: 4, pushSecrets: 4, databases: 4, orphans: 4 });
});

test('a leak searches for each wave, and after the restarts that it judges', async () => {
  const run = await open(plainApps(31));
  const requests = await run('/secret leaked bench --confirm', 'Replaced 31 leaked values');
  // Five waves, each with a plan and two verdicts, make 16. A wave's members only wait briefly for a slow one.
  expect(countOf(requests, searches.pods)).toBeLessThanOrEqual(31);
  const restarts = [...requests.entries()].filter(([, { url }]) => /\/deployments\/app-\d+\?field/.test(url));
  expect(restarts).toHaveLength(31);
  const searchesBeforeDeletion = restarts.map(([at, { url }]) => {
    const later = requests.slice(at);
    const deletion = later.findIndex((each) =>
      each.url.endsWith(`/delete/bench/${/app-\d+/.exec(url)?.[0]}`),
    );
    return countOf(later.slice(0, Math.max(0, deletion)), searches.pods);
  });
  // One closes the leak, and one allows the deletion.
  expect(Math.min(...searchesBeforeDeletion)).toBeGreaterThanOrEqual(2);
});

test('a pod that appears after the wave’s plan keeps its path’s leak open, and no other', async () => {
  const [late, other] = [appName(2), appName(1)];
  const world = await startBotWorld({
    ...plainApps(3),
    record({ method, url }) {
      if (method !== 'GET' && url.endsWith(`/data/bench/${late}`))
        world.kubernetes.put({
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { namespace: 'bench', name: 'stray' },
          spec: podUsing(`${late}-secret`),
        });
    },
  });
  onTestFinished(() => world.close());
  const { text } = await ask(world, '/secret leaked bench --confirm', { deadlineMs: 100_000 });
  expect(text).toContain(`bench/${late}: Couldn’t verify the new value in Pod bench/stray`);
  const isDeleted = (app: string) => world.transcript.some(({ url }) => url.endsWith(`/delete/bench/${app}`));
  expect([isDeleted(late), isDeleted(other)]).toEqual([false, true]);
});

test('a leak of 30 keys makes the same searches as one of 3', async () => {
  const run = await open(widePaths([3, 30]));
  const leak = async (keys: number) => {
    const line = `/secret leaked wide-${keys}/app --location vault-only --confirm`;
    const requests = await run(line, `Replaced ${keys} leaked values`);
    return { ...searchesIn(requests), keys: countOf(requests, /\/subkeys\/wide/) };
  };
  expect(await leak(30)).toEqual(await leak(3));
});

test('activity doesn’t read the paths of a large cluster again, and says so', async () => {
  const run = await open(plainApps(201));
  await run('/secret list --sort age', 'secrets');
  const requests = await run('/secret activity', 'written directly in Vault');
  expect(countOf(requests, /\/metadata\/bench\//)).toBeLessThan(201);
});
