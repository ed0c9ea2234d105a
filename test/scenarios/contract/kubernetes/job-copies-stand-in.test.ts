import { afterAll, beforeAll } from 'vitest';
import { startWorld, type World } from '../../../../playground/world.ts';
import { contractIssuers, runJobCopies } from './job-copies.ts';
import type { ContractServer } from './run-contract.ts';

let world: World | undefined;

beforeAll(async () => {
  world = await startWorld({
    configuration: { worker: { issuers: contractIssuers } },
    timing: { rolloutMs: 10 },
  });
});
afterAll(() => world?.close());

function server(): ContractServer {
  if (world === undefined) throw new Error('the stand-in is there only inside tests');
  const { url, botToken, adminToken } = world.kubernetes;
  return { url, tokens: { bot: botToken, admin: adminToken } };
}

runJobCopies('the stand-in for Kubernetes', server);
