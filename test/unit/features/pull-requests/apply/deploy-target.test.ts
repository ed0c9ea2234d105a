import { expect, test, vi } from 'vitest';
import { applyCommit } from '../../../../../src/features/pull-requests/apply/deploy-commit.ts';
import { findDeployTarget } from '../../../../../src/features/pull-requests/apply/deploy-target.ts';
import { FakeGitHost } from '../../../../support/fake-git-host.ts';
import { clock } from '../../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const application = (name) => ({ kind: 'Application', namespace: 'argocd', name });

const merged = {
  commit: 'a'.repeat(40),
  object: { kind: 'ExternalSecret', namespace: 'home', name: 'wiki', path: 'apps/wiki/secret.yaml' },
  progress: { change: 'adopt', properties: ['password'], database: 'home/paperless-db' },
};

test.each([
  ['paperless', ['wiki', 'paperless'], 'late'],
  ['wiki', ['wiki'], 'applied'],
])('if the Application %s builds the database, the bot waits for %j', async (owner, awaited, state) => {
  const deployments = {
    applierOf: ({ kind }) => ({ covering: { id: application(kind === 'Cluster' ? owner : 'wiki') } }),
    coverageOf: () => ({ state: 'uncovered' }),
  };
  const apply = vi.fn(async ({ unit }) => ({ state: unit.name === 'paperless' ? 'late' : 'applied' }));
  const ports = {
    clock,
    gitHost: new FakeGitHost({}),
    deployer: { deployments: async () => deployments, apply },
  };
  const target = await findDeployTarget(ports, merged, call);
  expect(await applyCommit(ports, { ...target, merged, mark: 'op' }, call)).toEqual({ state });
  expect(apply.mock.calls.map(([{ unit }]) => unit.name)).toEqual(awaited);
});
