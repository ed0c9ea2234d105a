import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { objectName, workload } from '../../../../support/fake-cluster.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { expectUntouched, wordsOf } from '../../../../support/read-card.ts';
import { manifests } from '../manifests/repository.ts';

async function refuse(harness: GitHarness, line: string) {
  const { card, facts } = await harness.run(harness.read(`secret new ${line}`));
  expectUntouched(harness);
  expect(harness.gitHost.did).toEqual([]);
  return {
    code: facts().error.code,
    words: wordsOf(card),
    yaml: card.snippet && parse(card.snippet.join('\n')),
  };
}

describe('a new secret that gets no pull request', () => {
  test('is shown as an ExternalSecret to commit, with the same error code', async () => {
    const { code, words, yaml } = await refuse(openGitHarness(), 'gaming/minecraft token --typed no');
    expect(code).toBe('manifest-refused');
    expect(yaml).toEqual({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'minecraft', namespace: 'gaming' },
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        target: { name: 'minecraft-secret' },
        data: ['token', 'no'].map((key) => ({
          secretKey: key,
          remoteRef: { key: 'kv/data/gaming/minecraft', property: key },
        })),
      },
    });
    expect(words).toMatch(/asks for the first values.*the same plan.*\/secret new gaming\/minecraft/);
    expect(words).toContain('weren’t saved');
  });

  test('is shown if its kustomization can’t be edited', async () => {
    const harness = openGitHarness();
    harness.gitHost.put(
      'kubernetes/apps/media/jellyseerr/app/kustomization.yaml',
      'kind: Kustomization\nresources: &all\n  - ./helmrelease.yaml\n',
    );
    const { code, yaml } = await refuse(harness, 'media/jellyseerr token');
    expect([code, yaml?.kind]).toEqual(['manifest-not-editable', 'ExternalSecret']);
  });

  test('warns if pods already use its Secret', async () => {
    const harness = openGitHarness();
    harness.cluster.run(workload('gaming/minecraft', { ready: 1 }), 'minecraft-secret');
    expect((await refuse(harness, 'gaming/minecraft token')).words).toContain('will overwrite its contents');
  });

  const owner = (name: string, secret: string) => (harness: GitHarness) =>
    harness.cluster.otherOwners.push({ ...objectName(name), secret });

  test.each<[string, string, ((harness: GitHarness) => unknown)?]>([
    ['its name is taken', 'token', owner('gaming/minecraft', 'other')],
    ['its Secret is taken', 'token', owner('gaming/other', 'minecraft-secret')],
    ['its Vault path has values', 'token', ({ vault }) => vault.put('gaming/minecraft', { token: 'a' })],
    ['it needs a database user', 'token --database paperless-db'],
    ['it is a bootstrap secret', 'token --category bootstrap'],
  ])('is not shown if %s', async (_, rest, prepare) => {
    const harness = openGitHarness();
    prepare?.(harness);
    expect((await refuse(harness, `gaming/minecraft ${rest}`)).yaml).toBeUndefined();
  });

  test('is not drafted if the bot wouldn’t recognise it in the cluster', async () => {
    const secretSync = () => ({ externalSecrets: () => [], previewSecret: () => undefined });
    const request = { target: objectName('a/b'), category: 'application', path: 'a/b', keys: [{ key: 'c' }] };
    expect(await manifests({ secretSync }).draftExternalSecret(request)).toBeUndefined();
  });

  test('is not shown if a key looks like a value', async () => {
    const harness = openGitHarness();
    const { command, rawArgs } = harness.read('secret new gaming/minecraft password');
    const { card } = await harness.run({
      command,
      rawArgs: { ...rawArgs, properties: ['password', 'hunter2'] },
    });
    expect(wordsOf(card)).toContain('gaming doesn’t exist');
    expect(card.snippet).toBeUndefined();
  });

  test('is not shown after an outage', async () => {
    const harness = openGitHarness();
    harness.gitHost.fails.set('head', [gitHostFault('forge-unreachable')]);
    expect(await refuse(harness, 'gaming/minecraft token')).toMatchObject({
      code: 'forge-unreachable',
      yaml: undefined,
    });
  });
});

describe('a key for an ExternalSecret that isn’t in Git', () => {
  function fromHelmValues(spec: object = {}): GitHarness {
    const harness = openGitHarness();
    harness.cluster.add(
      harness.cluster.previewSecret(objectName('media/wizarr'), {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        data: [{ secretKey: 'OLD', remoteRef: { key: 'media/wizarr', property: 'old' } }],
        ...spec,
      }),
    );
    return harness;
  }
  const data = [{ secretKey: 'token', remoteRef: { key: 'kv/data/media/wizarr', property: 'token' } }];

  test('is shown as an entry, because a whole manifest would replace the other keys', async () => {
    const { code, yaml } = await refuse(fromHelmValues(), 'media/wizarr token');
    expect([code, yaml]).toEqual(['manifest-missing', { spec: { data } }]);
  });

  test('also gets a line for the template', async () => {
    const harness = fromHelmValues({ target: { template: { data: { URL: '{{ .OLD }}' } } } });
    expect((await refuse(harness, 'media/wizarr token')).yaml).toEqual({
      spec: { data, target: { template: { data: { token: '{{ .token }}' } } } },
    });
  });

  test('is not shown if the Secret already has that name', async () => {
    expect((await refuse(fromHelmValues(), 'media/wizarr OLD')).yaml).toBeUndefined();
  });
});
