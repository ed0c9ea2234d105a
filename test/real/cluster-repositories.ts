import { stringify } from 'yaml';
import type { Changes } from './servers/bare-repository.ts';
import { type AgeKey, encrypt } from './servers/sops.ts';

/* Cluster repositories in common homelab layouts. In each, sonarr reads a secret from Vault. */

export interface ClusterRepository {
  /** The path that `flux bootstrap` applies. Everything else is referenced from there. */
  readonly root: string;
  /** A file through which another cluster also builds the change for radarr. */
  readonly sharedBy?: string;
  /** `folder` is for temporary files. */
  files(key: AgeKey, folder: string): Promise<Changes>;
}

export const toYaml = (object: object): string => `---\n${stringify(object, { lineWidth: 0 })}`;

export const list = (resources: readonly string[], more: object = {}): string =>
  toYaml({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', ...more, resources });

const namespace = (name: string): string =>
  toYaml({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, annotations: { 'kustomize.toolkit.fluxcd.io/prune': 'disabled' } },
  });

export const fluxKustomization = (metadata: object, spec: object): object => ({
  apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
  kind: 'Kustomization',
  metadata,
  spec: {
    interval: '1h',
    prune: true,
    sourceRef: { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' },
    wait: false,
    ...spec,
  },
});

export const deploymentOf = (name: string, container: object = {}): object => {
  const labels = { app: name };
  const containers = [{ name: 'app', image: `${name}:1`, ...container }];
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  };
};

const sonarr = deploymentOf('sonarr', { envFrom: [{ secretRef: { name: 'sonarr-secret' } }] });

const sonarrSecret = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ExternalSecret',
  metadata: { name: 'sonarr' },
  spec: {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
    target: { name: 'sonarr-secret', template: { data: { SONARR__AUTH__APIKEY: '{{ .api_key }}' } } },
    dataFrom: [{ extract: { key: 'media/sonarr' } }],
  },
};

const encryptedRegex = '^(data|stringData)$';

/**
 * The layout of onedr0p/cluster-template. Each app has a Flux Kustomization in its own namespace, with
 * variables from an encrypted Secret that a component adds. Decryption is configured once, in the parent.
 */
const folderForEachApp: ClusterRepository = {
  root: 'kubernetes/flux/cluster',
  async files({ recipient }, folder) {
    const variables = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'cluster-secrets' },
      stringData: { SECRET_DOMAIN: 'example.org' },
    };
    const decryption = { provider: 'sops' };
    const forAll = stringify(fluxKustomization({ name: '_' }, { decryption }));
    const target = { group: 'kustomize.toolkit.fluxcd.io', kind: 'Kustomization' };
    const rule = { mac_only_encrypted: true, age: recipient };
    return {
      '.sops.yaml': toYaml({
        creation_rules: [
          { path_regex: 'talos/.*\\.sops\\.ya?ml', ...rule },
          {
            path_regex: '(bootstrap|kubernetes)/.*\\.sops\\.ya?ml',
            encrypted_regex: encryptedRegex,
            ...rule,
          },
        ],
        stores: { yaml: { indent: 2 } },
      }),
      'kubernetes/flux/cluster/ks.yaml': toYaml(
        fluxKustomization(
          { name: 'cluster-apps', namespace: 'flux-system' },
          { decryption, path: './kubernetes/apps', patches: [{ patch: forAll, target }] },
        ),
      ),
      'kubernetes/components/sops/kustomization.yaml': toYaml({
        apiVersion: 'kustomize.config.k8s.io/v1alpha1',
        kind: 'Component',
        resources: ['./cluster-secrets.sops.yaml'],
      }),
      'kubernetes/components/sops/cluster-secrets.sops.yaml': await encrypt(
        folder,
        recipient,
        toYaml(variables),
      ),
      'kubernetes/apps/media/kustomization.yaml': list(
        ['./namespace.yaml', './radarr/ks.yaml', './sonarr/ks.yaml'],
        { namespace: 'media', components: ['../../components/sops'] },
      ),
      'kubernetes/apps/media/namespace.yaml': namespace('media'),
      ...appFolder('radarr', { 'deployment.yaml': deploymentOf('radarr') }),
      ...appFolder('sonarr', { 'deployment.yaml': sonarr, 'externalsecret.yaml': sonarrSecret }),
    };
  },
};

function appFolder(name: string, manifests: Readonly<Record<string, object>>): Changes {
  const folder = `kubernetes/apps/media/${name}`;
  const postBuild = { substituteFrom: [{ name: 'cluster-secrets', kind: 'Secret' }] };
  const spec = { path: `./${folder}/app`, postBuild, targetNamespace: 'media' };
  return {
    [`${folder}/ks.yaml`]: toYaml(fluxKustomization({ name }, spec)),
    [`${folder}/app/kustomization.yaml`]: list(Object.keys(manifests).map((file) => `./${file}`)),
    ...Object.fromEntries(
      Object.entries(manifests).map(([file, object]) => [`${folder}/app/${file}`, toYaml(object)]),
    ),
  };
}

/** One Flux Kustomization applies everything. Each namespace is a directory with one file per object. */
const folderForEachNamespace: ClusterRepository = {
  root: 'clusters/home',
  files: async ({ recipient }) => ({
    '.sops.yaml': rulesFor(recipient),
    'clusters/home/apps.yaml': appsFrom('./apps'),
    'apps/kustomization.yaml': list(['media']),
    ...mediaFolder('apps/media'),
  }),
};

/**
 * The layout of Flux's own example: each cluster applies its own directory, which refers to a shared base.
 */
const baseForSeveralClusters: ClusterRepository = {
  root: 'clusters/house',
  sharedBy: 'apps/garage/kustomization.yaml',
  files: async ({ recipient }) => ({
    '.sops.yaml': rulesFor(recipient),
    'clusters/house/apps.yaml': appsFrom('./apps/house'),
    'clusters/garage/apps.yaml': appsFrom('./apps/garage'),
    'apps/house/kustomization.yaml': list(['../base/media']),
    'apps/garage/kustomization.yaml': list(['../base/media']),
    ...mediaFolder('apps/base/media'),
  }),
};

function rulesFor(recipient: string): string {
  return toYaml({ creation_rules: [{ encrypted_regex: encryptedRegex, age: recipient }] });
}

function appsFrom(path: string): string {
  const decryption = { provider: 'sops', secretRef: { name: 'sops-age' } };
  return toYaml(fluxKustomization({ name: 'apps', namespace: 'flux-system' }, { path, decryption }));
}

function mediaFolder(folder: string): Changes {
  const files = {
    'namespace.yaml': namespace('media'),
    'radarr.yaml': toYaml(deploymentOf('radarr')),
    'sonarr-secret.yaml': toYaml(sonarrSecret),
    'sonarr.yaml': toYaml(sonarr),
  };
  return {
    [`${folder}/kustomization.yaml`]: list(Object.keys(files), { namespace: 'media' }),
    ...Object.fromEntries(Object.entries(files).map(([name, text]) => [`${folder}/${name}`, text])),
  };
}

export const clusterRepositories = {
  'a folder for each app': folderForEachApp,
  'a folder for each namespace': folderForEachNamespace,
  'a base for several clusters': baseForSeveralClusters,
} as const;

/** A Deployment without pods that uses the Secret of its name. A leak isn't resolved while a Secret has no workload. */
export function idleDeploymentOf(name: string): object {
  const app = deploymentOf(name, { envFrom: [{ secretRef: { name } }] }) as { readonly spec: object };
  return { ...app, spec: { ...app.spec, replicas: 0 } };
}
