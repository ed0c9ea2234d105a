import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { Notices } from '../../../../src/interfaces/alertmanager/notices.ts';
import { AlertSender } from '../../../../src/interfaces/alertmanager/sender.ts';
import { fault } from '../../../support/fake-vault.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const sealed = { state: 'failure', title: 'sealed', isLoud: true };
const oneSealed = { state: 'warning', title: 'one node is sealed' };
const recovered = { state: 'success', title: 'recovered' };

function seal(card, since = '2027-01-01T00:00:00.000Z') {
  return { alertname: 'ChatelaineVault', since, card, isOver: card.state === 'success' };
}

/** `events` has each alert that starts or ends. */
function openWorld() {
  const firing = new Map();
  const world = { now: Date.parse('2027-01-02'), isDown: false, events: [], pods: [], firing, addPod, pass };
  const clock = { now: () => world.now, monotonic: () => world.now, sleep };
  /** Only a list that hangs outlasts a wait. */
  function sleep() {
    return world.list === 'hangs' ? Promise.resolve() : new Promise(() => {});
  }
  const alertmanager = {
    async list() {
      if (world.isDown) throw fault('alertmanager-unreachable', 'is down');
      if (world.list === 'hangs') await new Promise((resolve) => setImmediate(resolve));
      if (world.list !== undefined) throw fault('alertmanager-unreachable', 'has no list');
      return { alerts: [...firing.values()], now: world.now };
    },
    async post(alerts) {
      if (world.isDown) throw fault('alertmanager-unreachable', 'is down');
      for (const alert of alerts) {
        const [key, text] = [
          JSON.stringify(alert.labels),
          `${alert.labels.severity}: ${alert.annotations.summary}`,
        ];
        const hasEnded = alert.endsAt < world.now;
        if (hasEnded || !firing.has(key)) world.events.push(`${hasEnded ? 'end' : 'start'} ${text}`);
        if (hasEnded) firing.delete(key);
        else firing.set(key, alert);
      }
    },
  };
  function addPod(given = {}) {
    const pod = {
      incidents: [],
      isComplete: true,
      uid: 'first',
      labels: {},
      notices: new Notices(clock),
      ...given,
    };
    pod.sender = new AlertSender(alertmanager, {
      ...pod,
      reports: () => pod,
      installation: () => pod.uid,
      owner: `pod ${Math.random()}`,
      failingMs: 60_000,
      render: ({ title }) => ({ summary: plainText(title) }),
      clock,
      log: silentLog,
    });
    world.pods.push(pod);
    return pod;
  }
  async function pass(seconds: number) {
    for (let second = 0; second < seconds; second += 1) {
      world.now += 1_000;
      for (const { sender } of world.pods) await sender.check(call).catch(() => undefined);
    }
    return world.events.splice(0);
  }
  return world;
}

test('each outage within one incident notifies, and nothing claims a repair before the end', async () => {
  const { addPod, pass } = openWorld();
  const pod = addPod();
  const after = (card) => {
    pod.incidents = [seal(card)];
    return pass(1);
  };
  expect(await after(oneSealed)).toEqual(['start warning: one node is sealed']);
  expect(await after(sealed)).toEqual(['start critical: sealed']);
  expect(await after(oneSealed)).toEqual([
    'end critical: No longer critical, but not over: one node is sealed',
  ]);
  expect(await after(sealed)).toEqual(['start critical: sealed']);
  expect(await after(recovered)).toEqual(['end warning: recovered', 'end critical: recovered']);
});

test.each(['fails', 'hangs'])('a seal starts and ends although the list %s', async (list) => {
  const world = openWorld();
  const pod = world.addPod({ incidents: [seal(sealed)] });
  world.list = list;
  expect(await world.pass(60)).toEqual(['start critical: sealed']);
  expect(pod.sender.problems()).toEqual(['has no list']);
  pod.incidents = [seal(recovered)];
  expect(await world.pass(60)).toEqual(['end critical: recovered']);
});

test('a step that comes up during an outage notifies once more', async () => {
  const { addPod, pass } = openWorld();
  const pod = addPod({ incidents: [seal({ ...sealed, title: 'unreachable' })] });
  await pass(1);
  pod.incidents = [{ ...seal(sealed), step: 'unseal' }];
  expect(await pass(100)).toEqual(['start critical: sealed']);
  pod.incidents = [seal({ ...sealed, title: 'no leader' })];
  expect(await pass(100)).toEqual([]);
});

