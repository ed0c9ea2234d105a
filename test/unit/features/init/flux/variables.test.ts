import { expect, test } from 'vitest';
import { findExposed } from '../../../../../src/features/init/flux/private-values.ts';
import { resolveVariables } from '../../../../../src/features/init/flux/variables.ts';

const variable = (name) => `\${${name}}`;

function resolve(values, hasPerson = true, reply = 'example.org') {
  const prompt = { hasPerson, ask: async (question) => reply || question.default, say() {} };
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
  ['skips a name that has the value', true, { name: 'example.org' }, undefined],
])('a new setting and a variable outside the configuration: %s', async (_, hasPerson, setting, written) => {
  const variables = await resolve(outside, hasPerson);
  expect(await variables.hideOrSkip(setting, 'it')).toEqual(written);
});

test.each([
  ['Enter accepts a default', 'TIMEZONE:=UTC', true, '', true],
  ['Enter accepts a default in the other spelling', 'TIMEZONE:-Europe/Oslo', true, '', true],
  ['- declines a default', 'TIMEZONE:=UTC', true, '-', false],
  ['a default domain may be a placeholder', 'DOMAIN:=example.com', true, '', false],
  ['so may the default of a private variable', 'SECRET_DOMAIN:=localhost', true, '', false],
  ['only a person can accept a default', 'OWNER:=app', false, '', false],
])('%s', async (_, name, hasPerson, reply, isWritten) => {
  const variables = await resolve({ config: {}, podAnnotations: { a: variable(name) } }, hasPerson, reply);
  const setting = { url: 'postgresql://db.example.org/web', user: 'web' };
  expect(await variables.hideOrSkip(setting, 'it')).toEqual(isWritten ? setting : undefined);
});

test.each([
  [{ path: 'sites/example.org/db' }, ['SECRET_DOMAIN']],
  [{ path: 'sites/db', key: 'tls.key' }, []],
  [{ issuer: { name: 'example-org-production' } }, ['SECRET_DOMAIN']],
  [{ issuer: { name: 'letsencrypt-production' } }, []],
])('%o may contain the unknown value of %o', (setting, exposed) => {
  expect(findExposed(setting, ['SECRET_DOMAIN', 'TIMEZONE'], new Map())).toEqual(exposed);
});
