/** The buttons of the to-do list work, and two of them never look the same. */

import { expect, test } from 'vitest';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { canary, type Harness, openHarness, shownText } from '../../../support/harness.ts';

async function labelsAfterLeak(harness: Harness, name: string): Promise<readonly string[]> {
  await harness.ask('secret freeze --reason investigating');
  await harness.ask(`secret leaked ${name} --confirm`);
  await harness.ask('secret thaw');
  const { actions = [] } = await harness.ask('secret todo apps --kind leaked');
  return actions.map(({ label }) => label);
}

test.each([
  ['by name', '#token'],
  ['whole', ''],
])('keys of one name from two paths that are read %s name their paths', async (_how, key) => {
  const harness = openHarness();
  for (const path of ['vendors/mail', 'vendors/dns']) harness.vault.put(path, { token: canary });
  harness.cluster.add(externalSecret('apps/web', [`vendors/mail${key}`, `vendors/dns${key}`]));
  expect((await labelsAfterLeak(harness, 'apps/web')).toSorted()).toEqual([
    'I revoked token from vendors/dns in apps/web',
    'I revoked token from vendors/mail in apps/web',
  ]);
  expect(shownText(await harness.ask('secret todo apps'))).toContain(
    'token from vendors/dns in apps/web has leaked',
  );
});

test('two rotations of one secret name their keys', async () => {
  const harness = openHarness();
  harness.vault.put(
    'apps/web',
    { a: canary, b: canary },
    { 'chatelaine-locations': 'a=vault-only,b=vault-only' },
  );
  harness.cluster.add(externalSecret('apps/web', ['apps/web']));
  expect(await labelsAfterLeak(harness, 'apps/web')).toEqual([
    'Rotate a in apps/web',
    'Rotate b in apps/web',
  ]);
});

test('two values of one key name their versions', async () => {
  const harness = openHarness();
  const values = 'token=1-3|leaked:2020-01-01T00:00:00.000Z|replacedIn:4';
  harness.vault.put(
    'apps/web',
    { token: canary },
    { 'chatelaine-leaked': 'v3', 'chatelaine-values': values },
  );
  harness.cluster.add(externalSecret('apps/web', ['apps/web']));
  expect((await labelsAfterLeak(harness, 'apps/web')).toSorted()).toEqual([
    'I revoked v3 of token in apps/web',
    'I revoked v7 of token in apps/web',
  ]);
});

test.each([
  [50, 'Provide the values of apps/web'],
  [51, 'Diagnose apps/web'],
])('a secret that lacks %i values gets “%s”', async (length, label) => {
  const harness = openHarness();
  const keys = Array.from({ length }, (_, at) => `apps/web#key${at}`);
  const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data' };
  const secret = externalSecret('apps/web', keys, { ready, refreshTime: undefined });
  harness.cluster.add(secret);
  harness.cluster.failed = [
    { ...secret, group: 'missing', bySeal: false, description: 'no path', noSecret: true, lacksValue: true },
  ];
  const { actions } = await harness.ask('secret todo apps');
  expect(actions.map((each) => each.label)).toEqual([label]);
});
