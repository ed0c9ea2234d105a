import { expect, test } from 'vitest';
import { findMissingKeys } from '../../../../src/keys/selection/missing.ts';
import { FakeCluster, objectName } from '../../../support/fake-cluster.ts';
import { FakeVault } from '../../../support/fake-vault.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const entries = (key: string, ...properties: string[]) => ({
  data: properties.map((property) => ({ secretKey: property, remoteRef: { key, property } })),
});
const extract = (key: string, more = {}) => ({ dataFrom: [{ extract: { key }, ...more }] });
const template = (text: string) => ({ target: { template: { data: { A: text } } } });

test.each([
  ['a key', entries('media/app', 'api-key', 'token'), ['token']],
  ['a whole path', entries('media/gone', 'user', 'password'), ['user', 'password']],
  ['nothing', entries('media/app', 'api-key'), undefined],
  [
    'the keys of a template',
    {
      ...extract('media/app'),
      ...template('{{ .USER }}:{{ index . "db-pass" | quote }}{{ index . "api-key" }}'),
    },
    ['USER', 'db-pass'],
  ],
  [
    'no optional key, literal or entry of a template',
    {
      ...extract('media/app'),
      data: [{ secretKey: 'renamed', remoteRef: { key: 'media/app', property: 'api-key' } }],
      ...template(
        '{{ index . "a" | default "b" }}{{ if index . "c" }}{{ .d }}{{ end }}{{ printf "x" .renamed }}',
      ),
    },
    undefined,
  ],
  ['unnamed keys', extract('media/gone'), []],
  [
    'unnamed keys behind a rewrite',
    {
      ...extract('media/gone', { rewrite: [{ regexp: { source: '(.*)', target: '${1}_a' } }] }),
      ...template('{{ .app_a }}'),
    },
    [],
  ],
])('Vault lacks %s', async (_what, spec, missing) => {
  const vault = new FakeVault(Date.now);
  vault.put('media/app', { 'api-key': 'x' });
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  const secret = new FakeCluster().previewSecret(objectName('media/app'), { secretStoreRef, ...spec });
  expect(await findMissingKeys(secret, vault, call)).toEqual(missing);
});
