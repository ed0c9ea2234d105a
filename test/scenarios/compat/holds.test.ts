/* The current code obeys the leaks of one key, the answers, the holds and the confirmations that v0.5.0 stored. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { app as slackApp } from '../../../playground/slack/seed.ts';
import { openLaptop } from '../../unit/features/init/run-init.ts';
import { buttonsOf, cardsOf } from '../bot/ask.ts';
import { addApp, type HoldsWorld, holds, openHoldsWorld, startBot } from './support/holds.ts';
import { ada, alertsChannel, robin } from './support/installation.ts';
import { recordAnnotation, recordOf, roleOf, withAnnotation } from './support/leases.ts';
import { collectRecordFormats, listOperations, parseLine } from './support/product.ts';
import { setMetadata } from './support/restore.ts';
import { storedRecords } from './takeover/bots.ts';

const { leak, answers, data, schedule, edit, drafts } = holds;

const envFrom = (name: string) => ({ envFrom: [{ secretRef: { name } }] });

async function todoOf(world: HoldsWorld, scope: string): Promise<readonly string[]> {
  const { todo = [] } = await world.run(`secret todo ${scope}`);
  return todo.map(({ kind, key }) => `${kind} ${key}`);
}

async function planOf(world: HoldsWorld, target: string): Promise<readonly string[]> {
  const { plan } = await world.run(`secret rotate ${target} --dry-run`);
  return plan?.steps.map(({ action }) => action) ?? [];
}

/** Starts the bot, and checks that it reads every field of the restored records. */
async function startWithRecords(world: HoldsWorld, ...samples): Promise<void> {
  const { formats, stop } = collectRecordFormats();
  onTestFinished(stop);
  const leases = samples.map(({ metadata }) =>
    structuredClone(world.kubernetes.object('Lease', 'chatelaine', metadata.name)),
  );
  await startBot(world);
  for (const lease of leases) {
    await expect.poll(() => [...formats.keys()]).toContain(roleOf(lease));
    expect({ record: formats.get(roleOf(lease)).decode(lease, world.env) }).toMatchObject({
      record: formats.get(roleOf(lease)).upgrade(recordOf(lease)),
    });
  }
}

describe('a leak of one key', () => {
  const pay = { path: 'shop/pay', keys: ['token', 'hook'] };

  test('only lists that key, and stays listed once its secret is gone', async () => {
    const world = await openHoldsWorld();
    const { vault, kubernetes } = world;
    await addApp(world, pay);
    await world.restore(leak.stored);
    expect(await todoOf(world, 'shop')).toEqual(['leaked token']);

    world.putLease(leak.lease);
    kubernetes.remove('ExternalSecret', 'shop', 'pay');
    await fetch(`${vault.url}/v1/kv/metadata/shop/pay`, {
      method: 'DELETE',
      headers: { 'x-vault-token': vault.rootToken },
    });
    expect(await todoOf(world, 'shop')).toEqual(['leaked token']);
  });

  test('doesn’t make a change of another key follow a leak', async () => {
    const world = await openHoldsWorld();
    async function changesAt(path: string, ...without: readonly string[]): Promise<string | undefined> {
      const custom = { ...leak.stored.custom, 'chatelaine-locations': 'token=external,hook=vault-only' };
      await addApp(world, { ...pay, path });
      await world.restore({ ...leak.stored, path, custom }, ...without);
      await world.run(`secret rotate ${path} hook`);
      return world.vault.custom(path)['chatelaine-changes'];
    }
    expect(await changesAt('shop/pay')).not.toContain('isAfterLeak');
    expect(await changesAt('other/pay', 'chatelaine-leaked-keys')).toContain('isAfterLeak');
  });
});

const wiki = {
  path: 'wiki/wiki',
  keys: ['API_TOKEN', 'SESSION'],
  containers: {
    wiki: envFrom('wiki'),
    preview: { ...envFrom('wiki'), env: [{ name: 'API_TOKEN', value: 'disabled' }] },
  },
};

test.each([
  {
    field: 'chatelaine-rereads',
    effect: 'restarts an app that doesn’t reread its file',
    sample: answers.rereads,
    app: {
      path: 'shop/files',
      keys: ['token'],
      containers: {
        files: {
          image: 'ghcr.io/gethomepage/homepage:v1',
          volumeMounts: [{ name: 'files', mountPath: '/secrets' }],
        },
      },
    },
    hasEffect: async (world) => (await planOf(world, 'shop/files token')).includes('restart'),
  },
  {
    field: 'chatelaine-delivered',
    effect: 'closes the leak of a delivered key',
    sample: answers.delivered,
    app: wiki,
    hasEffect: async (world) => !(await todoOf(world, 'wiki')).includes('leaked SESSION'),
  },
  {
    field: 'chatelaine-own-values',
    effect: 'removes the doubt about an override',
    sample: answers.own,
    app: wiki,
    hasEffect: async (world) => !(await planOf(world, 'wiki/wiki API_TOKEN')).includes('unverifiable'),
  },
  {
    field: 'chatelaine-not-encryption-keys',
    effect: 'allows a rotation, and keeps the doubt about an admin password',
    sample: answers.rotatable,
    app: {
      path: 'dash/board',
      keys: ['CACHE_ENCRYPTION_KEY'],
      secretKey: 'GF_SECURITY_ADMIN_PASSWORD',
      containers: { board: envFrom('board') },
    },
    async hasEffect(world) {
      const actions = await planOf(world, 'dash/board CACHE_ENCRYPTION_KEY');
      return actions.includes('write') && actions.includes('unverifiable');
    },
  },
])('$field $effect', async ({ field, sample, app, hasEffect }) => {
  const world = await openHoldsWorld();
  await addApp(world, app);
  await world.restore(sample);
  expect(await hasEffect(world)).toBe(true);
  await world.restore(sample, field);
  expect(await hasEffect(world)).toBe(false);
});

