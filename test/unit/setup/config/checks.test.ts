import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { loginPresets, loginSchemes, loginTypes } from '../../../../src/core/presets/presets.ts';
import { ambiguousPathsIn } from '../../../../src/setup/config/ambiguous-paths.ts';
import { loginChecksIn } from '../../../../src/setup/config/checks.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';

const key = { path: 'git/gitea', key: 'password' };
const gitea = { ...key, type: 'gitea', url: 'http://gitea.example', user: 'admin' };

function load(...checks: readonly object[]) {
  const vault = { address: 'https://vault.example', auth: { kubernetes: {} }, otherMounts: ['team'] };
  const text = stringify({ vault, worker: { checks } }, { aliasDuplicateObjects: false });
  return readConfiguration(text, 'chatelaine.yaml').configuration;
}

test('each mount gets its own checks, and a vendor has a default URL', () => {
  const configuration = load(gitea, { ...key, type: 'github', mount: 'team' });
  expect(
    ['kv', 'team'].map((mount) => loginChecksIn(configuration, { vault: 'vault', mount })),
  ).toMatchObject([
    [{ ...gitea, isExternal: false }],
    [{ ...key, type: 'github', url: 'https://api.github.com', isExternal: true }],
  ]);
});

test('every preset obeys the rules for a user’s own fields', () => {
  const checks = loginTypes.map((type) => {
    const { protocol = 'http', user, request, accepted, refused } = loginPresets[type];
    const url = `${loginSchemes[protocol][0]}://server.example`;
    return {
      ...key,
      key: type,
      type,
      url,
      user: user === 'none' ? undefined : 'me',
      request,
      accepted,
      refused,
    };
  });
  expect(load(...checks).worker?.checks).toHaveLength(loginTypes.length);
});

test.each<[object, string]>([
  [{ type: 'gitlab' }, 'type'],
  [{ url: undefined }, 'url is required for the type gitea'],
  [{ user: undefined }, 'user is required for the type gitea'],
  [{ url: 'redis://gitea.example' }, 'url must be a URL that starts with https:// or http://'],
  [{ type: 'github' }, 'user isn’t supported by the type github'],
  [{ idKey: 'id' }, 'idKey isn’t supported'],
  [{ type: 's3', user: undefined }, 'idKey or `user` must provide'],
  [{ type: 's3', accepted: [{ status: 403 }] }, 'accepted isn’t supported'],
  [{ options: { tls: 'disable' } }, 'options.tls isn’t supported'],
  [{ mount: 'other' }, 'mount must be a configured mount'],
  [{ request: { path: '/me?token=$value' } }, 'can’t contain a secret value'],
  [{ request: { headers: { Authorization: 'Token $value' } } }, 'isn’t a placeholder'],
  [{ request: { auth: 'none' } }, 'never sends the value'],
  [{ type: 'http', user: undefined, request: { auth: 'basic' } }, 'user is required'],
  [{ type: 'http', refused: [{ status: 200 }] }, 'also counts as accepted'],
])('%j is an error', (change, problem) => {
  expect(() => load({ ...gitea, ...change })).toThrow(problem);
});

test('a key has only one check', () => {
  expect(() => load(gitea, gitea)).toThrow('already has a check');
});

const main = { vault: 'vault', mount: 'kv' };

test.each([
  [{ path: 'kv/git/gitea' }, 'kv', 'git/gitea'],
  [{ path: '/kv/git/gitea/' }, 'kv', 'git/gitea'],
  [{ path: 'kv/kv/gitea' }, 'kv', 'kv/gitea'],
  [{ path: 'kv-apps/gitea' }, 'kv', 'kv-apps/gitea'],
  [{ path: 'team/gitea' }, 'kv', 'team/gitea'],
  [{ path: 'team/gitea', mount: 'team' }, 'team', 'gitea'],
])('a check with %j is in the mount %s at %s', (change, mount, path) => {
  expect(loginChecksIn(load({ ...gitea, ...change }), { ...main, mount })).toMatchObject([{ path }]);
});

test('a key that is listed with and without the name of its mount is at two paths', () => {
  const checks = loginChecksIn(load(gitea, { ...gitea, path: 'kv/git/gitea' }), main);
  expect(checks.map(({ path }) => path)).toEqual(['git/gitea', 'kv/git/gitea']);
});

test.each([
  [[{ path: 'git/gitea' }], []],
  [[{ path: 'kv/gitea' }], ['kv/kv/gitea']],
  [[{ path: 'kv/data/gitea' }], ['kv/kv/data/gitea', 'kv/gitea']],
  [[{ path: 'team/gitea' }], ['team/gitea']],
  [[{ path: 'team/gitea', mount: 'kv' }], []],
  [[{ path: 'team/gitea' }, { path: 'gitea', mount: 'team' }], []],
])('the checks %j may also have been meant for %j', (changes, expected) => {
  const configuration = load(...changes.map((change) => ({ ...gitea, ...change })));
  const found = ['kv', 'team'].flatMap((mount) => ambiguousPathsIn(configuration, { ...main, mount }));
  expect(found.map(({ mount, path }) => `${mount}/${path}`)).toEqual(expected);
});
