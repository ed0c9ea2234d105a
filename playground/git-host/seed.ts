/**
 * The initial contents of the homelab's Git repository. It follows the usual conventions of such repositories:
 * manifests have no namespace, files start with a schema comment, and resources are sorted.
 */

import { stringify } from 'yaml';
import type { JsonObject, Manifest } from '../kubernetes/api/kube-object.ts';
import { seedHomelab } from '../kubernetes/seed.ts';
import { bootstrapFiles, cloudflareToken, talosRecipient } from './sops-files.ts';
import type { Rule } from './state.ts';

const repository = 'homelab/cluster';

const schema = 'https://kubernetes-schemas.pages.dev';

/** An age recipient whose private key was discarded, so nothing encrypted to it can be decrypted. */
const discardedRecipient = 'age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg';

/** The ClusterIssuer that signs the homelab's certificates. */
export const issuer = 'letsencrypt-production';

const decryption = { provider: 'sops', secretRef: { name: 'sops-age' } };

const source = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' };

const letsEncrypt = {
  acme: {
    server: 'https://acme-v02.api.letsencrypt.org/directory',
    privateKeySecretRef: { name: issuer },
    solvers: [
      { dns01: { cloudflare: { apiTokenSecretRef: { name: 'cert-manager-secret', key: 'api-token' } } } },
    ],
  },
};

const clusterIssuer = (spec: object): Manifest => ({
  apiVersion: 'cert-manager.io/v1',
  kind: 'ClusterIssuer',
  metadata: { name: issuer },
  spec,
});

const gatewayCertificate = {
  apiVersion: 'cert-manager.io/v1',
  kind: 'Certificate',
  metadata: { name: 'envoy-gateway' },
  spec: {
    secretName: 'envoy-gateway-tls',
    dnsNames: ['example.org', '*.example.org'],
    issuerRef: { group: 'cert-manager.io', kind: 'ClusterIssuer', name: issuer },
    privateKey: { algorithm: 'ECDSA', rotationPolicy: 'Always' },
  },
};

/** The homelab's issuer and its certificate, as they are in the cluster. */
export const certificateObjects: readonly Manifest[] = [
  clusterIssuer(letsEncrypt),
  { ...gatewayCertificate, metadata: { ...gatewayCertificate.metadata, namespace: 'network' } },
];

/** An app's directory. `manifests` has the files other than kustomization.yaml and the HelmRelease, by file name. */
interface App {
  readonly namespace: string;
  readonly name: string;
  readonly manifests: Readonly<Record<string, string>>;
}

/** The apps that don't read from Vault: one that has no secret yet, and those needed for certificates. */
const appsWithoutSecrets = (signer: object, hasSopsFiles: boolean): readonly App[] => [
  { namespace: 'media', name: 'jellyseerr', manifests: {} },
  {
    namespace: 'network',
    name: 'envoy-gateway',
    manifests: {
      'certificate.yaml': document(`${schema}/cert-manager.io/certificate_v1.json`, gatewayCertificate),
    },
  },
  {
    namespace: 'cert-manager',
    name: 'cert-manager',
    manifests: {
      'clusterissuer.yaml': document(
        `${schema}/cert-manager.io/clusterissuer_v1.json`,
        clusterIssuer(signer),
      ),
      ...(hasSopsFiles && { 'secret.sops.yaml': cloudflareToken }),
    },
  },
];

/** The YAML of each manifest, by its JSON. Tests start hundreds of homelabs, and writing YAML is slow. */
const written = new Map<string, string>();

function document(comment: string, manifest: object): string {
  const json = JSON.stringify(manifest);
  const yaml = written.get(json) ?? stringify(manifest, { version: '1.1', lineWidth: 0 });
  written.set(json, yaml);
  return `---\n# yaml-language-server: $schema=${comment}\n${yaml}`;
}

const sopsOf = (recipient: string): string => `---
creation_rules:
  - path_regex: talos/.*\\.sops\\.ya?ml
    mac_only_encrypted: true
    age: ${talosRecipient}
  - path_regex: (bootstrap|kubernetes)/.*\\.sops\\.ya?ml
    encrypted_regex: "^(data|stringData)$"
    mac_only_encrypted: true
    age: ${recipient}
stores:
  yaml:
    indent: 2
`;

