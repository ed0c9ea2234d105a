import { expect, test } from 'vitest';
import { resolveVariables } from '../../../src/init/flux/variables.ts';

const variable = (name) => `\${${name}}`;

function resolve(values) {
  const prompt = { hasPerson: true, ask: async () => 'example.org', say() {} };
  return resolveVariables(prompt, { deployer: 'Flux', values, configuration: values.config });
}

test('a new setting keeps the variable’s default', async () => {
  const domain = variable('DOMAIN:=example.org');
  const variables = await resolve({ config: { vault: { address: `https://vault.${domain}` } } });
  expect(variables.hide({ url: 'https://db.example.org' })).toEqual({ url: `https://db.${domain}` });
});

test('a variable outside the configuration counts as one that new entries may give away', async () => {
  const variables = await resolve({ config: {}, ingress: { host: `bot.${variable('DOMAIN')}` } });
  expect(variables.unfilled).toEqual([variable('DOMAIN')]);
});
