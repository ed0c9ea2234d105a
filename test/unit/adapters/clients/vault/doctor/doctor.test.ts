import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connectVault } from '../../../../../../src/adapters/clients/vault/connect.ts';
import { systemClock } from '../../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../../src/core/log.ts';
import { RoleName, VaultMount, type VaultPath } from '../../../../../../src/core/names/names.ts';
import type { Finding } from '../../../../../../src/core/ports/doctor.ts';
import type { StaticRole } from '../../../../../../src/core/ports/vault.ts';
import { mount } from '../names.ts';
import { openWorld, type World } from '../world.ts';

const paths = ['media/jellyfin', 'home/paperless'] as readonly string[] as readonly VaultPath[];
const staticRoles: readonly StaticRole[] = [
  { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') },
];
const call = { signal: new AbortController().signal, requestId: 'r-doctor' };

let world: World;
beforeEach(async () => {
  world = await openWorld();
});
afterEach(() => world.close());

async function inspect(read: readonly VaultPath[] = paths, { adapter } = world): Promise<readonly Finding[]> {
  return adapter.inspector(async () => ({ paths: read, staticRoles })).inspect(call);
}

function problemsIn(found: readonly Finding[]): readonly string[] {
  const wrong = found.filter(({ state }) => state === 'error' || state === 'warning');
  for (const { fix } of wrong) expect(fix).toBeDefined();
  return wrong.map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`);
}

async function setPolicy(policy: string): Promise<void> {
  const headers = { 'x-vault-token': world.standIn.rootToken, 'content-type': 'application/json' };
  const url = `${world.standIn.url}/v1/sys/policies/acl/chatelaine`;
  const answer = await fetch(url, { method: 'PUT', headers, body: JSON.stringify({ policy }) });
  expect(answer.status).toBe(204);
}

const requiredPolicy = `
path "kv/data/*" { capabilities = ["create", "patch"] }
path "kv/metadata/*" { capabilities = ["read", "list", "patch"] }
path "kv/subkeys/*" { capabilities = ["read"] }
path "database/static-roles/+" { capabilities = ["read"] }
path "database/rotate-role/+" { capabilities = ["update"] }
path "sys/capabilities-self" { capabilities = ["update"] }
path "sys/storage/raft/autopilot/state" { capabilities = ["read"] }
path "auth/token/revoke-self" { capabilities = ["update"] }
`;

test('finds nothing wrong with the shipped policy, and leaves nothing behind', async () => {
  expect(problemsIn(await inspect())).toEqual([]);
  expect(world.count('POST', '/auth/kubernetes/login')).toBe(1);
  expect(world.count('POST', '/auth/token/revoke-self')).toBe(1);
  expect(world.adapter.vault.session().state).toBe('logged-out');
  const asked = world.received
    .filter(({ method }) => method !== 'GET')
    .map(({ method, url }) => `${method} ${url}`);
  expect(asked).toEqual([
    'POST /v1/auth/kubernetes/login',
    'POST /v1/sys/capabilities-self',
    'POST /v1/auth/token/revoke-self',
  ]);
});

test('sends the name of the requester', async () => {
  await world.adapter
    .inspector(async () => ({ paths: [], staticRoles: [] }))
    .inspect({ ...call, actor: { id: 'U0ADMIN', name: 'robin', surface: 'slack' } });
  const asked = world.received.find(({ url }) => url.endsWith('capabilities-self'));
  expect(asked?.headers).toMatchObject({
    'x-chatelaine-actor': 'U0ADMIN',
    'x-chatelaine-request': 'r-doctor',
  });
});

test.each<[what: string, policy: string, wanted: string]>([
  [
    'a right to read',
    requiredPolicy.replace('"create", "patch"', '"create", "patch", "read"'),
    'error: the bot can read secret values (kv/data/media/jellyfin: create patch read, kv/data/home/paperless: create patch read, kv/data/chatelaine-doctor/example: create patch read)',
  ],
  [
    'a right to read one',
    `${requiredPolicy} path "kv/data/home/paperless" { capabilities = ["create", "patch", "read"] }`,
    'error: the bot can read secret values (kv/data/home/paperless: create patch read)',
  ],
  [
    'a right to read what is yet to come',
    `${requiredPolicy} path "kv/data/chatelaine-doctor/*" { capabilities = ["read"] }`,
    'error: the bot can read secret values (kv/data/chatelaine-doctor/example: read)',
  ],
  [
    'a right to replace',
    requiredPolicy.replace('"create", "patch"', '"create", "patch", "update"'),
    'error: the bot can replace or delete entire secrets',
  ],
  [
    'a right to delete',
    requiredPolicy.replace('"create", "patch"', '"create", "patch", "delete"'),
    'error: the bot can replace or delete entire secrets',
  ],
  [
    'metadata to replace',
    requiredPolicy.replace('"list", "patch"', '"list", "patch", "update"'),
    'error: the bot can change metadata other than custom_metadata',
  ],
  [
    'versions to destroy',
    `${requiredPolicy} path "kv/destroy/*" { capabilities = ["update"] }`,
    'error: the bot can undelete or destroy versions (kv/destroy/media/jellyfin: update',
  ],
  [
    'a way to have deleted versions back',
    `${requiredPolicy} path "kv/delete/*" { capabilities = ["update", "sudo"] }`,
    'error: the policy grants more permissions on the KV delete endpoint than the bot needs (kv/delete/media/jellyfin: ',
  ],
  [
    'the mount to configure',
    `${requiredPolicy} path "kv/config" { capabilities = ["update"] }`,
    '(kv/config: update)',
  ],
  [
    'Vault to change',
    `${requiredPolicy} path "sys/*" { capabilities = ["update"] }`,
    'error: the bot can reconfigure Vault',
  ],
  [
    'tokens to make',
    `${requiredPolicy} path "auth/token/create" { capabilities = ["update"] }`,
    'error: the bot can reconfigure Vault, which lets it grant itself any permission (auth/token/create: update)',
  ],
  [
    'more than it needs',
    `${requiredPolicy} path "cubbyhole/*" { capabilities = ["read"] }`,
    'warning: the bot has permissions that it doesn’t need (cubbyhole/chatelaine: read)',
  ],
  [
    'no patch',
    requiredPolicy.replace('"create", "patch"', '"create"'),
    'error: the policy lacks patch on kv/data (kv/data/media/jellyfin, kv/data/home/paperless)',
  ],
  [
    'no create',
    requiredPolicy.replace('"create", "patch"', '"patch"'),
    'error: the policy lacks create on kv/data',
  ],
  [
    'no notes',
    requiredPolicy.replace('"list", "patch"', '"list"'),
    'error: the policy lacks patch on kv/metadata',
  ],
  [
    'no names',
    requiredPolicy.replace('kv/subkeys', 'kv/others'),
    'error: the policy lacks read on kv/subkeys',
  ],
  [
    'other paths',
    requiredPolicy.replaceAll('kv/', 'secret/'),
    'error: the policy doesn’t cover any path that ExternalSecrets read (kv/data/media/jellyfin, kv/data/home/paperless)',
  ],
  [
    'some paths left out',
    requiredPolicy.replaceAll('/*', '/media/*'),
    'warning: 1 of 2 paths that ExternalSecrets read are outside the policy, so they can’t be rotated (kv/home/paperless)',
  ],
  [
    'no rights on database passwords',
    requiredPolicy.replace('database/static-roles', 'other/static-roles').replace('rotate-role', 'rotate'),
    'warning: the policy doesn’t cover database static roles, so the bot can’t rotate or check their passwords (read on database/static-roles/linkding, update on database/rotate-role/linkding)',
  ],
  [
    'a right to read database passwords',
    `${requiredPolicy} path "database/static-creds/+" { capabilities = ["read"] }`,
    'error: the bot can read secret values (database/static-creds/linkding: read)',
  ],
  [
    'an older policy',
    requiredPolicy.replace('sys/capabilities-self', 'sys/other'),
    'warning: the policy doesn’t match this version',
  ],
])('finds %s', async (_what, policy, wanted) => {
  await setPolicy(policy);
  const wrong = problemsIn(await inspect());
  expect(wrong.join('\n')).toContain(wanted);
});

test('checks an example path if no paths are known', async () => {
  expect(problemsIn(await inspect([]))).toEqual([]);
  await setPolicy(requiredPolicy.replaceAll('/*', '/media/*'));
  expect(problemsIn(await inspect([]))).toEqual([
    'warning: the policy doesn’t cover new paths (kv/data/chatelaine-doctor/example)',
  ]);
});

describe('the login', () => {
  test('reports only the token’s subject and audience if it is refused', async () => {
    const claims = { aud: ['https://kubernetes.default.svc'], sub: 'system:serviceaccount:x:y', exp: 1 };
    const payload = Buffer.from(JSON.stringify(claims)).toString('base64url');
    await writeFile(world.tokenFile, `head.${payload}.signature-CANARY`);
    const found = await inspect();
    expect(problemsIn(found)).toEqual([
      expect.stringMatching(
        /^error: the bot can't log in: .*\(the token has the subject system:serviceaccount:x:y and the audience https:\/\/kubernetes\.default\.svc, and it has expired\)$/,
      ),
    ]);
    expect(JSON.stringify(found)).not.toContain('CANARY');
    expect(found).toContainEqual(
      expect.objectContaining({ state: 'unknown', what: 'the bot’s Vault permissions' }),
    );
  });

  test('with an invalid token', async () => {
    await writeFile(world.tokenFile, 'not-a-token-at-all');
    expect(problemsIn(await inspect())).toEqual([expect.stringContaining("error: the bot can't log in")]);
  });

  async function withToken(policies: readonly string[], ttl: number): Promise<readonly string[]> {
    const file = join(world.folder, 'vault-token');
    const token = policies[0] === 'root' ? world.standIn.rootToken : world.standIn.tokenFor(policies, ttl);
    await writeFile(file, token);
    const auth = { kind: 'token-file', file } as const;
    const adapter = connectVault({
      address: world.standIn.url,
      mount,
      auth,
      log: silentLog,
      clock: systemClock,
    });
    const found = await adapter.inspector(async () => ({ paths, staticRoles: [] })).inspect(call);
    await adapter.close();
    expect(world.count('POST', '/auth/token/revoke-self')).toBe(0);
    return problemsIn(found);
  }

  test('with a root token, and with one that never expires', async () => {
    const wrong = await withToken(['root'], 0);
    expect(wrong).toContainEqual(expect.stringContaining('error: the bot uses a root token'));
    expect(wrong).toContainEqual(expect.stringContaining('error: the bot can read secret values'));
    expect(wrong).toContainEqual(
      expect.stringContaining('warning: the bot doesn’t use short-lived tokens (the token never expires)'),
    );
  });

  test('with additional policies', async () => {
    expect(await withToken(['chatelaine', 'external-secrets', 'default'], 60)).toEqual([
      expect.stringContaining('warning: the token has the “default” policy'),
      expect.stringContaining(
        'warning: the token has several policies, so it gets the permissions of all of them',
      ),
      expect.stringContaining('warning: the bot doesn’t use short-lived tokens (the token is stored in'),
      expect.stringContaining('error: the bot can read secret values'),
    ]);
  });
});

describe('the Vault nodes', () => {
  test('are a warning if one is sealed, and an error if all are', async () => {
    const [first, ...others] = world.standIn.replicas.map(({ name }) => name);
    world.standIn.seal(first ?? '');
    expect(problemsIn(await inspect())).toEqual([expect.stringContaining('warning: vault-0 is sealed')]);
    for (const name of others) world.standIn.seal(name);
    const wrong = problemsIn(await inspect());
    expect(wrong[0]).toContain(
      'error: no Vault node is active, so secrets can’t be read or written (vault-0 is sealed, vault-1 is sealed, vault-2 is sealed)',
    );
    expect(wrong).toContainEqual(expect.stringContaining('error: vault-2 is sealed'));
  });

  test('are reported if they are unreachable, without waiting for them', async () => {
    world.standIn.faults.down = true;
    const wrong = problemsIn(await inspect());
    expect(wrong[0]).toContain('error: no Vault node is active');
    expect(wrong).toContainEqual(expect.stringContaining("error: vault-1 can't be reached"));
  });

  test('are reported if their clocks differ', async () => {
    const ahead = { ...systemClock, now: () => Date.now() - 3_600_000 };
    const auth = {
      kind: 'kubernetes',
      mount: 'kubernetes',
      role: 'chatelaine',
      tokenFile: world.tokenFile,
    } as const;
    const adapter = connectVault({ address: world.standIn.url, mount, auth, log: silentLog, clock: ahead });
    expect(
      problemsIn(await adapter.inspector(async () => ({ paths, staticRoles: [] })).inspect(call)),
    ).toEqual([
      expect.stringMatching(/^error: the clock on 127\.0\.0\.1 is (?:59 min|1 h) .*ahead of the bot’s clock/),
    ]);
    await adapter.close();
  });
});

describe('the secrets', () => {
  test('are reported if they are missing or deleted', async () => {
    const headers = { 'x-vault-token': world.standIn.rootToken };
    await fetch(`${world.standIn.url}/v1/kv/data/home/paperless`, { method: 'DELETE', headers });
    const noted = await fetch(`${world.standIn.url}/v1/kv/metadata/media/noted`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ custom_metadata: { owner: 'robin' } }),
    });
    expect(noted.status).toBe(204);
    const wrong = problemsIn(await inspect([...paths, 'media/never', 'media/noted'] as VaultPath[]));
    expect(wrong).toEqual([
      'warning: Vault has no value for 2 paths that ExternalSecrets refer to (kv/media/never, kv/media/noted)',
      'warning: some ExternalSecrets read paths whose latest version has been deleted (kv/home/paperless)',
    ]);
  });

  test.each([
    [90, []],
    [
      2,
      ['warning: Vault will soon delete the newest version of a secret that is in use (kv/home/paperless)'],
    ],
  ])('are not reported as deleted if they expire in %i days', async (days, problems) => {
    await fetch(`${world.standIn.url}/v1/kv/metadata/home/paperless`, {
      method: 'POST',
      headers: { 'x-vault-token': world.standIn.rootToken },
      body: JSON.stringify({ delete_version_after: `${days * 24}h` }),
    });
    world.standIn.write('home/paperless', { token: 'new' }, 'someone');
    expect(problemsIn(await inspect(paths))).toEqual(problems);
  });

  test('are fine if each of them requires check-and-set', async () => {
    const headers = {
      'x-vault-token': world.standIn.rootToken,
      'content-type': 'application/merge-patch+json',
    };
    const url = `${world.standIn.url}/v1/kv/metadata/media/jellyfin`;
    const answer = await fetch(url, {
      method: 'PATCH',
      headers,
      body: JSON.stringify({ cas_required: true }),
    });
    expect(answer.status).toBe(204);
    const found = await inspect(['media/jellyfin' as VaultPath]);
    expect(found).toContainEqual(
      expect.objectContaining({ state: 'ok', what: 'check-and-set is required for each secret' }),
    );
  });
});

test('says which paths it couldn’t read, and how many it left out', async () => {
  await setPolicy(requiredPolicy.replace('"read", "list"', '"list"'));
  const found = await inspect(Array.from({ length: 201 }, (_, index) => `app/${index}` as VaultPath));
  expect(found.filter(({ isNotRun }) => isNotRun)).toMatchObject([
    { what: 'whether every path has a value', isDenied: true },
  ]);
  expect(found.flatMap(({ what }) => /^\d+ of 201/.exec(what) ?? [])).toEqual(['1 of 201', '151 of 201']);
});

test.each([
  [2, ['kv/media/jellyfin: 2 of 7']],
  [7, []],
])('the notes for a path with seven versions and a limit of %d', async (limit, evidence) => {
  await fetch(`${world.standIn.url}/v1/kv/metadata/media/jellyfin`, {
    method: 'POST',
    headers: { 'x-vault-token': world.standIn.rootToken },
    body: JSON.stringify({ max_versions: limit }),
  });
  expect((await inspect()).filter(({ state }) => state === 'note').map((each) => each.evidence)).toEqual(
    evidence,
  );
});

test('warns about Raft members that the configuration doesn’t list', async () => {
  const adapter = connectVault({
    address: world.standIn.url,
    mount,
    auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile: world.tokenFile },
    replicas: [{ name: 'vault-0', address: world.standIn.replicas[0].url }],
    log: silentLog,
  });
  const found = await inspect(paths, { adapter });
  await adapter.close();
  expect(problemsIn(found)).toContainEqual(
    expect.stringContaining('warning: vault-1 and vault-2 aren’t in the bot’s list of Vault nodes'),
  );
});
