import { expect, test } from 'vitest';
import { applyManifest } from '../../../../playground/kubernetes/flux/apply.ts';

const deployment = (...names: string[]) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'app', namespace: 'media' },
  spec: { template: { spec: { containers: [{ name: 'app', env: names.map((name) => ({ name })) }] } } },
});

test('the mock Flux only removes the variables that its own manifest had', () => {
  let live = deployment('KEPT', 'REMOVED', 'STAKATER_APP_SECRET');
  const api = { store: { get: () => live }, patch: (_type, _name, change) => (live = change(live)) };
  applyManifest(api, deployment('KEPT', 'ADDED'), deployment('KEPT', 'REMOVED'));
  expect(live.spec).toEqual(deployment('KEPT', 'ADDED', 'STAKATER_APP_SECRET').spec);
});
