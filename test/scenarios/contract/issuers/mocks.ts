/** Starts a mock Vault and a mock issuer for each test. */

import { isDeepStrictEqual } from 'node:util';
import { beforeEach } from 'vitest';
import { startGarageStandIn } from '../../../../playground/issuers/garage.ts';
import { startVault } from '../../../../playground/vault/stand-in.ts';
import { startAwsMock } from './aws-mock.ts';
import { startCloudflareMock } from './cloudflare-mock.ts';
import type { TestVault } from './entry.ts';
import type { KeyRig } from './key-contract.ts';

function useMock<Server extends { close(): Promise<void> }>(
  start: () => Promise<Server>,
  describe: (server: Server) => Omit<KeyRig, 'vault'>,
) {
  let rig: KeyRig & { readonly server: Server };
  beforeEach(async () => {
    const [vault, server] = await Promise.all([startVault({ replicas: 1 }), start()]);
    rig = {
      ...describe(server),
      server,
      vault: { address: vault.url, rootToken: vault.rootToken, workerToken: vault.rootToken },
    };
    return () => Promise.all([vault.close(), server.close()]);
  });
  return () => rig;
}

export function useGarageMock() {
  return useMock(startGarageStandIn, ({ url, adminToken, createKey, accepts, keys }) => ({
    issuer: { type: 'garage', url, admin: { token: adminToken } },
    createKey,
    accepts: ({ id, secret }) => accepts(id, secret),
    count: (identity) => keys().filter(({ name }) => name.startsWith(identity)).length,
  }));
}

export function useAwsMock() {
  return useMock(startAwsMock, ({ url, admin, createKey, keysOf }) => ({
    issuer: { type: 'aws-iam', url, admin: { 'access-key-id': admin.id, 'secret-access-key': admin.secret } },
    createKey,
    accepts: ({ id, secret }, user) =>
      keysOf(user).some((key) => key.id === id && key.secret === secret && key.status === 'Active'),
    count: (user) => keysOf(user).length,
  }));
}

export function useCloudflareMock(accountId?: string) {
  const accessOf = (zone: string) => ({
    policies: [
      {
        effect: 'allow' as const,
        permission_groups: [{ id: 'dns' }],
        resources: { [`com.cloudflare.api.account.zone.${zone}`]: '*' },
      },
    ],
    condition: { request_ip: { in: ['192.0.2.0/24'] } },
  });
  return useMock(
    () => startCloudflareMock(accountId),
    ({ url, admin, add, tokens }) => ({
      issuer: { type: 'cloudflare', url, options: { accountId }, admin: { token: admin.secret } },
      createKey(name) {
        const { id, secret } = add({ name, ...accessOf(name) });
        return { id, secret };
      },
      accepts(key, identity) {
        const { status, policies, condition } =
          tokens.find(({ secret }) => secret === key.secret)?.definition ?? {};
        return status === 'active' && isDeepStrictEqual({ policies, condition }, accessOf(identity));
      },
      count: (identity) => tokens.filter(({ definition }) => definition.name.startsWith(identity)).length,
    }),
  );
}

export function useVaultMock(): () => TestVault {
  let vault: TestVault;
  beforeEach(async () => {
    const { url: address, rootToken, close } = await startVault({ replicas: 1 });
    vault = { address, rootToken, workerToken: rootToken };
    return close;
  });
  return () => vault;
}
