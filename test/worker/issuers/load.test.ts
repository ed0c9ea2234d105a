import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { issuerTypes } from '../../../src/ports/issuer-types.ts';
import { loadIssuer } from '../../../src/worker/issuers/load.ts';

test('every type of issuer has a module, and every module has a type', async () => {
  const types = Object.keys(issuerTypes);
  expect(readdirSync('src/worker/issuers/types').toSorted()).toEqual(
    types.map((type) => `${type}.ts`).toSorted(),
  );
  for (const type of types) expect((await loadIssuer(type)).openIssuer, type).toBeTypeOf('function');
});

test.each(['constructor', '../names'])('%s is not a type', async (type) => {
  await expect(loadIssuer(type)).rejects.toThrow('invalid-settings');
});