/**
 * How soon Flux retries a failed Kustomization. Without this setting, Flux would wait for the whole `interval` of one
 * hour after any failure, such as a webhook that isn't ready yet.
 */
const retryInterval = '5s';

const clusterApps = {
  apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
  kind: 'Kustomization',
  metadata: { name: 'cluster-apps', namespace: 'flux-system' },
  spec: {
    decryption,
    interval: '1h',
    retryInterval,
    path: './kubernetes/apps',
    prune: true,
    sourceRef: source,
    wait: false,
  },
};

/**
 * The Secret from which Flux substitutes variables in the external-dns app. It is marked optional because it is
 * missing on the first reconcile: the same Kustomization applies the ExternalSecret that creates it.
 */
const substituteFrom = [{ kind: 'Secret', name: 'external-dns-secret', optional: true }];

/** The Git host accounts of the playground's Slack users. */
export const accounts = { requester: 'robin', admin: 'ada', viewer: 'sam' } as const;

/** The initial state of a Git host. */
export interface GitHostSeed {
  readonly repository: string;
  readonly files: Readonly<Record<string, string>>;
  readonly bot: { readonly login: string; readonly token: string };
  /** The status checks that the base branch requires. */
  readonly required: readonly string[];
  /** The ruleset rules of the base branch. */
  readonly rules?: readonly Rule[];
  /** The author of the first commit. */
  readonly author: string;
}

/** The homelab's repository. */
export const gitHostSeed: GitHostSeed = {
  repository,
  files: homelabFiles({ hasSopsFiles: true }),
  bot: { login: 'chatelaine-bot', token: 'github_pat_playground_bot' },
  required: [],
  rules: [{ type: 'update', ruleset_id: 1 }],
  author: accounts.admin,
};

interface HomelabFilesOptions {
  /** The age recipient for bootstrap secrets. Default: one whose private key was discarded. */
  readonly recipient?: string;
  /** The ClusterIssuer's spec. Default: Let's Encrypt. */
  readonly signer?: object;
  /** Whether the cluster has the CloudNativePG CRDs. Default: true. */
  readonly hasDatabases?: boolean;
  /** Whether it has the SOPS files, which a real Flux couldn't decrypt. Default: false. */
  readonly hasSopsFiles?: boolean;
}

/** Every file of the homelab's repository. */
export function homelabFiles({
  recipient = discardedRecipient,
  signer = letsEncrypt,
  hasDatabases = true,
  hasSopsFiles = false,
}: HomelabFilesOptions = {}): Readonly<Record<string, string>> {
  const { objects } = seedHomelab();
  const secrets = objects.filter(({ kind }) => kind === 'ExternalSecret');
  const databases = objects.filter(({ kind }) => kind === 'Cluster' && hasDatabases);
  const apps = [
    ...secrets.map((secret) => withSecret(secret, databases)),
    ...appsWithoutSecrets(signer, hasSopsFiles),
  ];
  return {
    'README.md': '# Homelab\n\nThe cluster, as Flux runs it.\n',
    '.sops.yaml': sopsOf(recipient),
    'kubernetes/flux/cluster/ks.yaml': document(
      `${schema}/kustomize.toolkit.fluxcd.io/kustomization_v1.json`,
      clusterApps,
    ),
    ...filesOfApps(apps),
    ...(hasSopsFiles && bootstrapFiles),
  };
}

/** The files of another cluster: one app for each ExternalSecret, under `directory` instead of kubernetes/apps. */
export function otherClusterFiles(
  directory: string,
  externalSecrets: readonly Manifest[],
): Readonly<Record<string, string>> {
  const move = (text: string): string => text.replaceAll('kubernetes/apps', directory);
  const files = filesOfApps(externalSecrets.map((each) => withSecret(each, [])));
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [move(path), move(text)]));
}

