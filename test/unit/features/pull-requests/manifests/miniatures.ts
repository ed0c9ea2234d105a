import type { Files } from './repository.ts';

/*
 * Repositories in miniature, in the shapes that public ones have. Each says where Flux begins. What is encrypted in them is
 * of nobody.
 */

export interface Miniature {
  readonly files: Files;
  /** The directory of each cluster's root Kustomization. */
  readonly roots: readonly [string, ...string[]];
}

const encryptedValue = 'ENC[AES256_GCM,data:eA==,iv:eA==,tag:eA==,type:str]';

function encrypted(name: string, namespace?: string): string {
  const lines = namespace === undefined ? '' : `  namespace: ${namespace}\n`;
  return `apiVersion: v1
kind: Secret
metadata:
  name: ${name}
${lines}stringData:
  DOMAIN: ${encryptedValue}
sops:
  mac: ${encryptedValue}
`;
}

function kustomization(lines: string, kind = 'Kustomization'): string {
  return `---
apiVersion: kustomize.config.k8s.io/${kind === 'Component' ? 'v1alpha1' : 'v1beta1'}
kind: ${kind}
${lines}`;
}

/** A Flux Kustomization. `more` is the rest of its spec. */
function fluxKustomization(name: string, path: string, more = ''): string {
  return `---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ${name}
spec:
  interval: 1h
  path: ./${path}
  prune: true
  sourceRef:
    kind: GitRepository
    name: flux-system
    namespace: flux-system
  decryption:
    provider: sops
${more}`;
}

function release(name: string): string {
  return `---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: ${name}
spec:
  interval: 1h
  values:
    envFrom: [{ secretRef: { name: "${name}-secret" } }]
`;
}

/** The most common homelab style: extracts a whole path, and has a template. */
function externalSecret(name: string, path: string, key: string): string {
  return `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: ${name}
spec:
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: ${name}-secret
    template:
      data:
        ${key}: "{{ .${key} }}"
  dataFrom:
    - extract:
        key: ${path}
`;
}

/**
 * One directory per app, each built by its own Kustomization. Objects that several namespaces need
 * are in a component.
 */
export const folderPerApp: Miniature = {
  roots: ['kubernetes/flux/cluster'],
  files: {
    'kubernetes/flux/cluster/ks.yaml': fluxKustomization('cluster-apps', 'kubernetes/apps').replace(
      '  name: cluster-apps\n',
      '  name: cluster-apps\n  namespace: flux-system\n',
    ),
    ...Object.fromEntries(
      ['media', 'home'].flatMap((namespace) => [
        [
          `kubernetes/apps/${namespace}/namespace.yaml`,
          `apiVersion: v1\nkind: Namespace\nmetadata:\n  name: ${namespace}\n`,
        ],
        [
          `kubernetes/apps/${namespace}/kustomization.yaml`,
          kustomization(
            `namespace: ${namespace}\ncomponents:\n  - ../../components/common\nresources:\n  - ./namespace.yaml\n${namespace === 'media' ? '  - ./jellyfin/ks.yaml\n  - ./n8n/ks.yaml\n' : ''}`,
          ),
        ],
      ]),
    ),
    'kubernetes/components/common/kustomization.yaml': kustomization(
      'resources:\n  - ./cluster-secrets.sops.yaml\n  - ./alerts.yaml\n',
      'Component',
    ),
    'kubernetes/components/common/cluster-secrets.sops.yaml': encrypted('cluster-secrets'),
    'kubernetes/components/common/alerts.yaml': externalSecret('alerts', 'shared/alerts', 'TOKEN'),
    ...app(
      'kubernetes/apps/media/jellyfin',
      'jellyfin',
      externalSecret('${APP}', 'media/jellyfin', 'API_KEY'),
    ),
    // Its name differs from its directory's.
    ...app('kubernetes/apps/media/n8n', 'n8n', externalSecret('n8n-secrets', 'media/n8n', 'KEY')),
    'bootstrap/sops-age.sops.yaml': encrypted('sops-age', 'flux-system'),
    'talos/talsecret.sops.yaml': `cluster:\n  id: ${encryptedValue}\ncerts:\n  - ${encryptedValue}\nsops:\n  mac: ${encryptedValue}\n`,
    '.sops.yaml': 'creation_rules: []\n',
  },
};

function app(folder: string, name: string, secret: string): Files {
  return {
    [`${folder}/ks.yaml`]: fluxKustomization(
      name,
      `${folder}/app`,
      `  targetNamespace: media\n  postBuild:\n    substitute:\n      APP: ${name}\n`,
    ),
    [`${folder}/app/kustomization.yaml`]: kustomization(
      'resources:\n  - ./externalsecret.yaml\n  - ./helmrelease.yaml\n',
    ),
    [`${folder}/app/externalsecret.yaml`]: secret,
    [`${folder}/app/helmrelease.yaml`]: release(name),
  };
}

