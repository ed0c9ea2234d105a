/** Tests the client against the behaviour of current OpenBao and HashiCorp Vault releases and their charts. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { connectVault } from '../../../../../src/adapters/clients/vault/connect.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { KeyName, VaultPath } from '../../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { startService } from '../../../../real/servers/service.ts';
import { mount } from './names.ts';
import { faultOf, openWorld, type World, type WorldOptions } from './world.ts';

const call = { signal: new AbortController().signal, requestId: 'r-1' };
const path = VaultPath.parse('media/jellyfin');
const values = new Map([[KeyName.parse('api-key'), new SecretValue('new')]]);
const hashicorp = { product: 'hashicorp', version: '2.0.1' } as const;

async function open(options?: WorldOptions): Promise<World> {
  const world = await openWorld(options);
  onTestFinished(() => world.close());
  return world;
}

function asRoot({ standIn }: World, method: string, to: string, body: object): Promise<Response> {
  const headers = { 'x-vault-token': standIn.rootToken };
  return fetch(`${standIn.url}/v1/${to}`, { method, headers, body: JSON.stringify(body) });
}

describe('identifying the server', () => {
  it.for([hashicorp, { product: 'openbao', version: '2.0.1' }] as const)(
    'recognises $product $version while it is sealed, and asks only once',
    async (release) => {
      const world = await open({ standIn: { release, replicas: 1 } });
      world.standIn.seal('vault-0');
      await world.adapter.vault.replicas(call);
      expect(await world.adapter.vault.replicas(call)).toMatchObject([{ product: release.product }]);
      expect(world.count('GET', 'sys/health')).toBe(1);
    },
  );

  it('knows the product after any request', async () => {
    const { adapter } = await open({ standIn: { release: hashicorp } });
    expect(adapter.product()).toBeUndefined();
    await adapter.vault.metadata(path, call);
    expect(adapter.product()).toBe('hashicorp');
  });
});

it('recognises the standbys of OpenBao 2.6, which omit is_self', async () => {
  const { adapter } = await open({ standIn: { release: { product: 'openbao', version: '2.6.2' } } });
  const states = (await adapter.vault.replicas(call)).map(({ state }) => state);
  expect(states).toEqual(['active', 'standby', 'standby']);
});

it('names the author of a conflicting write on HashiCorp Vault', async () => {
  const { adapter, standIn } = await open({ standIn: { release: hashicorp } });
  const version = standIn.write(path, { a: 'b' }, 'oidc-kim');
  const error = await faultOf(adapter.vault.patch(path, values, version - 1, call), 'vault-conflict');
  expect(error.problem).toContain(`“oidc-kim” wrote v${version}`);
});

describe('with metadata_cas_required', () => {
  it.for(['kv/config', `kv/metadata/${path}`])(
    'on %s, concurrent metadata changes all succeed',
    async (where) => {
      const world = await open();
      await asRoot(world, 'POST', where, { metadata_cas_required: true });
      await Promise.all(
        ['a', 'b', 'c'].map((key) => world.adapter.vault.annotate(path, { [key]: '1' }, call)),
      );
      expect(world.standIn.custom(path)).toMatchObject({ a: '1', b: '1', c: '1' });
    },
  );

  it('says how to fix the policy of an earlier release', async () => {
    const world = await open();
    await asRoot(world, 'POST', 'kv/config', { metadata_cas_required: true });
    const policy = `path "kv/metadata/*" {
  capabilities = ["read", "patch"]
  allowed_parameters = { "custom_metadata" = [] }
}`;
    await asRoot(world, 'PUT', 'sys/policies/acl/chatelaine', { policy });
    const error = await faultOf(world.adapter.vault.annotate(path, { a: '1' }, call), 'vault-denied');
    expect(error.problem).toContain('requires `metadata_cas`');
  });
});

describe('behind a Service that also routes to sealed nodes', () => {
  async function connect(route: readonly number[]) {
    const world = await open();
    const { standIn, tokenFile } = world;
    let connections = 0;
    const service = await startService(
      async () => standIn.replicas[route[connections++ % route.length] ?? 0]?.url,
    );
    const adapter = connectVault({
      address: service.address,
      mount,
      auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile },
      replicas: standIn.replicas.map(({ name, url }) => ({ name, address: url })),
      log: silentLog,
    });
    onTestFinished(async () => {
      await adapter.close();
      await service.close();
    });
    return { standIn, adapter };
  }

  it('logs in and writes exactly once, although several connections reach the sealed node', async () => {
    const { standIn, adapter } = await connect([2, 2, 2, 2, 0]);
    standIn.seal('vault-2');
    const before = standIn.read(path)?.version ?? 0;
    await adapter.vault.patch(path, values, before, call);
    standIn.dropConnections();
    await adapter.vault.metadata(path, call);
    expect(standIn.read(path)?.version).toBe(before + 1);
  });

  it('resends a write whose node was sealed after the login', async () => {
    const { standIn, adapter } = await connect([2, 2, 2, 2, 0]);
    const { currentVersion } = await adapter.vault.metadata(path, call);
    standIn.seal('vault-2');
    const { version } = await adapter.vault.patch(path, values, currentVersion, call);
    expect(version).toBe(currentVersion + 1);
  });

  it.for([
    [[0, 1, 2], ['4 of 12 new connections reached a sealed node']],
    [[0, 1], []],
  ] as const)('the doctor reports the route %j correctly', async ([route, evidence]) => {
    const { standIn, adapter } = await connect(route);
    standIn.seal('vault-2');
    const found = await adapter.inspector(async () => ({ paths: [], staticRoles: [] })).inspect(call);
    expect(found.filter(({ what }) => what.includes('to sealed nodes')).map((each) => each.evidence)).toEqual(
      evidence,
    );
  });
});
