import { describe, expect, onTestFinished, test } from 'vitest';
import { readLocations } from '../../../../src/keys/metadata/locations.ts';
import { readVerifiedVersion } from '../../../../src/keys/metadata/versions.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, grant, mediaPerson, openHarness, shell, shownText } from '../../../support/harness.ts';
import { app, openNewApp } from '../../features/first-values/new-app.ts';

const path = 'media/jellyfin';
const set = `secret set ${path} api-key`;

async function startWaiting(line: string, actor = admin, options = {}) {
  const harness = openHarness(options);
  onTestFinished(() => harness.operations.close());
  const result = harness.ask(line, actor);
  const shown = () => shownText(harness.messages[0]?.at(-1) ?? { title: '' });
  await expect.poll(shown).toMatch(/chatelaine write|kv rollback/);
  const write = (data = { 'api-key': 'new' }, version = 8) => {
    harness.vault.put(path, data, {}, version);
    if (line.startsWith('secret set')) leaveReceipt(harness, path);
    return result;
  };
  return { ...harness, shown, write };
}

function addReader(cluster, name: string, read = `${path}#api-key`) {
  cluster.add(externalSecret(name, [read], { refreshTime: '2020-01-01T00:00:00Z' }));
  cluster.run(workload(name));
}

test.each([set, `secret undo ${path}`])(
  '%s delivers to a new ExternalSecret and a new workload',
  async (line) => {
    const { cluster, write } = await startWaiting(line);
    addReader(cluster, 'home/late');
    cluster.run(workload('media/second'), 'jellyfin');
    expect((await write()).state).toBe('success');
    expect(cluster.restarted.toSorted()).toEqual(['home/late', path, 'media/second']);
  },
);

test('a workload that has changed from a mount to a variable is restarted', async () => {
  const { cluster, write } = await startWaiting(set);
  cluster.run(workload('home/homarr'));
  await write();
  expect(cluster.restarted).toContain('home/homarr');
});

test('--no-restart also covers a new workload', async () => {
  const { cluster, write } = await startWaiting(`${set} --no-restart`);
  addReader(cluster, 'home/late');
  expect(shownText(await write())).toContain('home/late');
  expect(cluster.restarted).toEqual([]);
});

test('a new reader outside the grant is unverified, untouched and unnamed', async () => {
  const grants = [grant(0, mediaPerson.id, ['read', 'set'], ['media'], ['media/**'])];
  const { cluster, vault, messages, write } = await startWaiting(set, mediaPerson, { grants });
  addReader(cluster, 'payroll/ledger');
  expect((await write()).state).toBe('warning');
  expect(JSON.stringify(messages)).not.toMatch(/payroll|ledger/);
  expect(cluster.marks).not.toContain('payroll/ledger');
  expect(cluster.restarted).toEqual([path]);
  expect(readVerifiedVersion(await vault.metadata(path))).not.toBe(8);
});

test('a failed search isn’t green, and the known readers still get the value', async () => {
  const { cluster, write } = await startWaiting(set);
  cluster.predictEffects = () => Promise.reject(fault('vault-denied'));
  const card = await write();
  expect([card.state, shownText(card)]).toEqual(['warning', expect.stringContaining('new readers')]);
  expect(cluster.restarted).toEqual([path]);
});

test('a lost permission stops the delivery', async () => {
  const { cluster, view, write } = await startWaiting(set);
  view.permissions.require = () => {
    throw fault('not-permitted');
  };
  expect((await write()).state).not.toBe('success');
  expect(cluster.marks).toEqual([]);
});

test('a version without the key isn’t taken for the person’s', async () => {
  const { shown, write } = await startWaiting(set);
  void write({ other: 'value' });
  await expect.poll(shown).toContain('--after 8');
  expect(shownText(await write(undefined, 9))).toContain('detected v9');
});

describe('first values', () => {
  async function enterWithNewReader(generated: readonly string[], actor = admin) {
    const world = openNewApp(['#N8N_ENCRYPTION_KEY', ...generated]);
    const result = world.press(await world.offer('--source N8N_ENCRYPTION_KEY=enter'), 'Provide', actor);
    await expect.poll(world.lastCard).toBeDefined();
    addReader(world.harness.cluster, 'media/late', app);
    world.harness.vault.put(app, { N8N_ENCRYPTION_KEY: 'old' }, {}, 1);
    leaveReceipt(world.harness, app);
    return { ...world, card: await result };
  }

  test.each([admin, shell])('ask $id again before they generate a value for a new reader', async (actor) => {
    const { card, stored, press, metadata } = await enterWithNewReader(['#JWT_SECRET'], actor);
    expect(stored()).toEqual({ N8N_ENCRYPTION_KEY: 'old' });
    expect([...readLocations(await metadata(), ['N8N_ENCRYPTION_KEY']).values()]).toEqual(['encryption-key']);
    expect(shownText(await press(card, 'Try again'))).toContain('also read in media');
  });

  test('reach a new reader if nothing is left to generate', async () => {
    const { card, harness } = await enterWithNewReader([]);
    expect([card.state, harness.cluster.restarted]).toEqual(['success', ['media/late']]);
  });
});
