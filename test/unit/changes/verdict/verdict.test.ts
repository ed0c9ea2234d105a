import { expect, test } from 'vitest';
import type { Holder } from '../../../../src/changes/verdict/inventory.ts';
import {
  describeHolder,
  hiddenHolderLines,
  reasonsOf,
} from '../../../../src/changes/verdict/inventory-cards.ts';
import { cardStateOf, verdictOf } from '../../../../src/changes/verdict/verdict.ts';

const holder = (state: Holder['state'], more: Partial<Holder> = {}): Holder => ({
  type: 'workload',
  name: `Deployment media/${state}`,
  namespace: 'media',
  state,
  ...more,
});

test.each([
  [['verified', 'unaffected', 'no-restart-needed'], 'success', 'success'],
  [[], 'unverified', 'warning'],
  [['verified', 'unverifiable'], 'unverified', 'warning'],
  [['verified', 'pending'], 'incomplete', 'warning'],
  [['unverifiable', 'stale'], 'incomplete', 'warning'],
] as const)('%j is %s', (states, outcome, cardState) => {
  const verdict = verdictOf(states.map((state) => holder(state)));
  expect([verdict.outcome, cardStateOf(verdict)]).toEqual([outcome, cardState]);
});

test('counts only observed workloads as verified', () => {
  const inventory = [
    holder('verified'),
    holder('no-restart-needed'),
    holder('verified', { type: 'external-secret' }),
  ];
  expect(verdictOf(inventory).verifiedWorkloads).toBe(1);
});

test('counts hidden holders without naming them', () => {
  const inventory = [
    holder('stale'),
    holder('verified'),
    holder('unaffected'),
    holder('stale', { namespace: 'home' }),
  ];
  expect(hiddenHolderLines(inventory, (namespace) => namespace === 'home')).toEqual([
    'This value is also used by 2 resources in namespaces that you don’t have access to. Chatelaine couldn’t verify 1 of them, so ask an admin to check the secret’s status.',
  ]);
});

test.each([
  [{ code: 'paused' }, 'Deployment media/web is paused.'],
  [{ code: 'rollout-status-unknown' }, 'Deployment media/web: Its rollout status is unknown.'],
  [{ code: 'rollout-not-started' }, 'Deployment media/web: The rollout hasn’t started.'],
  [{ code: 'stored-text', text: 'it is paused' }, 'Deployment media/web: It is paused.'],
] as const)('joins the holder’s name to the reason %j', (reason, described) => {
  expect(describeHolder({ name: 'Deployment media/web', reason })).toBe(described);
});

test('groups holders by reason, and counts those beyond three reasons', () => {
  const inventory = ['a', 'a', 'b', 'c', 'd', 'e'].map((text, index) =>
    holder('stale', { reason: { code: 'stored-text', text }, name: `app${index}` }),
  );
  expect(reasonsOf(inventory)).toEqual(['app0 and app1: A.', 'app2: B.', 'app3: C.', 'And 2 more.']);
});
