/** An app that the bot saw syncing, and that was then deleted. */

import { onTestFinished } from 'vitest';
import { featureParts } from '../../../../src/app/features.ts';
import { dayMs } from '../../../../src/core/time.ts';
import { UnreadWatch } from '../../../../src/features/unread-paths/watch.ts';
import { createPassGate } from '../../../../src/workflows/gate/gate.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { canary, clock, grant, openHarness, shownText } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';
import { call } from '../first-values/new-app.ts';

export const old = 'apps/shop';

export const person = (id: string) => ({ id, name: id, surface: 'slack' }) as const;

export const flat = (card) => shownText(card).replace(/\s+/g, ' ');

/** Day 0 is a Sunday, long after the values were written. */
export const timeOf = (day: number) => Date.parse('2082-11-22T12:00:00Z') + day * dayMs;

const may = ['read', 'rotate', 'set', 'sync'];

const grants = [
  grant(3, 'owner', may, ['store'], ['apps/**']),
  grant(4, 'no-paths', may, ['store']),
  grant(5, 'other-paths', may, ['store'], ['store/**']),
  grant(6, 'other-namespace', may, ['media'], ['apps/**']),
];

export async function openDeletedApp({
  keys = ['STRIPE_API_KEY', 'SESSION_SECRET'],
  custom = {},
  secret = {},
  before = async (_harness) => undefined,
} = {}) {
  const harness = openHarness({ grants });
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, leases, view: ports, freezes } = harness;
  vault.put(old, Object.fromEntries(keys.map((key) => [key, canary])), custom, 2);
  cluster.add(externalSecret('store/shop', [old], secret));
  const [records, posted] = [recordsIn(leases), []];
  const surface = { show: async (_place, card) => posted.push(flat(card)) };
  /** Each check is that of a new leader. */
  async function check(day: number) {
    const weekly = { day: 'monday', hour: 9, zone: 'UTC' };
    const now = () => timeOf(day);
    const passGate = createPassGate({ ...featureParts, records });
    await new UnreadWatch({
      ports,
      records,
      freezes,
      surface,
      weekly,
      passGate,
      orphans: { recall: () => undefined },
      clock: { ...clock, now },
      isQuiet: () => false,
    }).check(call);
    return posted.splice(0).join();
  }
  await before(harness);
  await check(0);
  cluster.external.delete('store/shop');
  await check(0);
  return { ...harness, harness, check, surface };
}