test.each([undefined, 'unseal'])(
  'an outage after a lockout notifies, also with the step %s',
  async (step) => {
    const { addPod, pass } = openWorld();
    const lockout = { ...seal({ ...sealed, title: 'denied' }), step, scope: 'bot' };
    const pod = addPod({ incidents: [lockout] });
    expect(await pass(100)).toEqual(['start critical: denied']);
    pod.incidents = [{ ...seal(sealed), step }];
    expect(await pass(100)).toEqual(['start critical: sealed']);
    pod.incidents = [lockout];
    expect(await pass(100)).toEqual([]);
  },
);

test.each([0, 3])(
  'a notice is sent once and ends, although the list fails from second %i',
  async (seconds) => {
    const world = openWorld();
    world.addPod().notices.add({}, { state: 'warning', title: 'not rotated' });
    const before = await world.pass(seconds);
    world.list = 'fails';
    before.push(...(await world.pass(60)));
    const [sent] = world.firing.values();
    expect([...before, ...(await world.pass(60))]).toEqual(['start warning: not rotated']);
    expect([...world.firing.values()][0]).toBe(sent);
    expect(await world.pass(3600)).toEqual([expect.stringContaining('has expired')]);
  },
);

test('a new leader has time to notice a problem that wasn’t saved, and then ends its alert', async () => {
  const world = openWorld();
  world.addPod({ incidents: [seal(sealed)] });
  await world.pass(1);
  world.pods = [];
  world.addPod();
  expect(await world.pass(110)).toEqual([]);
  expect(await world.pass(45)).toEqual([
    expect.stringContaining('end critical: Chatelaine no longer tracks'),
  ]);
});

test.each([
  ['a pod that doesn’t know all incidents', { isComplete: false }],
  ['another installation', { uid: 'second', incidents: [seal(recovered)] }],
])('%s never ends a dead bot’s alert', async (_, other) => {
  const world = openWorld();
  world.addPod({ incidents: [seal(sealed)] });
  await world.pass(1);
  world.pods = [];
  world.addPod(other);
  expect(await world.pass(600)).toEqual([]);
});

test('the leader leaves an alert that a pod without the API server keeps sending', async () => {
  const { addPod, pass } = openWorld();
  addPod({ incidents: [seal(recovered, '2026-12-01T00:00:00.000Z')] });
  await pass(1);
  addPod({ incidents: [seal(sealed)], isComplete: false });
  expect(await pass(600)).toEqual(['start critical: sealed']);
});

test('a pod that started without the API server continues its alert, and ends it as a follower', async () => {
  const { addPod, pass } = openWorld();
  const pod = addPod({ incidents: [seal(sealed)], isComplete: false, uid: undefined });
  await pass(1);
  pod.uid = 'first';
  expect(await pass(300)).toEqual([]);
  pod.incidents = [];
  expect(await pass(160)).toEqual([expect.stringContaining('no longer tracks')]);
});

test('new labels in the configuration don’t end an alert', async () => {
  const world = openWorld();
  world.addPod({ incidents: [seal(sealed)] });
  await world.pass(1);
  world.pods = [];
  world.addPod({ incidents: [seal(sealed)], labels: { cluster: 'home' } });
  expect(await world.pass(300)).toEqual([]);
});

test('an end and a notice wait for Alertmanager, and the notice ends without claiming a repair', async () => {
  const world = openWorld();
  const pod = world.addPod({ incidents: [seal(sealed)] });
  await world.pass(1);
  world.isDown = true;
  pod.incidents = [seal(recovered)];
  pod.notices.add({}, { state: 'warning', title: 'not rotated' });
  await world.pass(2 * 3600);
  expect(pod.sender.problems()).toEqual(['is down']);
  world.isDown = false;
  expect(await world.pass(3500)).toEqual(['end critical: recovered', 'start warning: not rotated']);
  expect(pod.sender.problems()).toEqual([]);
  expect(await world.pass(200)).toEqual(['end warning: A notice has expired. Its problem may remain.']);
});

test('a restarted Alertmanager gets a notice again, but only within its hour', async () => {
  const { addPod, pass, firing } = openWorld();
  addPod().notices.add({}, { state: 'warning', title: 'not rotated' });
  await pass(1800);
  firing.clear();
  expect(await pass(60)).toEqual(['start warning: not rotated']);
  expect(await pass(3600)).toEqual([expect.stringContaining('has expired')]);
});
