import { expect, test } from 'vitest';
import { findExposed, hideValues } from '../../../../../src/features/init/flux/private-values.ts';

const name = `\${X}`;

test.each([
  ['home', { path: 'home/recipes', key: 'home', mount: 'home', secretName: 'home-admin' }],
  ['home', { name: 'postgresql-home', url: 'postgresql://db.home.svc:5432/home' }],
  ['main', { address: 'https://github.com', repository: 'ada/main', base: 'main' }],
  ['5432', { url: 'postgresql://db.example.org:5432/web' }],
  ['admin', [{ to: ['admin'], may: ['admin'] }]],
])('%s is written as it is in %j', (value, setting) => {
  expect(hideValues(setting, new Map([[value, name]]))).toEqual(setting);
  expect(findExposed(setting, [name], new Map([[name, value]]))).toEqual([]);
});

test.each([
  ['home', { url: 'postgresql://db.home.example/home' }, { url: `postgresql://db.${name}.example/home` }],
  ['10.0.0.7', { options: { s3Url: 'http://10.0.0.7:3900' } }, { options: { s3Url: `http://${name}:3900` } }],
  ['https://git.example.org', { address: 'https://git.example.org' }, { address: name }],
  ['zoe', { entries: [{ path: 'zoe/db', user: 'zoe' }] }, { entries: [{ path: 'zoe/db', user: name }] }],
  ['zoe', { people: { U0ZOE: ['zoe'] } }, { people: { U0ZOE: [name] } }],
  ['U0ZOE', { people: { U0ZOE: ['zoe'] } }, { people: { [name]: ['zoe'] } }],
  ['C0OPS', { channel: 'C0OPS' }, { channel: name }],
  ['4711', { auth: { app: { id: '4711' } } }, { auth: { app: { id: name } } }],
])('%s becomes its variable in %j', (value, setting, written) => {
  expect(hideValues(setting, new Map([[value, name]]))).toEqual(written);
  expect(findExposed(written, [name], new Map([[name, value]]))).toEqual([]);
});

test.each([
  ['part of a user name', name, 'zoe', { user: 'zoe-admin' }],
  ['a domain in a path', name, 'example.org', { path: 'certs/Example-org' }],
  ['a declared secret in a path', `\${SECRET_OWNER}`, 'zoe', { path: 'zoe/db' }],
  [
    'an issuer that is named after its host',
    name,
    'acme',
    { name: 'valkey-acme', url: 'redis://a.acme.org' },
  ],
])('a known value holds back %s', (_, variable, value, setting) => {
  const hidden = hideValues(setting, new Map([[value, variable]]));
  expect(findExposed(hidden, [variable], new Map([[variable, value]]))).toEqual([variable]);
});

test.each([
  [{ path: 'shop/cache', url: 'redis://cache.shop.svc:6379' }, false],
  [{ path: 'shop/bot', type: 'github' }, false],
  [{ url: 'FILL_IN', user: 'FILL_IN' }, false],
  [{ address: 'https://github.com', repository: 'ada/home-ops' }, false],
  [{ address: 'https://git.example.org' }, true],
  [{ url: 'redis://cache.svc.example.org' }, true],
  [{ url: 'postgresql://db.shop.svc/web', entries: [{ user: 'web' }] }, true],
  [{ address: 'https://github.com', people: { U0ZOE: ['zoe'] } }, true],
])('whether an unknown value holds back %j: %s', (setting, isHeldBack) => {
  expect(findExposed(setting, [name], new Map())).toEqual(isHeldBack ? [name] : []);
});
