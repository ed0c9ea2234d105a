import { describe, expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import type { AppliedObject } from '../../../../../src/core/ports/deployer.ts';
import { certificate } from '../../../../support/fake-certificates.ts';
import { externalSecret, objectName, workload } from '../../../../support/fake-cluster.ts';
import { gitSource, kustomization, sightOf } from '../../../../support/flux-objects.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const applied = (kind: string, name: string, group = ''): AppliedObject => ({
  kind,
  group,
  ...objectName(name),
});

/**
 * Adds a Flux Kustomization that builds a directory of this repository and has applied these
 * objects.
 */
function apply(harness: GitHarness, path: string, ...inventory: readonly AppliedObject[]): void {
  const { sight } = harness.flux;
  const before = sight.state === 'installed' ? sight.kustomizations : [];
  const decryption = { provider: 'sops' };
  harness.flux.sight = sightOf(
    [...before, kustomization('flux-system/others', { path, inventory, decryption })],
    [gitSource('flux-system/home-ops')],
  );
}

/** The response to a request that opens no pull request. */
async function refusal(harness: GitHarness, line: string): Promise<string> {
  const card = await harness.ask(line);
  expect([harness.vault.writes, harness.gitHost.did]).toEqual([[], []]);
  return [card.title, ...(card.lines ?? [])].map(plainText).join('\n');
}

describe('a new secret in a namespace that doesn’t exist', () => {
  const ask = 'secret new gaming/minecraft token --category application';

  test('is refused, with suggestions for similar namespaces', async () => {
    const harness = openGitHarness();
    harness.cluster.existing = ['media', 'games', 'home'];
    const answer = await refusal(harness, ask);
    expect(answer).toContain('amespace gaming doesn’t exist, so Flux wouldn’t be able to apply the secret');
    expect(answer).toContain('To use a new namespace, add it to Git first.');
    expect(await refusal(harness, ask.replace('gaming', 'game'))).toContain('Did you mean games?');
  });

  test.each([
    ['the repository creates it beside the app', { 'namespace.yaml': 'gaming' }],
    [
      'a kustomization of the app’s namespace renames one of a component',
      {
        'kustomization.yaml':
          'namespace: gaming\ncomponents: [../../components/common]\nresources: [./minecraft/ks.yaml]\n',
        '../../components/common/kustomization.yaml': 'kind: Component\nresources: [./namespace.yaml]\n',
        '../../components/common/namespace.yaml': 'not-used',
      },
    ],
  ])('is proposed if %s', async (_, files) => {
    const harness = openGitHarness();
    for (const [name, text] of Object.entries(files)) {
      const path = new URL(name, 'https://x/kubernetes/apps/gaming/').pathname.slice(1);
      const isNamespace = name.endsWith('namespace.yaml');
      harness.gitHost.put(
        path,
        isNamespace ? `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${text}}\n` : text,
      );
    }
    apply(harness, 'kubernetes/apps');
    expect(plainText((await harness.ask(ask)).title)).toContain('waiting for approval');
  });

  test('is also refused if namespaces can’t be listed and Flux has applied none with that name', async () => {
    const harness = openGitHarness();
    harness.cluster.existing = undefined;
    expect(await refusal(harness, ask)).toContain('Namespace gaming doesn’t exist');
    apply(harness, 'kubernetes/apps', { kind: 'Namespace', group: '', namespace: '', name: 'gaming' });
    expect(plainText((await harness.ask(ask)).title)).toContain('waiting for approval');
  });
});

