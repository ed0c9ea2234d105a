import { expect, test } from 'vitest';
import { judgeStatus } from '../../../../../commands/secret/status/judge.ts';
import { verdictOf } from '../../../../../src/changes/verdict/verdict.ts';

const withWorkload = (state) => ({ verdict: verdictOf([{ type: 'workload', name: 'media/app', state }]) });
const leak = { kind: 'leaked', next: 'rotate', key: 'token', path: 'app', target: 'media/app' };
const check = { kind: 'undelivered', next: 'sync', path: 'app', target: 'media/app', isBeingChecked: true };

function judge(...facts) {
  const open = facts.flatMap((each) => each.open ?? []);
  return judgeStatus(Object.assign(withWorkload('verified'), ...facts, { open }));
}

const order = [
  ['failing', withWorkload('failing')],
  ['last-copies', { hasLastCopies: true }],
  ['warning', { isAtRisk: true }],
  ['urgent-work', { open: [leak] }],
  ['unread-path', { hasUnreadPath: true }],
  ['outage', { outage: { code: 'sync-down' } }],
  ['neutral-doubt', { hasNeutralDoubt: true }],
  ['complete', {}],
];

test.for(order.map(([is], at) => [is, order.slice(at).map(([, facts]) => facts)]))(
  '%s comes before every later concern',
  ([is, facts]) => {
    expect(judge(...facts).concern.is).toBe(is);
  },
);

test('a running check hides the warning about its delivery, but not urgent work', () => {
  expect(judge(withWorkload('stale'), { open: [check] }).concern.is).toBe('being-checked');
  expect(judge(withWorkload('stale'), { open: [check, leak] }).concern.is).toBe('urgent-work');
});

test.for([
  [true, 'urgent work', { open: [leak] }],
  [true, 'a neutral doubt', { hasNeutralDoubt: true }],
  [false, 'last copies', { hasLastCopies: true }],
  [false, 'a running check', { open: [check] }],
  [false, 'an unverifiable workload', withWorkload('unverifiable')],
])('upToDate is %s with %s', ([expected, , facts]) => {
  expect(judge(facts).upToDate).toBe(expected);
});

test('last copies are recovered before any way back', () => {
  const failing = { open: [{ kind: 'sync-failing', next: 'sync', path: 'app', wayBack: { version: 3 } }] };
  expect(judge(failing).next.is).toBe('way-back');
  expect(judge(failing, { hasLastCopies: true }).next.is).toBe('recover-copies');
});