/** One directory for all apps in a namespace, and one Flux Kustomization for all namespaces. */
export const folderPerNamespace: Miniature = {
  roots: ['cluster'],
  files: {
    'cluster/media/kustomization.yaml': kustomization(
      'namespace: media\nresources:\n  - jellyfin.yaml\n  - jellyfin-secret.yaml\n  - sonarr.yaml\n',
    ),
    'cluster/media/jellyfin.yaml': release('jellyfin'),
    'cluster/media/jellyfin-secret.yaml': externalSecret('jellyfin', 'media/jellyfin', 'API_KEY'),
    'cluster/media/sonarr.yaml': release('sonarr'),
    'cluster/home/kustomization.yaml': kustomization('namespace: home\nresources:\n  - paperless.yaml\n'),
    'cluster/home/paperless.yaml': release('paperless'),
  },
};

/** Two clusters that build the same base. */
export const sharedBase: Miniature = {
  roots: ['clusters/house', 'clusters/garage'],
  files: {
    ...Object.fromEntries(
      ['house', 'garage'].map((cluster) => [
        `clusters/${cluster}/apps.yaml`,
        fluxKustomization('jellyfin', 'apps/base/jellyfin', '  targetNamespace: media\n').replace(
          '  name: jellyfin\n',
          '  name: jellyfin\n  namespace: flux-system\n',
        ),
      ]),
    ),
    'apps/base/jellyfin/kustomization.yaml': kustomization(
      'resources:\n  - ./externalsecret.yaml\n  - ./helmrelease.yaml\n',
    ),
    'apps/base/jellyfin/externalsecret.yaml': externalSecret('jellyfin', 'media/jellyfin', 'API_KEY'),
    'apps/base/jellyfin/helmrelease.yaml': release('jellyfin'),
  },
};

/** Apps that include a shared component, so that one file creates a secret for each app. */
export const componentPerApp: Miniature = {
  roots: ['flux'],
  files: {
    'flux/apps.yaml': ['jellyfin', 'sonarr']
      .map((name) =>
        fluxKustomization(
          name,
          `apps/${name}`,
          `  targetNamespace: media\n  components:\n    - ../../components/backup\n${name === 'sonarr' ? '    - ../../components/single\n' : ''}  postBuild:\n    substitute:\n      APP: ${name}\n`,
        ).replace(`  name: ${name}\n`, `  name: ${name}\n  namespace: flux-system\n`),
      )
      .join(''),
    ...Object.fromEntries(
      ['jellyfin', 'sonarr'].flatMap((name) => [
        [`apps/${name}/kustomization.yaml`, kustomization('resources:\n  - ./helmrelease.yaml\n')],
        [`apps/${name}/helmrelease.yaml`, release(name)],
      ]),
    ),
    'components/backup/kustomization.yaml': kustomization('resources:\n  - ./secret.yaml\n', 'Component'),
    'components/backup/secret.yaml': externalSecret('${APP}-backup', 'shared/backup', 'PASSWORD'),
    'components/single/kustomization.yaml': kustomization('resources:\n  - ./secret.yaml\n', 'Component'),
    'components/single/secret.yaml': externalSecret('${APP}-once', 'media/once', 'PASSWORD'),
  },
};

/**
 * Several clusters, laid out like the Flux example repository: each cluster's apps refer to a
 * shared base.
 */
export const overlays: Miniature = {
  roots: ['clusters/house', 'clusters/garage'],
  files: {
    ...Object.fromEntries(
      ['house', 'garage'].flatMap((cluster) => [
        [
          `clusters/${cluster}/apps.yaml`,
          fluxKustomization('apps', `apps/${cluster}`).replace(
            '  name: apps\n',
            '  name: apps\n  namespace: flux-system\n',
          ),
        ],
        [`apps/${cluster}/kustomization.yaml`, kustomization('resources:\n  - ../base/media\n')],
      ]),
    ),
    'apps/base/media/kustomization.yaml': kustomization(
      'namespace: media\nresources:\n  - jellyfin.yaml\n  - jellyfin-secret.yaml\n  - sonarr/release.yaml\n',
    ),
    'apps/base/media/jellyfin.yaml': release('jellyfin'),
    'apps/base/media/jellyfin-secret.yaml': externalSecret('jellyfin', 'media/jellyfin', 'API_KEY'),
    'apps/base/media/sonarr/release.yaml': release('sonarr'),
  },
};
