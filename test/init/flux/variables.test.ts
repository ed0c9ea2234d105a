import { expect, test } from 'vitest';
import { resolveVariables } from '../../../src/init/flux/variables.ts';

const variable = (name) => `\${${name}}`;

function resolve(values, hasPerson = true) {
  const prompt = { hasPerson, ask: async () => 'example.org', say() {} };
  return resolveVariables(prompt, { deployer: 'Flux', values, configuration: values.config });
}

test('a new setting keeps the variable’s default', async () => {
  const domain = variable('DOMAIN:=example.org');
  const variables = await resolve({ config: { vault: { address: `https://vault.${domain}` } } });
  expect(variables.hide({ url: 'https://db.example.org' })).toEqual({ url: `https://db.${domain}` });
});

const outside = { config: {}, ingress: { host: `bot.${variable('DOMAIN')}` } };

test.each([
  ['asks for it', true, { url: 'https://db.example.org' }, { url: `https://db.${variable('DOMAIN')}` }],
  ['skips it without a person', false, { url: 'https://db.example.org' }, undefined],
  ['skips another spelling', true, { store: 'Example-org-production' }, undefined],
  ['skips a name that has the value', true, { name: 'example.org' }, undefined],
])('a new setting and a variable outside the configuration: %s', async (_, hasPerson, setting, written) => {
  const variables = await resolve(outside, hasPerson);
  expect(await variables.hideOrSkip(setting, 'it')).toEqual(written);
});
