import { afterAll, beforeAll, describe } from 'vitest';
import { startVault, type VaultStandIn } from '../../../../playground/vault/stand-in.ts';
import { runAdapterContract } from './run-adapter.ts';
import { type ContractServer, runVaultContract } from './run-contract.ts';

const accounts = new Map([
  ['jwt-of-the-bot', { namespace: 'chatelaine', name: 'chatelaine' }],
  ['jwt-of-another', { namespace: 'chatelaine', name: 'default' }],
]);

describe.each([
  ['2.4.0', { prefersPathLimit: false, reviewsRenewals: false }],
  ['2.7.3', { prefersPathLimit: true, reviewsRenewals: true }],
])('OpenBao %s', (version, rules) => {
  let standIn: VaultStandIn | undefined;

  beforeAll(async () => {
    standIn = await startVault({
      replicas: 1,
      release: { product: 'openbao', version },
      reviewToken: (jwt) => Promise.resolve(accounts.get(jwt)),
    });
  });
  afterAll(() => standIn?.close());

  function server(): ContractServer {
    if (standIn === undefined) throw new Error('the stand-in is there only inside tests');
    const { url, rootToken } = standIn;
    return { address: url, rootToken, jwts: { bot: 'jwt-of-the-bot', other: 'jwt-of-another' }, issueJwt };
  }

  runAdapterContract('the stand-in', server);
  runVaultContract('the stand-in', server, rules);
});

async function issueJwt() {
  const jwt = 'jwt-of-a-pod';
  accounts.set(jwt, accounts.get('jwt-of-the-bot'));
  return { jwt, revoke: async () => accounts.delete(jwt) };
}