function filesOfApps(apps: readonly App[]): Readonly<Record<string, string>> {
  const byNamespace = Map.groupBy(apps, ({ namespace }) => namespace);
  return Object.assign(
    {},
    ...apps.map(appFiles),
    ...[...byNamespace].map(([namespace, of]) => namespaceFiles(namespace, of)),
  ) as Readonly<Record<string, string>>;
}

/**
 * Returns the app that an ExternalSecret belongs to, with its manifests. These include the app's CloudNativePG
 * Cluster, which is found by name: `paperless-db` belongs to the app `paperless`.
 */
function withSecret({ metadata, spec }: Manifest, databases: readonly Manifest[]): App {
  const { name = '', namespace = '' } = metadata;
  const secret = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name },
    spec: spec as JsonObject,
  };
  const text = document(`${schema}/external-secrets.io/externalsecret_v1.json`, secret);
  const own = databases.filter((each) => each.metadata.name === `${name}-db`);
  const clusters = own.map((each): [string, string] => [
    'cluster.yaml',
    document(`${schema}/postgresql.cnpg.io/cluster_v1.json`, {
      ...each,
      metadata: { name: each.metadata.name },
    }),
  ]);
  return { namespace, name, manifests: { 'externalsecret.yaml': text, ...Object.fromEntries(clusters) } };
}

function appFiles(app: App): Readonly<Record<string, string>> {
  const { namespace, name, manifests } = app;
  const folder = `kubernetes/apps/${namespace}/${name}`;
  const files = { ...manifests, 'helmrelease.yaml': helmRelease(name) };
  return {
    [`${folder}/ks.yaml`]: document(
      `${schema}/kustomize.toolkit.fluxcd.io/kustomization_v1.json`,
      fluxKustomization(app, `./${folder}/app`),
    ),
    [`${folder}/app/kustomization.yaml`]: kustomization(Object.keys(files)),
    ...Object.fromEntries(Object.entries(files).map(([file, text]) => [`${folder}/app/${file}`, text])),
  };
}

function helmRelease(name: string): string {
  return document(`${schema}/helm.toolkit.fluxcd.io/helmrelease_v2.json`, {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name },
    spec: {
      interval: '1h',
      chartRef: { kind: 'OCIRepository', name: 'app-template' },
      values: {
        controllers: {
          [name]: { containers: { app: { envFrom: [{ secretRef: { name: `${name}-secret` } }] } } },
        },
      },
    },
  });
}

function fluxKustomization({ namespace, name }: App, path: string): object {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name },
    spec: {
      decryption,
      interval: '1h',
      retryInterval,
      path,
      postBuild: { substitute: { APP: name }, ...(name === 'external-dns' ? { substituteFrom } : {}) },
      prune: true,
      sourceRef: source,
      targetNamespace: namespace,
      wait: false,
    },
  };
}

function kustomization(resources: readonly string[], more: object = {}): string {
  return document('https://json.schemastore.org/kustomization', {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...more,
    resources: resources.map((name) => `./${name}`).toSorted(),
  });
}

function namespaceFiles(namespace: string, apps: readonly App[]): Readonly<Record<string, string>> {
  const folder = `kubernetes/apps/${namespace}`;
  return {
    [`${folder}/namespace.yaml`]: `---\n${stringify({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: namespace, annotations: { 'kustomize.toolkit.fluxcd.io/prune': 'disabled' } },
    })}`,
    [`${folder}/kustomization.yaml`]: kustomization(
      ['namespace.yaml', ...apps.map(({ name }) => `${name}/ks.yaml`)],
      { namespace },
    ),
  };
}

/** Returns the objects that bootstrap Flux, which then fetches the repository from `url` and applies all its apps. */
export function seedFlux(url: string, directory = 'kubernetes/apps'): readonly Manifest[] {
  return [
    {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'GitRepository',
      metadata: { name: source.name, namespace: source.namespace },
      spec: { interval: '1h', url, ref: { branch: 'main' } },
    },
    { ...clusterApps, spec: { ...clusterApps.spec, path: `./${directory}` } },
  ];
}
