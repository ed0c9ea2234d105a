import { expect, test } from 'vitest';
import { createDeployer } from '../../../../src/adapters/cluster/deployers.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { gitSource, kustomization, sightOf } from '../../../support/flux-objects.ts';
import { argoApplication } from '../argo-cd/manifests.ts';
import { call, codeOf } from '../cluster.ts';

/** `applications` is the list of Applications, or the code of the error for listing them. */
function deployerWith(hasFlux, applications) {
  const flux = new FakeFlux();
  if (hasFlux) flux.sight = sightOf([kustomization('flux-system/apps')], [gitSource('flux-system/home-ops')]);
  const send = async ({ path }) => {
    if (Array.isArray(applications))
      return { metadata: {}, items: path.endsWith('sets') ? [] : applications };
    throw new ChatelaineError({ code: applications, activity: '', problem: '', state: '', next: '' });
  };
  const api = { discover: async () => ({ resources: [{ name: 'applications' }] }) };
  return createDeployer({ send, api, flux, hasFlux: () => hasFlux });
}

test.each([
  ['Flux', true, 'kubernetes-missing'],
  ['Flux', true, []],
  ['Flux', true, 'kubernetes-denied'],
  ['Argo CD', false, [argoApplication('web')]],
  ['Flux or Argo CD', true, [argoApplication('web')]],
  ['your deployment tool', false, 'kubernetes-missing'],
])('case %# detects %s', async (name, hasFlux, applications) => {
  const deployer = deployerWith(hasFlux, applications);
  await deployer.deployments(call());
  expect([deployer.name, deployer.cannotVerifyReview]).toEqual([name, !hasFlux]);
});

test('an Argo CD that can’t be read is not mistaken for a cluster without a deployer', async () => {
  expect(await codeOf(deployerWith(false, 'kubernetes-denied').deployments(call()))).toBe(
    'kubernetes-denied',
  );
});
