import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { mount } from './names.ts';
import { openWorld } from './world.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const shipped = readFileSync('manifests/vault/chatelaine.hcl', 'utf8');
const withoutMount = shipped.replaceAll('path "kv/', 'path "other/');
const onlyMedia = shipped.replaceAll(/(path "kv\/\w+)\/\*/g, '$1/media/*');

/** The paths in `media` come after more paths than fit in one request. */
const inUse = [...Array.from({ length: 250 }, (_, at) => `home/app-${at}`), 'media/jellyfin'];

async function open() {
  const known = { paths: inUse.map((path) => ({ mount, path })), isComplete: true };
  const world = await openWorld({ vault: { pathsInUse: () => known } });
  onTestFinished(() => world.close());
  const { standIn, adapter } = world;
  return {
    ...world,
    known,
    fault: () => adapter.vault.fault(call, 0),
    async setPolicy(policy: string) {
      const { ok } = await fetch(`${standIn.url}/v1/sys/policies/acl/chatelaine`, {
        method: 'PUT',
        headers: { 'x-vault-token': standIn.rootToken },
        body: JSON.stringify({ policy }),
      });
      expect(ok).toBe(true);
    },
  };
}

test.each([
  ['lacks the mount', withoutMount],
  ['is empty', ''],
])('a policy that %s is at fault, until it is restored', async (_, policy) => {
  const { fault, setPolicy } = await open();
  expect(await fault()).toBeUndefined();
  await setPolicy(policy);
  expect(await fault()).toEqual({ cause: 'policy-denied', why: expect.stringContaining('(chatelaine)') });
  await setPolicy(shipped);
  expect(await fault()).toBeUndefined();
});

test('a policy that allows one path is narrow, and not at fault', async () => {
  const { fault, setPolicy } = await open();
  await setPolicy(onlyMedia);
  expect(await fault()).toBeUndefined();
});

test('a narrow policy that can’t list its capabilities is tested on a path that it has served', async () => {
  const { fault, setPolicy, adapter } = await open();
  await setPolicy(onlyMedia.replace('sys/capabilities-self', 'sys/other'));
  await adapter.vault.metadata('media/jellyfin', call);
  expect(await fault()).toBeUndefined();
});

test('the fault ends when no path is in use any more', async () => {
  const { fault, setPolicy, known } = await open();
  await setPolicy(withoutMount);
  expect(await fault()).toBeDefined();
  known.paths = [];
  expect(await fault()).toBeUndefined();
});

test('a cluster that isn’t loaded neither starts a fault nor ends one', async () => {
  const { fault, setPolicy, known } = await open();
  await setPolicy(withoutMount);
  known.isComplete = false;
  expect(await fault()).toBeUndefined();
  known.isComplete = true;
  expect(await fault()).toBeDefined();
  Object.assign(known, { paths: [], isComplete: false });
  expect(await fault()).toBeDefined();
});

test('a served read spares the request', async () => {
  const { adapter, count } = await open();
  await adapter.vault.metadata('media/jellyfin', call);
  await adapter.vault.fault(call);
  expect(count('POST', 'sys/capabilities-self')).toBe(0);
});
