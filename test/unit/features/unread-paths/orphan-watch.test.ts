import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { keylessRecordStore } from '../../../../src/app/signing-keys.ts';
import { planContextOf } from '../../../../src/changes/delivery/plan/context.ts';
import { readOrphans } from '../../../../src/changes/orphans/read.ts';
import { orphanedSecrets } from '../../../../src/changes/orphans/record.ts';
import { OrphanWatch } from '../../../../src/features/unread-paths/orphan-watch.ts';
import { planScheduledItem } from '../../../../src/workflows/rotation/batch/unattended.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import {
  admin,
  canary,
  clock,
  grant,
  mediaPerson,
  nightContext,
  openHarness,
} from '../../../support/harness.ts';
import { container, pod } from '../../../support/pods.ts';
import { recordsIn } from '../../../support/records.ts';
import { call } from '../first-values/new-app.ts';
import { flat } from './deleted-app.ts';

const lights = (more = {}) => externalSecret('home/lights', ['shared/bus'], more);

/** Two apps share a token, and home/lights also has a second Secret. */
async function openSharedToken({ secret = {}, app = {}, grants = [] } = {}) {
  const harness = openHarness({ grants });
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, leases, view: ports } = harness;
  for (const path of ['shared/bus', 'home/lights-web'])
    vault.put(path, { TOKEN: canary }, { 'chatelaine-locations': 'TOKEN=vault-only' }, 2);
  cluster.add(externalSecret('hub/bus', ['shared/bus']));
  cluster.add(externalSecret('home/lights-web', ['home/lights-web']));
  cluster.add(lights(secret));
  cluster.run(workload('hub/bus'));
  for (const name of ['lights', 'lights-web']) cluster.run(workload('home/lights', app), name);
  const records = recordsIn(leases);
  let now = Date.now();
  const newWatch = () => new OrphanWatch({ ports, records, clock: { ...clock, now: () => now } });
  const watch = newWatch();
  await watch.check(call);
  return {
    ...harness,
    watch,
    newWatch,
    check() {
      now += 60_000;
      return watch.check(call);
    },
    now: () => now,
    prune: () => cluster.external.delete('home/lights'),
    stored: async () => (await records.of(orphanedSecrets).list(call)).map(({ record }) => record.name),
    read: async (line: string) => flat(await harness.ask(line)),
  };
}

async function openPruned(options = {}) {
  const world = await openSharedToken(options);
  world.prune();
  await world.check();
  return world;
}

const named = 'Deployment home/lights uses Secret lights, which ExternalSecret home/lights no longer syncs';

test.each(['todo', 'status hub/bus', 'status home/lights', 'status home/lights-web'])(
  '%s names the app whose ExternalSecret is gone',
  async (line) => {
    expect(await (await openPruned()).read(`secret ${line}`)).toContain(named);
  },
);

test.each(['status media/other', 'status media/lights'])(
  '%s doesn’t name an app in another namespace',
  async (line) => {
    const { cluster, vault, read } = await openPruned();
    vault.put('media/other', { TOKEN: canary });
    cluster.add(externalSecret('media/other', ['media/other']));
    expect(await read(`secret ${line}`)).not.toContain('Deployment home/lights');
  },
);

test.each(['todo', 'list', 'status home/lights'])(
  '%s doesn’t name the app to someone who can’t read its namespace',
  async (line) => {
    const { ask } = await openPruned();
    expect(flat(await ask(`secret ${line}`, mediaPerson))).not.toContain('Deployment home/lights');
  },
);

test.each([{}, { isOrphan: true }])('a rotation of its shared token isn’t green (%o)', async (secret) => {
  const { ask } = await openPruned({ secret });
  const card = await ask('secret rotate hub/bus TOKEN');
  expect(card.state).toBe('warning');
  expect(flat(card)).toContain(named);
});

test('a rotation of another path is green', async () => {
  const { ask, cluster } = await openPruned();
  cluster.add(externalSecret('hub/web', ['home/lights-web']));
  cluster.external.delete('home/lights-web');
  cluster.run(workload('hub/web'));
  expect((await ask('secret rotate hub/web TOKEN')).state).toBe('success');
});

