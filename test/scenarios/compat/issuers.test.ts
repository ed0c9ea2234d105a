/* The current code continues the work at issuers that 85448be8 recorded in Vault, in key names and in a journal. */
import { expect, onTestFinished, test } from 'vitest';
import { type GarageStandIn, startGarageStandIn } from '../../../playground/issuers/garage.ts';
import type { SimulatedIssuer } from '../../../playground/issuers/install.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { startAwsMock } from '../contract/issuers/aws-mock.ts';
import { channel, eventually } from './support/installation.ts';
import { journalOf, signatureAnnotation, withAnnotation } from './support/leases.ts';
import {
  type GarageSample,
  type MarkedWorld,
  marks,
  openMarkedWorld,
  type PathSample,
  release,
  type Values,
} from './support/marks.ts';
import { Restorer } from './support/restore.ts';

const [path, idKey, secretKey] = ['storage/backups', 'access-key-id', 'secret-access-key'] as const;

function issuerOf(
  type: string,
  url: string,
  admin: Values,
  { entry, stored }: Omit<GarageSample, 'keys'>,
): SimulatedIssuer {
  const entries = [{ path, idKey, secretKey, identity: 'backups', ...entry }];
  const settings = { name: 'storage', type, url, secretName: 'storage-admin', entries };
  return { settings, admin, secrets: { [path]: stored.versions[0] ?? {} } };
}

/** Moves the time at which each disabled credential is deleted to this year. */
function dueIn(year: number, stored: PathSample): PathSample {
  const custom = Object.entries(stored.custom).map(([field, text]) => [
    field,
    field.startsWith('chatelaine-old-v') ? text.replace(/\|\d{4}/, `|${year}`) : text,
  ]);
  return { ...stored, custom: Object.fromEntries(custom) as Values };
}

const later = new Date().getUTCFullYear() + 2;

async function restoreGarage(sample: GarageSample): Promise<{ world: MarkedWorld; garage: GarageStandIn }> {
  const garage = await startGarageStandIn();
  onTestFinished(() => garage.close());
  const headers = { authorization: `Bearer ${garage.adminToken}` };
  for (const { id, name, expiration } of sample.keys) {
    const secret = sample.stored.versions.find((each) => each[idKey] === id)?.[secretKey] ?? '';
    garage.createKey(name, { id, secret });
    if (expiration)
      await fetch(`${garage.url}/v2/UpdateKey?id=${id}`, {
        method: 'POST',
        headers,
        body: JSON.stringify({ expiration }),
      });
  }
  const world = await openMarkedWorld({
    issuers: [issuerOf('garage', garage.url, { token: garage.adminToken }, sample)],
  });
  await world.restore(dueIn(later, sample.stored));
  return { world, garage };
}

function works(garage: GarageStandIn, values: Readonly<Record<string, unknown>> = {}): boolean {
  return garage.accepts(String(values[idKey]), String(values[secretKey]));
}

async function openWork(world: MarkedWorld): Promise<readonly string[]> {
  const { todo = [] } = await world.run(`secret todo ${path}`);
  return todo.flatMap(({ kind, next }) => (kind === 'undelivered' ? [] : `${kind}: ${next}`)).toSorted();
}

test('a disabled credential is open work only once it is due, and undo enables it again', async () => {
  const { stored } = marks.garage.disabled;
  const { world, garage } = await restoreGarage(marks.garage.disabled);
  expect(await openWork(world)).toEqual([]);
  await world.restore(dueIn(2020, stored));
  expect(await openWork(world)).toEqual(['old-credential: inspect']);
  await world.restore(dueIn(later, stored));
  await world.run(`secret undo ${path} --version 1 --confirm`);
  expect(world.vault.read(path)?.data).toEqual(stored.versions[0]);
  expect(works(garage, stored.versions[0])).toBe(true);
});

test('an unrevoked credential is open work, and the worker knows it by its name', async () => {
  const { world, garage } = await restoreGarage(marks.garage.unrevoked);
  expect(await openWork(world)).toEqual(['expired: rotate', 'old-credential: revoke']);
  await world.run(`secret revoke ${path}`);
  expect(marks.garage.unrevoked.stored.versions.map((each) => works(garage, each))).toEqual([
    false,
    false,
    true,
  ]);
});

test('the signed notes let the worker delete the AWS key that it disabled, and disable its own', async () => {
  const { admin, keys, stored } = marks.aws;
  const aws = await startAwsMock(admin);
  onTestFinished(() => aws.close());
  for (const { created, ...key } of keys)
    aws.putKey({ ...key, user: 'backups', createdAt: Date.parse(created), delay: 0 });
  const credentials = { [idKey]: admin.id, [secretKey]: admin.secret };
  const world = await openMarkedWorld({ issuers: [issuerOf('aws-iam', aws.url, credentials, marks.aws)] });
  await world.restore(dueIn(later, stored));
  await world.run(`secret rotate ${path}`);
  const states = keys.map(({ id }) => aws.keysOf('backups').find((key) => key.id === id)?.status);
  expect(states).toEqual([undefined, 'Inactive']);
});

test('a bulk rotation is resumed, and gets its new key from the issuer', async () => {
  const { capturedAt, journal, stored } = marks.bulk;
  const { world, garage } = await restoreGarage(marks.bulk);
  const restorer = new Restorer(world, release, 0, capturedAt);
  const ts = journalOf(journal).messageRef?.ts;
  if (ts !== undefined) await restorer.message({ ts, channel, text: 'Rotating', blocks: [] });
  // The sample's bot had no key for agents. The restorer makes one signature for each word.
  const signed = withAnnotation(journal, signatureAnnotation, 'bot terminal agent');
  restorer.lease({ ...signed, spec: { ...journal.spec, holderIdentity: '' } });
  const bot = await startReplicaOf(world);
  onTestFinished(() => bot.close());
  await eventually(
    'both rotations',
    () => world.vault.versions('home/plex').length === 2 && !works(garage, stored.versions[0]),
  );
  expect(works(garage, world.vault.read(path)?.data)).toBe(true);
});
