import { Ajv } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, test } from 'vitest';
import { chartSchema } from '../../../../scripts/describe-chart.ts';
import { configurationSchema } from '../../../../scripts/describe-configuration.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';

function configurationWith(may: string): object {
  return {
    vault: { address: 'http://vault:8200', auth: { tokenFile: '/token' } },
    grants: [{ to: ['terminal'], may: [may], namespaces: ['*'] }],
  };
}

function load(may: string): ReturnType<typeof readConfiguration> {
  return readConfiguration(JSON.stringify(configurationWith(may)), 'chatelaine.yaml');
}

test('the attest permission grants confirm', () => {
  expect(load('attest').grants[0]?.may).toEqual(new Set(['confirm']));
});

test('the error for an unknown permission lists only the current names', () => {
  expect(() => load('everything')).toThrow(/^(?![^]*attest)[^]*confirm/);
});

test.each([
  ['attest', true],
  ['admin', true],
  ['everything', false],
])('the schemas for editors and for Helm accept %s: %s', (may, isValid) => {
  const options = { strict: false, validateFormats: false };
  expect(new Ajv2020(options).validate(configurationSchema(), configurationWith(may))).toBe(isValid);
  const { properties } = chartSchema() as { readonly properties: { readonly config: object } };
  expect(new Ajv(options).validate(properties.config, configurationWith(may))).toBe(isValid);
});

test('the schema for editors keeps the default of grants', () => {
  expect(configurationSchema().properties?.['grants']?.default).toEqual([]);
});

// These lists must never grow: an upgrade would give people a permission that nobody granted.
test.each([
  ['viewer', 'read'],
  ['developer', 'read rotate set sync policy freeze propose'],
  ['admin', 'read rotate set sync policy inspect freeze thaw snapshot confirm propose remove lease'],
])('the preset %s keeps its meaning', (preset, permissions) => {
  expect(load(preset).grants[0]?.may).toEqual(new Set(permissions.split(' ')));
});
