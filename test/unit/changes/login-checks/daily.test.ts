import { expect, onTestFinished, test } from 'vitest';
import { DailyLoginTest } from '../../../../src/changes/login-checks/daily.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { createFreezeChecks } from '../../../../src/workflows/freeze/check.ts';
import { clusterPorts } from '../../../support/fake-cluster.ts';
import { enterValue, openWithLogins } from '../../../support/fake-logins.ts';
import { fault } from '../../../support/fake-vault.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { onlyView } from '../../../support/fleet-of-one.ts';
import { canary } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';

function open() {
  const { harness, worker, logins } = openWithLogins('replaces', { page: true });
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, flux: deployer, certificates, freezes } = harness;
  const permissions = permissionsFrom([], { secretSync: cluster, deployer });
  const view = onlyView({ ...clusterPorts(cluster), vault, worker, deployer, certificates, permissions });
  const alerts: Card[] = [];
  let today = 0;
  const clock = { ...fastClock(20), now: () => Date.now() + today * 86_400_000 };
  const options = {
    fleet: view.fleet,
    createFreezeCheck: () => createFreezeChecks({ freezes, permissions, clock }),
    clock,
    log: silentLog,
    alert: async (card: Card) => alerts.push(card),
  };
  const newLeader = () => new DailyLoginTest(options, view);
  /** Returns the answers to that run's logins. */
  async function runOnDay(day: number, leader = newLeader()) {
    today = day;
    const earlier = logins.answers.length;
    await leader.run({ signal: new AbortController().signal, requestId: 'leader' });
    return logins.answers.slice(earlier);
  }
  const todo = async () => wordsOf(await harness.ask('secret todo'));
  return { harness, logins, alerts, runOnDay, newLeader, todo };
}

test('a working value is tested once a day', async () => {
  const { runOnDay, alerts } = open();
  expect([await runOnDay(1), await runOnDay(1.9), await runOnDay(2.1)]).toEqual([
    ['accepted'],
    [],
    ['accepted'],
  ]);
  expect(alerts).toEqual([]);
});

test('a refused value raises one alert and a to-do item, and isn’t tried again', async () => {
  const { runOnDay, alerts, logins, todo } = open();
  logins.valid.clear();
  expect([await runOnDay(1), await runOnDay(5)]).toEqual([['refused'], []]);
  expect(alerts.map(wordsOf)).toEqual([expect.stringContaining(`refuses api-key in kv/${path}`)]);
  expect(await todo()).toContain(`A server refused api-key in ${path}`);
});

test.each([{ user: 'another' }, { details: 'another request' }])(
  'a refused value is tried again once its check has %j',
  async (edit) => {
    const { runOnDay, logins } = open();
    logins.nextAnswers.push('refused');
    await runOnDay(1);
    logins.checks = logins.checks.map((check) => ({ ...check, ...edit }));
    expect(await runOnDay(1)).toEqual(['accepted']);
  },
);

test('a sync tests a refused value again, and closes the item', async () => {
  const { harness, runOnDay, logins, todo } = open();
  await harness.ask(`secret rotate ${path}`);
  logins.nextAnswers.push('refused');
  await runOnDay(2);
  expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
  expect(await todo()).not.toContain('A server refused');
});

test('a refusal that couldn’t be recorded isn’t repeated either', async () => {
  const { harness, runOnDay, logins, newLeader } = open();
  const leader = newLeader();
  logins.valid.clear();
  harness.vault.annotate = () => Promise.reject(fault('vault-denied'));
  expect([await runOnDay(1, leader), await runOnDay(3, leader)]).toEqual([['refused'], []]);
});

test('an unreachable server is unknown, and raises no alert', async () => {
  const { harness, runOnDay, alerts, logins } = open();
  logins.nextAnswers.push('unreachable');
  await runOnDay(1);
  expect(alerts).toEqual([]);
  expect(wordsOf(await harness.ask(`secret status ${path}`))).toMatch(
    /can’t tell whether.*couldn’t reach it/s,
  );
});

test('a value that is still on its way isn’t tested', async () => {
  const { harness, runOnDay } = open();
  await harness.ask(`secret rotate ${path} --no-restart`);
  expect(await runOnDay(0)).toEqual([]);
});

test('the refusal of a value that was never delivered raises no alert', async () => {
  const { harness, runOnDay, alerts } = open();
  await harness.ask(`secret rotate ${path} --no-restart`);
  expect(await runOnDay(1)).toEqual(['refused']);
  expect(alerts).toEqual([]);
});

test('if the account can be locked, only a second refusal after the lock raises an alert', async () => {
  const { runOnDay, alerts, logins } = open();
  logins.checks = logins.checks.map((check) => ({ ...check, type: 'argocd' }));
  logins.valid.clear();
  expect([await runOnDay(1), await runOnDay(1.001), alerts.length]).toEqual([['refused'], [], 0]);
  expect([await runOnDay(1.01), await runOnDay(3), alerts.length]).toEqual([['refused'], [], 1]);
});

test('a refusal of a version that was written during the test is dropped', async () => {
  const { harness, runOnDay, logins, alerts } = open();
  const start = logins.start.bind(logins);
  logins.start = (request) => {
    harness.vault.store.write(path, { data: { 'api-key': 'newer' }, cas: 7, who: 'someone' });
    return start(request);
  };
  expect(await runOnDay(1)).toEqual(['refused']);
  expect(alerts).toEqual([]);
});

test('a check that accepts anything isn’t trusted because it accepts the value again', async () => {
  const { harness, runOnDay, logins } = open();
  logins.acceptsAnything = true;
  await harness.ask(`secret rotate ${path}`);
  await runOnDay(2);
  expect(wordsOf(await harness.ask(`secret status ${path}`))).toContain('accepts a made-up value too');
});

test('a frozen value isn’t tested', async () => {
  const { harness, runOnDay } = open();
  await harness.ask('secret freeze media --reason audit');
  expect(await runOnDay(1)).toEqual([]);
});

test('a vendor’s old token stays on the to-do list until it is seen to be refused', async () => {
  const { harness, runOnDay, logins, todo } = open();
  harness.cluster.onRollOut = () => undefined;
  harness.vault.secrets.get(path)!.custom['chatelaine-locations'] = 'api-key=external';
  logins.valid.add('second');
  await enterValue(harness, 'second');
  await runOnDay(2);
  expect(await todo()).toContain('Revoke the old value');
  logins.valid.delete(canary);
  await runOnDay(4);
  expect(await todo()).not.toContain('Revoke the old value');
  expect(JSON.stringify((await harness.ask(`secret status ${path}`)).details)).toContain(
    '(v7) was seen to be refused',
  );
  expect(await runOnDay(6)).toEqual(['accepted']);
});
