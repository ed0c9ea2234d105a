import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { addVaultPods } from '../run-init.ts';
import { answers, open } from '../worker/shop.ts';

test('init names the policies that keep its pods from Vault, until they have the rule that it prints', async () => {
  const { world, laptop, env } = await open();
  addVaultPods(world);
  const put = (name, spec) =>
    world.kubernetes.put({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { namespace: 'security', name },
      spec: { podSelector: { matchLabels: { component: 'server' } }, ...spec },
    });
  const trusted = { from: [{ namespaceSelector: { matchLabels: { vault: 'client' } } }] };
  put('clients', { ingress: [trusted] });
  put('injector', { podSelector: { matchLabels: { component: 'webhook' } } });
  const { code, text } = await laptop.answer({ ...answers, worker: true }, { env });
  expect(code, text).toBe(0);
  expect(text).toContain(
    'NetworkPolicy security/clients will keep the pods in chatelaine and chatelaine-worker from',
  );

  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'chatelaine', labels: { vault: 'client' } },
  });
  expect((await laptop.answer({}, { env })).text).toContain('will keep the pods in chatelaine-worker from');

  put('clients', { ingress: parse(/spec\.ingress:\n((?: {5}.*\n)+)/.exec(text)[1]) });
  expect((await laptop.answer({}, { env })).text).not.toContain('NetworkPolicy');
});