test.each(['rotate home/lights-web TOKEN', 'sync home/lights-web --restart'])(
  '%s doesn’t restart the app',
  async (line) => {
    const { ask, cluster } = await openPruned();
    expect(flat(await ask(`secret ${line}`))).toContain(
      'it needs Secret lights, whose ExternalSecret is gone',
    );
    expect(cluster.restarted).toEqual([]);
  },
);

test('the result doesn’t advise a restart either', async () => {
  const { read } = await openPruned();
  const text = await read('secret rotate home/lights-web TOKEN');
  expect(text).not.toContain('Restart the workload');
});

test.each([
  ['hub/bus', 'shared/bus'],
  ['home/lights-web', 'home/lights-web'],
])('the schedule skips %s', async (target, path) => {
  const world = await openPruned();
  const context = planContextOf(nightContext(world), nightContext(world).settings);
  const item = { target, path, properties: ['TOKEN'], state: 'waiting' };
  await expect(planScheduledItem(context, item, { mode: 'needed' })).rejects.toThrow(
    'has lost an ExternalSecret',
  );
});

test('a Secret isn’t synced if Reloader would then restart the app', async () => {
  const { ask, cluster } = await openPruned({ app: { restartedBy: { who: 'reloader' } } });
  expect(flat(await ask('secret sync home/lights-web'))).toContain('whose ExternalSecret is gone');
  expect(cluster.marks).toEqual([]);
});

test('an app whose Secret outlives the ExternalSecret is restarted', async () => {
  const { ask, cluster } = await openPruned({ secret: { isOrphan: true } });
  await ask('secret rotate home/lights-web TOKEN');
  expect(cluster.restarted).toHaveLength(1);
});

describe('a Secret that was kept on purpose', () => {
  const openKept = () => openPruned({ secret: { isOrphan: true } });
  const dismiss = 'secret dismiss home/lights --reason moved';
  const rotate = 'secret rotate hub/bus TOKEN';

  test('stops counting once it is dismissed, until it is reopened', async () => {
    const { ask, read, records } = await openKept();
    expect(await read(rotate)).toContain(dismiss);
    await ask(dismiss);
    expect((await ask(rotate)).state).toBe('success');
    const [{ record }] = await records.of(orphanedSecrets).list(call);
    expect(record.dismissal).toMatchObject({ by: admin.id, reason: 'moved' });
    await ask('secret dismiss home/lights --reopen');
    expect(await read(rotate)).toContain(named);
  });

  test('still counts for an earlier leak', async () => {
    const { ask, read } = await openKept();
    await ask('secret leaked hub/bus TOKEN --confirm');
    await ask(dismiss);
    await ask('secret sync hub/bus');
    expect(await read('secret todo')).toMatch(/leak/i);
  });

  test('doesn’t count for a later leak', async () => {
    const { ask, records } = await openKept();
    await ask(dismiss);
    const [stored] = await records.of(orphanedSecrets).list(call);
    const dismissal = { ...stored.record.dismissal, at: clock.now() - 60_000 };
    await records.of(orphanedSecrets).change(stored, { ...stored.record, dismissal }, call);
    expect((await ask('secret leaked hub/bus TOKEN --confirm')).state).toBe('success');
  });

  test('counts again if its ExternalSecret returns and goes', async () => {
    const { ask, read, cluster, check, prune } = await openKept();
    await ask(dismiss);
    cluster.add(lights({ isOrphan: true }));
    await check();
    prune();
    await check();
    await check();
    expect(await read(rotate)).toContain(named);
  });

  test('can’t be dismissed with a grant that doesn’t cover its path', async () => {
    const grants = [{ ...grant(9, mediaPerson.id, ['read', 'policy'], ['home']), paths: ['home/**'] }];
    const { ask, read } = await openPruned({ secret: { isOrphan: true }, grants });
    expect(flat(await ask(dismiss, mediaPerson))).toContain('permission');
    expect(await read(rotate)).toContain(named);
  });

  test('is not one that Kubernetes has deleted', async () => {
    const { ask, read } = await openPruned();
    await ask(dismiss);
    expect(await read(rotate)).toContain(named);
  });
});

test('an app that is removed with its secret leaves no record', async () => {
  const { prune, cluster, check, stored } = await openSharedToken();
  prune();
  cluster.workloads.splice(-2);
  await check();
  expect(await stored()).toEqual([]);
});

