/** Writes the keys that the bot offers for each shape of spec, and finds the Secrets that are still incomplete. */

import { findNeeds } from '../../../src/features/first-values/offer/needs.ts';
import { until } from '../servers/until.ts';
import { group, indexOf, isSynced, need, readSecrets, type Servers } from './run-rounds.ts';

const namespace = 'first-values';

const shared = `${namespace}/shared`;

/** Each gives the `dataFrom` for a path, and the prefix of its keys. */
const sources = [
  (key: string) => [[{ extract: { key } }], ''],
  (key: string) => [[{ extract: { key: shared } }, { extract: { key } }], ''],
  ...[
    { regexp: { source: '(.*)', target: 'app_$1' } },
    { regexp: { source: '^', target: 'app_' } },
    { transform: { template: 'app_{{ .value }}' } },
  ].map((step) => (key: string) => [
    [{ extract: { key: shared } }, { extract: { key }, rewrite: [step] }],
    'app_',
  ]),
];

/** Each needs exactly A and B, and ends in B's value. `@` stands for the prefix. */
const texts = [
  '{{ .@A }}{{ index . "@B" }}',
  '{{ index . "@C" | default .@A }}{{ .@B | default "x" }}',
  '{{ if .@A }}{{ .@B }}{{ else }}{{ .@C }}{{ end }}',
  '{{ if index . "@C" }}{{ .@D }}{{ end }}{{ with .@A }}{{ $.@B }}{{ end }}',
  `${'filler '.repeat(80)}{{ .@A }}{{\`{{year}}/{{ .C }}\`}}{{ "}}" }}{{ .@B }}`,
];

const targets = [{}, { deletionPolicy: 'Delete' }, { deletionPolicy: 'Merge' }, { immutable: true }];

const shapes = sources.flatMap((source, row) =>
  texts.map((text, column) => {
    const name = `shape-${row}-${column}`;
    const path = `${namespace}/${name}`;
    const [dataFrom, prefix] = source(path);
    const template = { data: { out: text.replaceAll('@', prefix) } };
    const target = { ...targets[(row + column) % targets.length], template };
    return { name, path, exists: (row + 2 * column) % 3 === 0, spec: { dataFrom, target } };
  }),
);

export async function findIncompleteSecrets(servers: Servers): Promise<readonly string[]> {
  const { api, vault, store } = servers;
  const collection = `${group}/namespaces/${namespace}/externalsecrets`;
  const write = (path: string, keys: readonly string[], cas: number) =>
    need(
      vault('POST', `kv/data/${path}`, {
        options: { cas },
        data: Object.fromEntries(keys.map((key) => [key, `<${key}>`])),
      }),
    );
  const untilAll = (what: string, isDone: typeof isSynced) =>
    until(
      async () => {
        const { items } = await api.need('GET', collection);
        return items.every(isDone) && items;
      },
      { what, pollMs: 150 },
    );
  await api.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  });
  await write(shared, ['SHARED'], 0);
  for (const { name, path, exists, spec } of shapes) {
    if (exists) await write(path, ['OLD'], 0);
    await api.need('POST', collection, {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name },
      spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: store }, ...spec },
    });
  }
  const index = await indexOf(
    servers,
    await untilAll('the first attempts', ({ status }) => status?.conditions),
  );
  const call = { signal: AbortSignal.timeout(60_000), requestId: 'r-diff' };
  for (const { name, path, exists } of shapes) {
    const needs = await findNeeds(
      { vault: servers.outline, secretSync: index, call },
      index.readersOf(path),
      { into: [path] },
    );
    const offered = needs.map((each) => `${each.path}: ${each.keys.toSorted().join()}`).join();
    if (offered !== `${path}: A,B`) return [`${name} was offered ${offered}`];
    await write(path, needs[0].keys, Number(exists));
    await api.patch('merge', `${collection}/${name}`, {
      metadata: { annotations: { 'force-sync': 'written' } },
    });
  }
  await untilAll('every ExternalSecret to sync its offered keys', isSynced);
  const secrets = await readSecrets(api, namespace);
  return shapes.flatMap(({ name }) => (atob(secrets.get(name)?.['out'] ?? '').endsWith('<B>') ? [] : name));
}
