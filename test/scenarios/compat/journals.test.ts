/* The current bot takes over the operations that the pods of a release left behind. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { channel, Installation } from './support/installation.ts';
import { journalOf, recordAnnotation, withAnnotation } from './support/leases.ts';
import { sampledReleases } from './support/releases.ts';
import { Restorer } from './support/restore.ts';

/** The first operation of the scenario, so new mock servers are in the state that it expects. */
const resumable = 'rotate working 0';

/** A resumed rotation waits for Reloader, and then for the default settle time. */
const patiently = { timeout: 150_000 };

describe.each(sampledReleases)('release $name', (release) => {
  const samples = Object.entries(release.read('stored/journals'))
    .filter(([, lease]) => journalOf(lease).phase !== 'closed')
    .map(([name, lease], index) => ({ name, lease, leaseName: `op-${(0xc0ff_ee00 + index).toString(16)}` }));
  let installation: Installation;

  beforeAll(async () => {
    installation = await Installation.open(release);
    const restorer = new Restorer(installation.world, release);
    for (const { name, lease, leaseName } of samples) {
      const journal = journalOf(lease);
      const ts = journal.messageRef?.ts;
      if (ts !== undefined) await restorer.message({ ts, channel, text: name, blocks: [] });
      // The other journals describe servers that are gone, so they only release their locks and show their result.
      const phase = name === resumable ? 'working' : 'ended';
      const { metadata, spec } = withAnnotation(
        lease,
        recordAnnotation,
        JSON.stringify({ ...journal, phase }),
      );
      restorer.lease({
        ...lease,
        metadata: { ...metadata, name: leaseName },
        spec: { ...spec, holderIdentity: '' },
      });
    }
    await installation.startBot();
  });
  afterAll(() => installation.close());

  test('an interrupted rotation is finished', async () => {
    const { vault, kubernetes } = installation.world;
    const value = (): unknown => vault.read('radarr')?.data['RADARR_API_KEY'];
    await expect.poll(value, patiently).toMatch(/^[0-9a-f]{40}$/);
    await expect
      .poll(() => kubernetes.secretValue('media', 'radarr-secret', 'RADARR__AUTH__APIKEY'))
      .toBe(value());
  });

  test('every journal is taken over and closed', async () => {
    const leaseOf = (name: string): KubeObject | undefined =>
      installation.world.kubernetes.object('Lease', 'chatelaine', name);
    const isOpen = (lease: KubeObject | undefined): boolean =>
      lease !== undefined && journalOf(lease).phase !== 'closed';
    const open = (): readonly string[] =>
      samples.filter(({ leaseName }) => isOpen(leaseOf(leaseName))).map(({ name }) => name);
    await expect.poll(open, patiently).toEqual([]);
  });
});

test.each(sampledReleases)('a request that $name acknowledged but never started is run', async (release) => {
  const installation = await Installation.open(release);
  onTestFinished(() => installation.close());
  const request = release.read('stored/journals')['request working 0 signed at creation'] as KubeObject;
  new Restorer(installation.world, release).lease({
    ...request,
    spec: { ...request.spec, holderIdentity: '' },
  });
  await installation.startBot();
  const value = (): unknown => installation.world.vault.read('radarr')?.data['RADARR_API_KEY'];
  await expect.poll(value, patiently).toMatch(/^[0-9a-f]{40}$/);
});