describe('a new secret that something else already creates', () => {
  const encrypted = 'secret new media/deploy-key token --category bootstrap';
  const application = 'secret new media/jellyseerr token --category application';

  test.each([
    [
      'an encrypted Secret that Flux applies from elsewhere',
      encrypted,
      (harness: GitHarness) => apply(harness, 'kubernetes/flux', applied('Secret', 'media/deploy-key')),
      'The Secret media/deploy-key is already deployed by Kustomization flux-system/others',
    ],
    [
      'an encrypted Secret that an ExternalSecret makes',
      encrypted,
      (harness: GitHarness) =>
        harness.cluster.otherOwners.push({
          ...objectName('media/git'),
          secret: objectName('media/deploy-key').name,
        }),
      'The Secret media/deploy-key already exists and is managed by ExternalSecret media/git',
    ],
    [
      'an encrypted Secret that Flux itself works with, though somebody made it by hand',
      encrypted,
      (harness: GitHarness) => {
        harness.flux.sight = sightOf(
          [kustomization('media/apps', { secrets: ['deploy-key'], decryption: { provider: 'sops' } })],
          [gitSource('flux-system/home-ops')],
        );
      },
      'The Secret media/deploy-key already exists and is required by Kustomization media/apps',
    ],
    [
      'an ExternalSecret that reads another store',
      application,
      (harness: GitHarness) => harness.cluster.otherOwners.push(objectName('media/jellyseerr')),
      'The ExternalSecret media/jellyseerr already exists in the cluster',
    ],
    [
      'an ExternalSecret whose Secret another one makes',
      application,
      (harness: GitHarness) =>
        harness.cluster.add(
          externalSecret('media/seerr', ['media/seerr'], {
            targetSecret: objectName('media/jellyseerr').name,
          }),
        ),
      'The Secret media/jellyseerr already exists and is managed by ExternalSecret media/seerr',
    ],
    [
      'an ExternalSecret whose Secret a database makes',
      'secret new media/pg-app token --category application',
      (harness: GitHarness) =>
        apply(harness, 'kubernetes/db', applied('Cluster', 'media/pg', 'postgresql.cnpg.io')),
      'The Secret media/pg-app already exists and is managed by Cluster pg, which is deployed by Kustomization flux-system/others',
    ],
    [
      'a certificate whose Secret another one makes',
      'secret new media/jellyseerr --category certificate --dns a.example.org',
      (harness: GitHarness) =>
        harness.certificates.add(
          certificate('media/old', { secret: objectName('media/jellyseerr-tls').name }),
        ),
      'The Secret media/jellyseerr-tls already exists and is managed by Certificate media/old',
    ],
  ])('refuses %s', async (_, line, exists, wrong) => {
    const harness = openGitHarness();
    harness.gitHost.put('kubernetes/apps/media/pg-app/app/kustomization.yaml', 'resources: []\n');
    exists(harness);
    expect(await refusal(harness, line)).toContain(wrong);
  });

  test('lets a person edit the encrypted file that Flux applies it from, wherever that is', async () => {
    const harness = openGitHarness();
    const path = 'kubernetes/flux/github.sops.yaml';
    const sealed = '"ENC[AES256_GCM,data:eA==,iv:eA==,tag:eA==,type:str]"';
    harness.gitHost.put(
      path,
      `apiVersion: v1\nkind: Secret\nmetadata: {name: deploy-key, namespace: media}\ndata: {a: ${sealed}}\nsops: {mac: ${sealed}}\n`,
    );
    apply(harness, 'kubernetes/flux', applied('Secret', 'media/deploy-key'));
    const card = await harness.ask(encrypted);
    expect(JSON.stringify(card)).toContain(`sops edit ${path}`);
  });
});

test('warns that a Secret which pods already use would be emptied, whoever created it', async () => {
  const ask = 'secret new media/jellyseerr token --category application';
  const noted = async (ready: number) => {
    const harness = openGitHarness();
    harness.cluster.run(workload('media/jellyseerr', { ready }));
    return (await harness.ask(ask)).lines?.map(plainText).join() ?? '';
  };
  expect(await noted(0)).not.toContain('already');
  expect(await noted(1)).toContain(
    'A Secret named jellyseerr is already used by Deployment media/jellyseerr. If it still exists, merging will overwrite its contents',
  );
});

test('finds an ExternalSecret in the file that Flux applied, not only at the path its name suggests', async () => {
  const harness = openGitHarness();
  harness.gitHost.put(
    'kubernetes/apps/media/arr/secrets.yaml',
    'apiVersion: external-secrets.io/v1\nkind: ExternalSecret\nmetadata:\n  name: radarr-db\nspec:\n  data:\n    - secretKey: a\n      remoteRef: {key: media/radarr, property: a}\n',
  );
  apply(
    harness,
    'kubernetes/apps/media/arr',
    applied('ExternalSecret', 'media/radarr-db', 'external-secrets.io'),
  );
  harness.vault.put('media/radarr', { a: 'x' });
  harness.cluster.add(externalSecret('media/radarr-db', ['media/radarr#a']));
  await harness.ask('secret new media/radarr-db b --category application');
  expect(harness.gitHost.did[0]).toBe('commit kubernetes/apps/media/arr/secrets.yaml');
});

test.each([
  ['secret', 'newcomer', '', '@robin has already requested a change to media/newcomer in pull request #1.'],
  [
    'Vault path',
    'other',
    ' --path media/new',
    'The pull request for another secret already uses the Vault path',
  ],
])(
  'opens one pull request if two people request the same %s concurrently',
  async (_what, second, flags, refusal) => {
    const first = Promise.withResolvers<void>();
    let journals = 0;
    const harness = openGitHarness({
      through: (port, target) =>
        port === 'leases'
          ? heldBack(target, () => ((journals += 1) === 2 ? first.promise : undefined))
          : target,
    });
    harness.gitHost.put('kubernetes/apps/media/newcomer/app/kustomization.yaml', 'resources: []\n');
    harness.gitHost.put(`kubernetes/apps/media/${second}/app/kustomization.yaml`, 'resources: []\n');
    const asked = ['newcomer', second].map((name) => harness.ask(`secret new media/${name} token${flags}`));
    await Promise.race(asked);
    first.resolve();
    expect((await Promise.all(asked)).map(wordsOf)).toEqual(
      expect.arrayContaining([
        expect.stringContaining(`couldn’t open a pull request\n${refusal}`),
        expect.stringContaining('waiting for approval'),
      ]),
    );
    expect(harness.gitHost.proposals()).toHaveLength(1);
  },
);

/** Leases that delay the creation of new journals. */
function heldBack<T extends object>(leases: T, wait: () => Promise<void> | undefined): T {
  return new Proxy(leases, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return async (...given: unknown[]) => {
        const { name: lease = '' } = given[0] as { readonly name?: string };
        if (name === 'create' && lease.startsWith('op-')) await wait();
        return Reflect.apply(member, target, given);
      };
    },
  });
}
