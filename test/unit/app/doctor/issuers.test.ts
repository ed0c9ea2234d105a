import { expect, onTestFinished, test } from 'vitest';
import { issuerChecks } from '../../../../src/app/doctor/issuers.ts';
import { completeConfiguration } from '../../../../src/features/init/configuration.ts';
import { contractIssuers } from '../../../scenarios/contract/kubernetes/job-copies.ts';
import { call } from '../../adapters/clients/vault/names.ts';
import { openWorld } from '../../adapters/clients/vault/world.ts';

const cluster = {
  objects: { waitForCaches: async () => undefined },
  cluster: { health: () => ({ ready: false }) },
};

test.each([
  ['the mount', 'config', ['metadata_cas_required may apply to kv/storage/backups']],
  ['its path', 'metadata/storage/backups', ['metadata_cas_required may apply to kv/storage/backups']],
  ['only a path that the worker reads', 'metadata/home/wiki', []],
])('the note on an issuer’s policy, if %s requires metadata_cas', async (_, setting, evidence) => {
  const { standIn, adapter, close } = await openWorld();
  onTestFinished(close);
  for (const path of ['storage/backups', 'home/wiki']) standIn.write(path, { id: 'a', secret: 'b' }, 'admin');
  await fetch(`${standIn.url}/v1/kv/${setting}`, {
    method: 'POST',
    headers: { 'x-vault-token': standIn.rootToken },
    body: JSON.stringify({ metadata_cas_required: true }),
  });
  const configuration = completeConfiguration({ worker: { issuers: contractIssuers } });
  const [check] = issuerChecks(configuration, { vaultOf: () => adapter, clusterOf: () => cluster });
  const notes = (await check.inspect(call())).filter(({ state }) => state === 'note');
  expect(notes.map((each) => each.evidence)).toEqual(evidence);
});
