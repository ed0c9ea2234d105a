import { expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import { call, jellyfin } from './names.ts';
import { openWorld } from './world.ts';

test.each([
  [['vault-0', 'vault-1', 'vault-2'], /^Vault is sealed$/],
  [['vault-0', 'vault-1'], /^Vault is sealed$/],
  [['vault-2'], /refused the connection/],
])('explains a Service without endpoints if %j are sealed', async (sealed, problem) => {
  const service = await startHttpStandIn('service', () => ({ status: 200, body: {} }));
  const world = await openWorld({ vault: { address: service.url } });
  onTestFinished(() => world.close());
  await service.close();
  for (const name of sealed) world.standIn.seal(name);
  await expect(world.adapter.vault.metadata(jellyfin, call())).rejects.toMatchObject({
    code: 'vault-unreachable',
    problem: expect.stringMatching(problem),
  });
});