test('a data loss holds until it is confirmed, which ends its alert', async () => {
  const world = await openHoldsWorld({ alerts: { channel: alertsChannel, calmSeconds: 1 } });
  for (const path of ['shop/a', 'shop/b']) await addApp(world, { path, keys: ['token'] });
  const ts = await world.restorer.message(data.alert);
  world.putLease(data.loss);
  expect(await world.exitCodeOf('secret list shop --exit-code')).toBe(3);

  world.putLease(data.confirmation);
  world.putLease(data.failures);
  expect(await world.exitCodeOf('secret list shop --exit-code')).toBe(0);

  await startWithRecords(world, data.loss, data.confirmation, data.failures);
  await expect.poll(() => cardsOf(world).find((each) => each.ts === ts)?.version).toBeGreaterThan(1);
  await expect
    .poll(() => storedRecords(world, 'incident-data')[0].incidents.filter(({ confirmedBy }) => !confirmedBy))
    .toEqual([]);
});

test('the schedule doesn’t repeat a refusal, and reports in the month’s thread', async () => {
  const world = await openHoldsWorld({
    alerts: { channel: alertsChannel, autoRotation: { from: 0, to: 24 } },
  });
  await addApp(world, { path: 'shop/cart', keys: ['token'], containers: { cart: envFrom('cart') } });
  // The pinned version of media/tautulli can't be rotated.
  for (const [path, key] of Object.entries({ 'media/tautulli': 'api-key', 'shop/cart': 'token' }))
    await setMetadata(world, path, {
      'chatelaine-locations': `${key}=vault-only`,
      'chatelaine-every': `${key}=7d|${ada}`,
      'chatelaine-rotated': `${key}=2020-01-01T00:00:00Z|${ada}`,
    });
  const ts = await world.restorer.message(schedule.message);
  const thread = { ...recordOf(schedule.thread), month: new Date().toISOString().slice(0, 7) };
  world.putLease(withAnnotation(schedule.thread, recordAnnotation, JSON.stringify(thread)));
  world.putLease(schedule.problems);

  await startWithRecords(world, schedule.problems, schedule.thread);
  await expect.poll(() => cardsOf(world).map(({ threadTs }) => threadTs)).toContain(ts);
  const [batch] = storedRecords(world, 'journal');
  expect(batch.state.rotations.map(({ path }) => path)).toEqual(['shop/cart']);
});

test('the approval of a reviewer whose edit was confirmed counts', async () => {
  // Robin's grant doesn't cover the edited path.
  const grants = [
    { to: [ada], may: ['admin'], namespaces: ['*'], paths: ['**'] },
    { to: [robin], may: ['read', 'propose'], namespaces: ['media'] },
  ];
  const world = await openHoldsWorld({ grants });
  const { restorer, gitHost, vault } = world;
  await restorer.pullRequests([{ ...edit.pull, commitMessage: edit.pull.message }]);
  await restorer.edit('robin', { branch: edit.pull.branch, files: edit.edited, head: edit.editCommit });
  await restorer.message(edit.message);
  world.putLease(edit.lease);

  await startWithRecords(world, edit.lease);
  gitHost.as('robin').review(1, 'approve');
  await gitHost.as('robin').merge(1);
  await expect.poll(() => vault.read('database/reporting')?.data).toHaveProperty('api-key');
});

test('init removes its outdated comments, and keeps a declined one', async () => {
  const world = await openHoldsWorld();
  const laptop = await openLaptop(world);
  onTestFinished(() => laptop.remove());
  const file = 'kubernetes/apps/chatelaine/chatelaine/app/helmrelease.yaml';
  const init = () =>
    laptop.answer(
      {
        botToken: { env: 'BOT' },
        appToken: { env: 'APP' },
        administrators: 'ada',
        chart: 'acme',
        worker: true,
      },
      { env: { BOT: slackApp.botToken, APP: slackApp.appToken } },
    );
  const entriesFor = (path: string, text = '') =>
    text.split('\n').filter((line) => line.includes(`path: ${path},`));
  const [grafana] = entriesFor('observability/grafana', drafts.values);
  const [declined] = grafana.split('  # init');
  await init();
  await laptop.write(file, drafts.values.replace(grafana, declined));
  for (const name of ['radarr', 'recyclarr']) world.kubernetes.remove('ExternalSecret', 'media', name);

  await init();
  const values = (await laptop.files()).get(file);
  expect(entriesFor('radarr', drafts.values)).toHaveLength(1);
  expect(entriesFor('radarr', values)).toEqual([]);
  expect(entriesFor('observability/grafana', values)).toEqual([declined]);
});

test.each([leak, answers].flatMap(({ journals }) => Object.entries(journals)))(
  'the journal %s parses without loss',
  (_name, { kind, state }) => {
    expect(listOperations().get(kind)?.parse(state)).toMatchObject(
      listOperations().get(kind)!.upgrade(state),
    );
  },
);

test('every button names a command that parses', () => {
  const onAlert = buttonsOf(data.alert).filter(({ action_id: id }) => id.startsWith('run:'));
  const lines = [
    ...[leak, answers, data, edit].flatMap(({ buttons }) => buttons),
    ...onAlert.map(({ value }) => value),
  ];
  expect(lines.filter((line) => parseLine(line) === undefined)).toEqual([]);
});
