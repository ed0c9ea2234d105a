/*
 * The current bot reads and obeys what a release stored for several clusters. The current code counts as a release
 * too, because releases from before this feature have no such samples.
 */
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { FleetShape } from '../../../playground/clusters/world.ts';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { appState, clustersOf } from '../../support/fleet-world.ts';
import { frozenShapes, sampleClusters } from './support/clusters-scenario.ts';
import { channel, Installation } from './support/installation.ts';
import { journalOf, recordOf, roleOf } from './support/leases.ts';
import { collectRecordFormats, listOperations } from './support/product.ts';
import {
  type ClustersSample,
  missingNames,
  newestRelease,
  releases,
  sampledReleases,
} from './support/releases.ts';
import { lostFields } from './support/replaced-fields.ts';
import { Restorer } from './support/restore.ts';

const patiently = { timeout: 50_000 };

const { keys: currentKeys } = newestRelease().read('about');

describe.each(frozenShapes)('%s', (shape: FleetShape) => {
  let current: ClustersSample;
  let formats: ReturnType<typeof collectRecordFormats>['formats'];
  beforeAll(async () => {
    const collected = collectRecordFormats();
    formats = collected.formats;
    current = await sampleClusters(currentKeys, shape).finally(() => collected.stop());
  }, 120_000);

  const frozen = releases
    .filter((release) => release.has('stored/clusters'))
    .map((release) => ({
      name: release.name,
      release,
      sample: () => release.read('stored/clusters')[shape] as ClustersSample,
    }));

  describe.each([...frozen, { name: 'the current code', release: newestRelease(), sample: () => current }])(
    '$name',
    ({ release, sample }) => {
      const { keys } = release.read('about');

      async function restore(leases: readonly KubeObject[]) {
        const installation = await Installation.openClusters(keys, shape);
        onTestFinished(() => installation.close());
        const restorer = new Restorer(installation.world, release, 0, sample().frozenAt);
        for (const lease of leases) {
          const ts = roleOf(lease) === 'journal' ? journalOf(lease).messageRef?.ts : undefined;
          if (ts !== undefined) await restorer.message({ ts, channel, text: 'Rotating', blocks: [] });
          restorer.lease({ ...lease, spec: { ...lease.spec, holderIdentity: '' } });
        }
        await installation.startBot();
        return installation;
      }

      test('records and the states of operations parse without loss', () => {
        const journals = Object.values(sample().journals);
        for (const lease of [...journals, ...Object.values(sample().leases)]) {
          const record = formats.get(roleOf(lease))?.decode(lease, keys);
          expect({ record }).toMatchObject({ record: formats.get(roleOf(lease))!.upgrade(recordOf(lease)) });
        }
        const operations = listOperations();
        for (const { kind, state } of journals.map(journalOf).filter((each) => each.kind !== 'request'))
          expect(operations.get(kind)?.parse(state)).toMatchObject(operations.get(kind)!.upgrade(state));
      });

      test('every operation keeps the order of its steps and the fields of its state', () => {
        for (const [kind, { steps, schema }] of Object.entries(sample().operations)) {
          const operation = listOperations().get(kind);
          expect(operation?.steps.slice(0, steps.length)).toEqual(steps);
          expect(lostFields(schema, operation?.schema ?? {})).toEqual([]);
        }
      });

      test('every operation takes the same locks', () => {
        expect(Object.keys(sample().locks)).toContain('rotate');
        expect(missingNames(sample().locks, current.locks)).toEqual([]);
      });

      // The remaining tests each start a bot.
      if (!sampledReleases.includes(release)) return;

      test('an interrupted rotation is finished in both clusters', async () => {
        const begun = Object.values(sample().journals).filter((lease) => journalOf(lease).kind !== 'request');
        const { world } = await restore(begun.slice(0, 1));
        for (const cluster of Object.values(clustersOf(world))) {
          await expect.poll(() => appState(cluster), patiently).toMatchObject({ synced: true, restarts: 1 });
          expect(cluster.vault.read('media/jellyfin')?.data['api-key']).toMatch(/^[0-9a-f]{40}$/);
        }
      });

      test('a one-time link delivers its value to its own cluster', async () => {
        const installation = await restore(Object.values(sample().leases));
        await installation.enterValue(sample().link, 'entered-later');
        const { kubernetes } = clustersOf(installation.world).staging;
        const value = (): unknown => kubernetes.secretValue('media', 'preview-secret', 'api-key');
        await expect.poll(value, patiently).toBe('entered-later');
      });

      test('a pull request keeps its cluster', async () => {
        const installation = await restore(Object.values(sample().leases));
        const proposals = Object.values(sample().leases).filter((lease) => roleOf(lease) === 'proposal');
        expect(proposals.map(recordOf)).toEqual(
          expect.arrayContaining(
            ['staging', 'production'].map((focus) =>
              expect.objectContaining({ view: expect.objectContaining({ focus }) }),
            ),
          ),
        );
        await installation.run('/secret activity --since 3650d');
        await expect.poll(() => JSON.stringify(installation.messages())).toContain('staging:media/ombi');
      });

      test('a freeze in one cluster still applies only there', async () => {
        const installation = await restore(Object.values(sample().leases));
        expect((await installation.run('/secret rotate staging:media/radarr')).errorCode).toBe('frozen');
        expect((await installation.run('/secret sync production:media/sonarr')).errorCode).toBeUndefined();
      });
    },
  );
});
