import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';

async function previewLeak(paths: number, keyOf = (): string => 'token'): Promise<string> {
  const harness = openHarness();
  for (let index = 0; index < paths; index += 1) {
    const [path, key] = [`shop/app-${index}`, keyOf()];
    harness.vault.put(path, { [key]: 'old' });
    harness.cluster.add(externalSecret(path, [`${path}#${key}`]));
  }
  return shownText(await harness.ask('secret leaked shop --location vault-only'));
}

test('a batch can have 1,000 paths', async () => {
  expect(await previewLeak(1_000)).toMatch(/Rotate 1,?000 values in “shop”/);
});

test('a batch of more paths is refused', async () => {
  expect(await previewLeak(1_001)).toContain('you can only rotate 1000 at a time');
});

test('a batch is refused if its journal might outgrow a Lease', async () => {
  const incompressible = (): string => `k${randomBytes(120).toString('hex')}`;
  expect(await previewLeak(900, incompressible)).toContain('too many secrets to rotate in one request');
});
