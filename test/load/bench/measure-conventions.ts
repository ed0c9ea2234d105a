/* Scores the conventions of a repository at two sizes, and counts the files that planning a new secret reads. */
import { stringify } from 'yaml';
import { learnVaultPaths } from '../../../src/repository/naming/vault-paths.ts';
import {
  type Files,
  jellyfin,
  manifests,
  requestFor,
  snapshotOf,
} from '../../unit/features/pull-requests/manifests/repository.ts';
import { milliseconds, type Row } from './report.ts';
import { median } from './statistics.ts';

function secrets(size: number) {
  return Array.from({ length: size }, (_, index) => {
    const [namespace, app] = [`team${Math.floor(index / 20)}`, `app${Math.floor(index / 2)}`];
    const purpose = index % 2 === 0 ? 'login' : 'oidc';
    const path = index % 10 === 0 ? `old/item${index}` : `${namespace}/${app}/${purpose}`;
    const file = `kubernetes/apps/${namespace}/${app}/app/externalsecret${index % 2 === 0 ? '' : '-oidc'}.yaml`;
    return { namespace, name: `${app}-${purpose}`, paths: [path], file };
  });
}

function scoringTime(size: number): number {
  const readers = secrets(size);
  const files = readers.map(({ file }) => file);
  const samples = Array.from({ length: 21 }, () => {
    const start = performance.now();
    const [best] = learnVaultPaths(readers, files).guess(jellyfin).candidates;
    const ms = performance.now() - start;
    if (!best?.path.startsWith('media/jellyfin')) throw new Error(`the guess is wrong: ${best?.path}`);
    return ms;
  });
  return median(samples);
}

/** Directory listings come from one request for the whole tree, so only files count. */
async function filesRead(size: number): Promise<number> {
  const files: Files = Object.fromEntries(
    secrets(size).map(({ name, paths: [key], file }) => [
      file,
      stringify({
        apiVersion: 'external-secrets.io/v1',
        kind: 'ExternalSecret',
        metadata: { name },
        spec: {
          secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
          dataFrom: [{ extract: { key } }],
        },
      }),
    ]),
  );
  const snapshot = snapshotOf(files);
  const read = new Set<string>();
  const readFile = (path: string) => {
    if (path in files) read.add(path);
    return snapshot.repository.readFile(path);
  };
  await manifests().newExternalSecret(
    { ...snapshot, repository: { ...snapshot.repository, readFile } },
    requestFor('token'),
  );
  return read.size;
}

export async function measureConventions(): Promise<readonly Row[]> {
  const [large, small] = [scoringTime(1_000), scoringTime(100)];
  const [few, many] = [await filesRead(100), await filesRead(1_000)];
  return [
    {
      what: 'scoring 100 and 1,000 ExternalSecrets',
      measured: `${milliseconds(small)} and ${milliseconds(large)}, ${(large / small).toFixed(1)}×`,
      target: '≤ 12×',
      met: large <= 12 * small,
    },
    {
      what: 'files read to plan a new secret among them',
      measured: `${few} and ${many}`,
      target: 'no more',
      met: many <= few,
    },
  ];
}
