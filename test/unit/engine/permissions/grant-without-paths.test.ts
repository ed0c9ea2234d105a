/** What the users of a namespace's grant can still do if it lists no paths. */

import { expect, test } from 'vitest';
import type { Actor } from '../../../../src/core/names/names.ts';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { expire } from '../../../scenarios/crash/scenarios.ts';
import { CrashInjector } from '../../../support/crash-injector.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import {
  canary,
  grant,
  type Harness,
  nightContext,
  openHarness,
  shownText,
} from '../../../support/harness.ts';
import { until } from '../../../support/until.ts';

const owner: Actor = { id: 'U0APPS', name: 'sam', surface: 'slack' };
const grantsWith = (paths?: string[]) => [
  grant(3, owner.id, ['read', 'rotate', 'set', 'sync', 'policy'], ['apps'], paths),
];

function withApps(options: Parameters<typeof openHarness>[0] = {}): Harness {
  const harness = openHarness({ grants: grantsWith(), ...options });
  for (const path of ['apps/web', 'apps/wiki']) {
    harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret(path, [path]));
  }
  return harness;
}

const versionsOf = ({ vault }: Harness, path = 'apps/web') => vault.store.entry(path)!.versions.size;

function night(harness: Harness, number: number, paths = ['apps/web']) {
  const due = paths.map((path) => ({ path, key: 'token', names: [path], days: 30, last: '', due: '' }));
  return startDueRotations({ ...nightContext(harness, number), actor: owner }, due);
}

/** Lets the first pod die after a write. A second pod, whose grant has no paths, takes over. */
async function takeOver(start: (harness: Harness) => Promise<unknown>) {
  const injector = new CrashInjector({ name: 'vault patch', time: 1 }, 'die after');
  const harness = withApps({ grants: grantsWith(['apps/**']), through: injector.through, leaseSeconds: 30 });
  injector.onDeath = () => expire(harness.leases);
  void start(harness).catch(() => undefined);
  const next = openHarness({ over: harness, grants: grantsWith(), leaseSeconds: 1.2 });
  const card = () => harness.messages.at(0)?.at(-1);
  await until('the operation has ended', () => ![undefined, 'working'].includes(card()?.state));
  await next.operations.close();
  return harness;
}

test.each(['rotate apps/web token', 'set apps/web token', 'policy apps/web token --every 30d'])(
  '`%s` is refused',
  async (line) => {
    const harness = withApps();
    expect(shownText(await harness.ask(`secret ${line}`, owner))).toContain('Your grant doesn’t set');
    expect(versionsOf(harness)).toBe(1);
  },
);

test.each(['apps', 'apps/web token'])('a leak in %s is recorded, but not rotated', async (scope) => {
  const harness = withApps();
  await harness.ask(`secret leaked ${scope} --confirm`, owner);
  expect(shownText(await harness.ask('secret todo'))).toMatch(/leaked.*apps\/web|apps\/web.*leaked/is);
  expect(versionsOf(harness)).toBe(1);
});

test('the schedule skips the key, and says why once', async () => {
  const harness = withApps();
  await night(harness, 1);
  await night(harness, 2);
  expect(harness.messages.map((each) => shownText(each.at(-1)!))).toEqual([
    expect.stringContaining('Your grant doesn’t set'),
  ]);
  expect(versionsOf(harness)).toBe(1);
});

test.each([
  ['apps/web token', ['apps/web']],
  ['apps/* --confirm', ['apps/web', 'apps/wiki']],
])('`rotate %s` is finished after a takeover', async (words, synced) => {
  const harness = await takeOver((each) => each.ask(`secret rotate ${words}`, owner));
  expect(harness.cluster.marks).toEqual(synced);
});

test('a takeover doesn’t let the schedule start another key', async () => {
  const harness = await takeOver((each) => night(each, 1, ['apps/web', 'apps/wiki']));
  expect([versionsOf(harness), versionsOf(harness, 'apps/wiki')]).toEqual([2, 1]);
});