test('an ExternalSecret that never synced leaves no record', async () => {
  expect(await (await openPruned({ secret: { refreshTime: undefined } })).stored()).toEqual([]);
});

test('an ExternalSecret that syncs for the first time, and is then pruned, leaves a record', async () => {
  const { cluster, check, prune, stored } = await openSharedToken({ secret: { refreshTime: undefined } });
  cluster.add(lights());
  await check();
  prune();
  await check();
  expect(await stored()).toEqual(['lights']);
});

test('an ExternalSecret that writes another Secret now leaves a record of the first', async () => {
  const { cluster, check, stored } = await openSharedToken();
  cluster.add(lights({ targetSecret: 'renamed' }));
  await check();
  expect(await stored()).toEqual(['lights']);
});

test('a refresh doesn’t make the watch look at the other ExternalSecrets again', async () => {
  const { cluster, check } = await openSharedToken();
  const other = externalSecret('hub/other', ['hub/other']);
  cluster.add(other);
  await check();
  const reads = vi.spyOn(other, 'reads', 'get');
  cluster.add(lights({ refreshTime: new Date().toISOString() }));
  await check();
  expect(reads).not.toHaveBeenCalled();
});

test.each([
  ['the ExternalSecret is restored', ({ cluster }) => cluster.add(lights())],
  ['the app is removed', ({ cluster }) => cluster.workloads.splice(-2)],
])('the item ends at once when %s, and the record at the next check', async (_when, repair) => {
  const world = await openPruned();
  repair(world);
  expect(await world.read('secret todo')).not.toContain(named);
  await world.check();
  expect(await world.stored()).toEqual([]);
});

test('an ExternalSecret that is restored during a check, and pruned before the next, leaves a record again', async () => {
  const { cluster, check, prune, stored } = await openPruned();
  const checking = check();
  cluster.add(lights({ refreshTime: undefined }));
  await checking;
  expect(await stored()).toEqual([]);
  prune();
  await check();
  expect(await stored()).toEqual(['lights']);
});

const references = [{ secret: 'lights', readAt: 'container-start' }];

const newPod = (createdAt: number, more = {}) =>
  pod({ createdAt, containers: [container({ references, ...more })] });

test.each([
  ['has started', (now) => [newPod(now + 1)], []],
  ['can’t start', (now) => [newPod(now + 1, { runningSince: undefined })], ['lights']],
  ['runs next to an old one', (now) => [newPod(now + 1), newPod(0)], ['lights']],
])(
  'only a replaced app shows that something else makes the Secret: a new pod %s',
  async (_what, pods, left) => {
    const { cluster, check, stored, now } = await openPruned();
    const all = pods(now());
    cluster.pods = async () => all;
    await check();
    expect(await stored()).toEqual(left);
  },
);

test('a new leader notices a prune that no pod saw', async () => {
  const { prune, newWatch, stored } = await openSharedToken();
  prune();
  const watch = newWatch();
  watch.recall([
    { path: 'shared/bus', readers: [{ namespace: 'home', name: 'lights', targetSecret: 'lights' }] },
  ]);
  await watch.check(call);
  expect(await stored()).toEqual(['lights']);
});

test('a prune is recorded after the API server has refused the first attempt', async () => {
  const { prune, leases, check, stored } = await openSharedToken();
  prune();
  const { create } = leases;
  leases.create = () => Promise.reject(fault('kubernetes-unreachable'));
  await expect(check()).rejects.toThrow();
  leases.create = create;
  await check();
  expect(await stored()).toEqual(['lights']);
});

test('status isn’t green if the records can’t be read', async () => {
  const { leases, read } = await openSharedToken();
  const list = leases.list.bind(leases);
  leases.list = (label, ...more) =>
    label.value === orphanedSecrets.name
      ? Promise.reject(fault('kubernetes-unreachable'))
      : list(label, ...more);
  expect(await read('secret status hub/bus')).toContain(
    'couldn’t check for apps whose ExternalSecret is gone',
  );
});

test('a CLI without a signing key doesn’t count that as a failed check', async () => {
  const { view } = await openSharedToken();
  const noSigningKey = fault('config-invalid');
  const records = keylessRecordStore(noSigningKey, { clock });
  expect(await readOrphans({ ...view, records, noSigningKey }, call)).toEqual({ orphans: [] });
});
