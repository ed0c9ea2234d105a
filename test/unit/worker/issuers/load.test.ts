import { expect, test } from 'vitest';
import { issuerTypes } from '../../../../src/core/ports/issuer-types.ts';
import { isAppType } from '../../../../src/core/presets/changes.ts';
import { loadIssuer } from '../../../../src/worker/issuers/load.ts';

test('every type of issuer has a module of its own, except that apps share one', async () => {
  const types = Object.keys(issuerTypes);
  expect(new Set(await Promise.all(types.map(loadIssuer))).size).toBe(
    types.filter((type) => !isAppType(type)).length + 1,
  );
});

test.each(['constructor', '../names'])('%s is not a type', async (type) => {
  await expect(loadIssuer(type)).rejects.toThrow('invalid-settings');
});
