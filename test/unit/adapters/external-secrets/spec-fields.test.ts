import { expect, test } from 'vitest';
import {
  externalSecretFields,
  findUnknownFields,
  storeFields,
} from '../../../../src/adapters/external-secrets/spec-fields.ts';
// Every field of the v1 specs in the External Secrets CRDs, without the providers other than Vault and OpenBao.
import crdFields from './crd-fields.json' with { type: 'json' };

function specWith(field: string): unknown {
  return field.split('.').reduceRight<unknown>((inner, name) => ({ [name]: inner }), 'value');
}

test.each([
  ['ExternalSecret', externalSecretFields],
  ['SecretStore', storeFields],
] as const)('every field of the %s CRD is classified', (kind, table) => {
  expect(crdFields[kind].length).toBeGreaterThan(50);
  expect(crdFields[kind].flatMap((field) => findUnknownFields(specWith(field), table) ?? [])).toEqual([]);
});

test('an unknown field is found inside a list', () => {
  const spec = { data: [{ secretKey: 'a' }, { remoteRef: { key: 'a', future: true } }] };
  expect(findUnknownFields(spec, externalSecretFields)).toEqual(['data.remoteRef.future']);
});
