import { describe, expect, test } from 'vitest';
import { fluxDeployments } from '../../../../src/adapters/flux/deployments.ts';
import type { DeployCoverage } from '../../../../src/core/ports/deployer.ts';
import { objectName } from '../../../support/fake-cluster.ts';
import { gitSource, kustomization, sightOf } from '../../../support/flux-objects.ts';

const url = 'https://github.com/robin/home-ops';
const source = gitSource('flux-system/home-ops', { url });
const sight = sightOf(
  [
    kustomization('flux-system/cluster-apps', { path: 'kubernetes/apps' }),
    kustomization('media/jellyfin', { path: 'kubernetes/apps/media/jellyfin/app' }),
    kustomization('flux-system/talos', { path: '', source: { ...source, kind: 'Bucket' } }),
  ],
  [source],
);

function told(coverage: DeployCoverage): string {
  const { state } = coverage;
  return state === 'covered' ? `${coverage.unit.id.namespace}/${coverage.unit.id.name}` : coverage.why;
}

function at(path: string, more: object = {}) {
  return { url, branch: 'main', path, ...more };
}

describe('the Kustomization of a file in Git is', () => {
  test.each([
    ['the longest path above it', 'kubernetes/apps/media/jellyfin/app/externalsecret.yaml', 'media/jellyfin'],
    ['the folder itself', 'kubernetes/apps/media/jellyfin/app', 'media/jellyfin'],
    ['one further up', 'kubernetes/apps/media/jellyfin/ks.yaml', 'flux-system/cluster-apps'],
    [
      'no folder that only begins the same',
      'kubernetes/apps-old/x',
      'no Flux Kustomization deploys kubernetes/apps-old/x from flux-system/home-ops',
    ],
  ])('%s', (_what, path, expected) => {
    expect(told(fluxDeployments(sight).coverageOf(at(path)))).toContain(expected);
  });

  test('unknown if Flux follows another branch or repository', () => {
    expect(told(fluxDeployments(sight).coverageOf(at('kubernetes/apps/x', { branch: 'next' })))).toBe(
      'no GitRepository tracks the branch next of this repository (flux-system/home-ops tracks main)',
    );
    expect(told(fluxDeployments(sight).coverageOf(at('x', { url: 'https://github.com/robin/other' })))).toBe(
      'no GitRepository points at this repository; the bot can’t track which commit Flux applies from Bucket',
    );
    expect(told(fluxDeployments({ state: 'not-installed' }).coverageOf(at('x')))).toBe(
      'Flux is not installed in this cluster',
    );
  });

  test('ambiguous if two apply the same directory', () => {
    const twice = sightOf(
      [kustomization('a/one', { path: 'apps' }), kustomization('b/two', { path: 'apps' })],
      [source],
    );
    expect(told(fluxDeployments(twice).coverageOf(at('apps/x')))).toBe('a/one and b/two both apply apps');
  });

  test('unknown if the source fetches only other directories', () => {
    const sparse = sightOf(
      [kustomization('flux-system/all', { path: '' })],
      [gitSource('flux-system/home-ops', { url, folders: ['talos'] })],
    );
    expect(told(fluxDeployments(sparse).coverageOf(at('kubernetes/x')))).toContain('excludes this directory');
    expect(told(fluxDeployments(sparse).coverageOf(at('talos/x')))).toBe('flux-system/all');
  });
});

test('an object belongs to the Kustomization that has it in its inventory', () => {
  const object = {
    namespace: 'media',
    name: 'jellyfin',
    group: 'external-secrets.io',
    kind: 'ExternalSecret',
  };
  const applied = kustomization('media/jellyfin', { inventory: [object] });
  const both = sightOf([kustomization('media/other'), applied], []);
  expect(fluxDeployments(both).applierOf(object)).toMatchObject({
    kind: 'Kustomization',
    ...objectName('media/jellyfin'),
  });
  expect(fluxDeployments(both).applierOf({ ...object, name: 'sonarr' })).toBeUndefined();
});

test('Flux requires the Secrets that it uses for authentication, decryption and substitution', () => {
  const status = sightOf(
    [kustomization('flux-system/apps', { secrets: ['sops-age', 'variables'] }), kustomization('media/apps')],
    [gitSource('flux-system/home-ops', { secret: 'deploy-key' })],
  );
  expect(fluxDeployments(status).usersOfSecret(objectName('flux-system/sops-age'))).toEqual([
    'Kustomization flux-system/apps',
  ]);
  expect(fluxDeployments(status).usersOfSecret(objectName('flux-system/deploy-key'))).toEqual([
    'GitRepository flux-system/home-ops',
  ]);
  expect(fluxDeployments(status).usersOfSecret(objectName('media/sops-age'))).toEqual([]);
});
