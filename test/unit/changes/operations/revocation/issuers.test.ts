/* The whole bot, with the real worker in simulated Jobs. */

import { expect, onTestFinished, test } from 'vitest';
import { backupsIssuer } from '../../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../../playground/issuers/garage.ts';
import { runAnyway } from '../../../../scenarios/bot/ask.ts';
import { type BotWorld, startBotWorld } from '../../../../support/bot-world.ts';
import { startFleetWorld, untilLoaded } from '../../../../support/fleet-world.ts';
import { startSimulatedPostgresql } from '../../../../support/simulated-postgresql.ts';
import { until } from '../../../../support/until.ts';

const path = 'storage/backups';
const [rotate, revoke] = [`/secret rotate ${path}`, `/secret revoke ${path}`];

async function open<World extends BotWorld>(
  start: (options: object) => Promise<World>,
  entry = {},
  settings = {},
) {
  const garage = await startGarageStandIn();
  const world = await start({
    issuers: [backupsIssuer(garage, entry, settings)],
    limits: { rolloutSeconds: 8 },
  });
  onTestFinished(async () => void (await Promise.all([world.close(), garage.close()])));
  const keys = () => garage.keys().map(({ expired }) => (expired ? 'disabled' : 'valid'));
  const succeeds = async (line: string): Promise<void> => {
    const { text, good } = await world.say(line);
    expect(good, text).toBe(true);
  };
  return { world, garage, keys, succeeds };
}

test('a hand-made key is rotated, revoked after a confirmation, brought back, and deleted after a leak', async () => {
  const { world, garage, keys, succeeds } = await open(startBotWorld, { initialId: undefined });
  expect((await world.say(rotate)).text).toContain('a person has to confirm');
  expect(keys()).toEqual(['valid', 'valid']);
  await succeeds(`${revoke} --confirm`);
  expect([keys(), world.kubernetes.object('Deployment', 'storage', 'backups')?.metadata.generation]).toEqual([
    ['disabled', 'valid'],
    2,
  ]);
  await succeeds(`/secret undo ${path} --confirm`);
  expect(keys()).toEqual(['valid', 'disabled']);
  await world.say(`/secret leaked ${path} --confirm`);
  expect(keys()).toEqual(['valid']);
  const [id = '', secret = ''] = ['access-key-id', 'secret-access-key'].map((key) =>
    world.kubernetes.secretValue('storage', 'backups', key),
  );
  expect(garage.accepts(id, secret)).toBe(true);
  expect(
    world.log() + JSON.stringify(world.transcript.filter(({ body }) => body.includes('blocks'))),
  ).not.toContain(secret);
  await succeeds(`/secret status ${path}`);
});

test('nothing is revoked while a rollout is stuck', async () => {
  const { world, keys } = await open(startBotWorld);
  world.kubernetes.faults.stuckRollouts.add(path);
  for (const line of [`${rotate} --no-rollback`, revoke])
    expect((await world.say(line)).text).toContain('is still valid');
  expect(keys()).toEqual(['valid', 'valid']);
});

test('nothing is revoked while a cluster is unreachable', async () => {
  const { world, keys, succeeds } = await open(startFleetWorld);
  await untilLoaded(world);
  await world.say(`${rotate} --no-restart`);
  world.staging.link.cut('refused');
  expect((await world.say(`/secret revoke production:${path} --confirm`)).text).toMatch(
    /cluster staging.*is still valid/s,
  );
  expect(keys()).toEqual(['valid', 'valid']);
  await world.staging.link.restore();
  await untilLoaded(world);
  await succeeds(revoke);
  expect(keys()).toEqual(['disabled', 'valid']);
});

test('a rotation in one cluster revokes nothing that another uses, and suggests the command that does', async () => {
  const { world, keys, succeeds } = await open(startFleetWorld);
  const metadata = { namespace: 'storage', name: 'backups' };
  world.staging.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'storage' } });
  for (const kind of ['ExternalSecret', 'Deployment']) {
    const { apiVersion, spec } = world.kubernetes.object(kind, 'storage', 'backups')!;
    world.staging.kubernetes.put({ apiVersion, kind, metadata, spec });
  }
  await untilLoaded(world);
  const { text } = await runAnyway(world, `/secret rotate staging:${path}`);
  expect(keys()).toEqual(['valid', 'valid']);
  await succeeds(/revoke it, run (.*)\./.exec(text)?.[1] ?? '');
  expect(keys()).toEqual(['disabled', 'valid']);
});

test('nothing is revoked while a CronJob’s pod runs with the old key', async () => {
  const { world, keys } = await open(startBotWorld);
  const namespace = 'storage';
  const spec = {
    containers: [{ name: 'backup', image: 'restic', envFrom: [{ secretRef: { name: 'backups' } }] }],
  };
  world.kubernetes.put({
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { namespace, name: 'nightly' },
    spec: { schedule: '@daily', jobTemplate: { spec: { template: { spec } } } },
  });
  const ownerReferences = [
    { apiVersion: 'batch/v1', kind: 'Job', name: 'nightly-1', uid: '1', controller: true },
  ];
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, name: 'nightly-1-a', ownerReferences },
    spec,
    status: { phase: 'Running' },
  });
  expect((await world.say(rotate)).text).toContain('Job storage/nightly-1 is still running');
  expect(keys()).toEqual(['valid', 'valid']);
});

test('a key that breaks the app is rolled back, disabled, and later deleted by the leader', async () => {
  const { world, garage, keys } = await open(startBotWorld, {}, { deleteAfter: '5s' });
  const first = garage.keys();
  world.kubernetes.setBehavior(path, { crashes: 'on new value' });
  expect((await world.say(rotate)).text).toMatch(/Undid.*Disabled the replaced credential/s);
  await until('the key is deleted', () => keys().length === 1);
  expect(garage.keys()).toEqual(first);
});

test('a database password is rotated and rolled back', async () => {
  const database = await startSimulatedPostgresql();
  const world = await startBotWorld({ issuers: [database.issuer] });
  onTestFinished(() => world.close());
  const delivered = () => world.kubernetes.secretValue('home', 'wiki', 'password') ?? '';
  const first = delivered();
  expect((await world.say('/secret rotate home/wiki')).text).toContain('may have failed for up to');
  expect([database.accepts(first), database.accepts(delivered())]).toEqual([false, true]);
  await world.say('/secret undo home/wiki --confirm');
  expect([database.accepts(first), delivered()]).toEqual([true, first]);
});

test.each(['media/jellyseerr', 'media/jellyfin'])(
  'secret new generates no issued key in %s',
  async (name) => {
    const { world } = await open(startBotWorld, { path: name });
    expect(
      (await world.say(`/secret new ${name} secret-access-key --length 40 --path ${name}`)).text,
    ).toContain('wouldn’t accept a generated value');
  },
);
