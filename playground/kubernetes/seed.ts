/**
 * The initial objects of the homelab's cluster: namespaces, a store, and a workload and ExternalSecret per app. The
 * mock Vault is seeded with the same paths. Some objects are deliberate edge cases: two secrets called plex, a pinned
 * version, a CreatedOnce policy, a Merge policy, and a reference to a property that was renamed.
 */

import type { JsonObject, Manifest } from './api/kube-object.ts';
import type { KubernetesSeed } from './stand-in.ts';

const namespaces = ['media', 'home', 'observability', 'network', 'security', 'database', 'external-secrets'];

const store: Manifest = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name: 'vault', labels: { 'kustomize.toolkit.fluxcd.io/name': 'external-secrets' } },
  spec: {
    provider: {
      vault: {
        server: 'http://vault-active.security.svc:8200',
        path: 'kv',
        version: 'v2',
        auth: {
          kubernetes: {
            mountPath: 'kubernetes',
            role: 'external-secrets',
            serviceAccountRef: {
              name: 'external-secrets',
              namespace: 'external-secrets',
              audiences: ['vault'],
            },
          },
        },
      },
    },
  },
};

/** The target that recyclarr's ExternalSecret merges into. The app's chart created it. */
const chartSecret: Manifest = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'recyclarr-secret', namespace: 'media' },
  data: { LOG_LEVEL: Buffer.from('info').toString('base64') },
};

/** CloudNativePG sets the database user's password whenever the Secret changes. */
const paperlessDatabase: Manifest = {
  apiVersion: 'postgresql.cnpg.io/v1',
  kind: 'Cluster',
  metadata: { name: 'paperless-db', namespace: 'home' },
  spec: {
    instances: 1,
    storage: { size: '5Gi' },
    managed: { roles: [{ name: 'paperless', login: true, passwordSecret: { name: 'paperless-secret' } }] },
  },
};

const externalSecrets: readonly Manifest[] = [
  externalSecret('media', 'jellyfin', {
    data: properties('kv/data/media/jellyfin', { 'api-key': 'api-key' }),
  }),
  externalSecret('home', 'homarr', {
    data: [
      ...properties('kv/data/media/jellyfin', { JELLYFIN_API_KEY: 'api-key' }),
      ...properties('kv/data/home/homarr', { SECRET_ENCRYPTION_KEY: 'secret-key' }),
    ],
  }),
  externalSecret(
    'media',
    'sonarr',
    extracted('sonarr', {
      SONARR__AUTH__APIKEY: '{{ .SONARR_API_KEY }}',
      SONARR__POSTGRES__PASSWORD: '{{ .SONARR_DB_PASSWORD }}',
    }),
  ),
  externalSecret('media', 'radarr', extracted('radarr', { RADARR__AUTH__APIKEY: '{{ .RADARR_API_KEY }}' })),
  externalSecret(
    'media',
    'prowlarr',
    extracted('prowlarr', { PROWLARR__AUTH__APIKEY: '{{ .PROWLARR_API_KEY }}' }),
  ),
  externalSecret('media', 'recyclarr', {
    target: { name: 'recyclarr-secret', creationPolicy: 'Merge' },
    data: properties('radarr', { RADARR_API_KEY: 'RADARR_API_KEY' }),
  }),
  externalSecret('media', 'plex', { data: properties('kv/media/plex', { PLEX_CLAIM: 'claim-token' }) }),
  externalSecret('home', 'plex', { data: properties('home/plex', { PLEX_API_KEY: 'api-key' }) }),
  externalSecret('media', 'tautulli', {
    data: [{ secretKey: 'api-key', remoteRef: { key: 'media/tautulli', property: 'api-key', version: '2' } }],
  }),
  externalSecret('home', 'paperless', {
    // CloudNativePG also reads the username and password from this Secret.
    target: {
      name: 'paperless-secret',
      template: {
        type: 'kubernetes.io/basic-auth',
        metadata: { labels: { 'cnpg.io/reload': 'true' } },
        data: {
          username: 'paperless',
          password: '{{ .PAPERLESS_DBPASS }}',
          PAPERLESS_DBPASS: '{{ .PAPERLESS_DBPASS }}',
          PAPERLESS_SECRET_KEY: '{{ .PAPERLESS_SECRET_KEY }}',
        },
      },
    },
    data: properties('kv/data/home/paperless', {
      PAPERLESS_DBPASS: 'db-password',
      PAPERLESS_SECRET_KEY: 'secret-key',
    }),
  }),
  externalSecret('home', 'home-assistant', {
    data: properties('kv/data/home/home-assistant', {
      HASS_RECORDER_KEY: 'recorder-key',
      HASS_MQTT_PASSWORD: 'mqtt-password',
    }),
  }),
  externalSecret('home', 'mealie', {
    data: properties('kv/data/home/mealie', { SECRET: 'secret-key' }),
  }),
  externalSecret('observability', 'grafana', {
    data: properties('kv/data/observability/grafana', {
      GF_SECURITY_ADMIN_USER: 'admin-user',
      GF_SECURITY_ADMIN_PASSWORD: 'admin-password',
    }),
  }),
  externalSecret('network', 'cloudflared', {
    data: properties('kv/data/network/cloudflared', { TUNNEL_TOKEN: 'tunnel-token' }),
  }),
  externalSecret('network', 'external-dns', {
    data: properties('kv/data/network/external-dns', { CF_API_TOKEN: 'api-token' }),
  }),
  externalSecret('security', 'oauth2-proxy', {
    refreshPolicy: 'CreatedOnce',
    data: properties('kv/data/security/oauth2-proxy', {
      OAUTH2_PROXY_CLIENT_SECRET: 'client-secret',
      OAUTH2_PROXY_COOKIE_SECRET: 'cookie-secret',
    }),
  }),
  externalSecret('database', 'postgres', {
    data: properties('kv/data/database/postgres', { POSTGRES_PASSWORD: 'superuser-password' }),
  }),
];

function externalSecret(namespace: string, name: string, spec: JsonObject): Manifest {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: {
      name,
      namespace,
      labels: {
        'app.kubernetes.io/name': name,
        'kustomize.toolkit.fluxcd.io/name': name,
        'kustomize.toolkit.fluxcd.io/namespace': namespace,
      },
    },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: `${name}-secret` },
      ...spec,
    },
  };
}

/** Returns `data` entries for a Vault path. `names` maps Secret keys to Vault properties. */
function properties(key: string, names: Readonly<Record<string, string>>): readonly JsonObject[] {
  return Object.entries(names).map(([secretKey, property]) => ({ secretKey, remoteRef: { key, property } }));
}

/** Returns a spec that extracts a whole secret and templates the app's environment variables from it. */
function extracted(name: string, data: Readonly<Record<string, string>>): JsonObject {
  return {
    target: { name: `${name}-secret`, template: { data } },
    dataFrom: [{ extract: { key: name } }],
  };
}

/** The cluster that the playground starts with. */
export function seedHomelab(): KubernetesSeed {
  return {
    objects: [
      ...namespaces.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
      {
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { name: 'external-secrets', namespace: 'external-secrets' },
      },
      store,
      chartSecret,
      ...externalSecrets,
      paperlessDatabase,
      ...seedWorkloads(),
    ],
  };
}

/** An app that isn't deployed at first, and has no values in Vault. The deployer adds its own labels. */
export function notebookApp(): readonly Manifest[] {
  const keys = { JWT_SECRET: 'JWT_SECRET', OPENAI_API_KEY: 'OPENAI_API_KEY', DB_USER: 'DB_USER' };
  return [
    externalSecret('home', 'notebook', { data: properties('home/notebook', keys) }),
    workload('Deployment', 'home', 'notebook', {
      image: 'registry.example/notebook:1.0.0',
      container: envFrom('notebook-secret'),
    }),
  ].map((each) => ({ ...each, metadata: { name: 'notebook', namespace: 'home' } }));
}

const reloaded = { 'reloader.stakater.com/auto': 'true' };

/** Returns the homelab's workloads. They use Secrets through env, volumes and subPath, with and without Reloader. */
function seedWorkloads(): readonly Manifest[] {
  return [
    workload('Deployment', 'media', 'jellyfin', {
      image: 'ghcr.io/jellyfin/jellyfin:10.10.7',
      container: env('JELLYFIN_API_KEY', 'jellyfin-secret', 'api-key'),
    }),
    workload('Deployment', 'home', 'homarr', {
      // This dashboard is known to reread its files. Nobody has said whether Home Assistant does, so the bot restarts it.
      image: 'ghcr.io/gethomepage/homepage:v1.4.6',
      ...mounted('homarr-secret'),
    }),
    workload('Deployment', 'media', 'sonarr', {
      image: 'ghcr.io/home-operations/sonarr:4.0.15',
      annotations: reloaded,
      container: envFrom('sonarr-secret'),
    }),
    workload('Deployment', 'media', 'radarr', {
      image: 'ghcr.io/home-operations/radarr:5.27.5',
      annotations: reloaded,
      container: envFrom('radarr-secret'),
    }),
    workload('Deployment', 'media', 'prowlarr', {
      image: 'ghcr.io/home-operations/prowlarr:2.0.2',
      hasProbe: false,
      annotations: { 'secret.reloader.stakater.com/reload': 'prowlarr-secret' },
      container: envFrom('prowlarr-secret'),
    }),
    workload('StatefulSet', 'media', 'plex', {
      image: 'ghcr.io/home-operations/plex:1.42.1',
      container: envFrom('plex-secret'),
    }),
    workload('Deployment', 'media', 'tautulli', {
      image: 'ghcr.io/home-operations/tautulli:2.15.3',
      container: env('TAUTULLI_API_KEY', 'tautulli-secret', 'api-key'),
    }),
    workload('Deployment', 'home', 'plex', {
      image: 'ghcr.io/home-operations/plex-dashboard:0.9.1',
      container: envFrom('plex-secret'),
    }),
    workload('Deployment', 'home', 'paperless', {
      image: 'ghcr.io/paperless-ngx/paperless-ngx:2.18.4',
      container: envFrom('paperless-secret'),
    }),
    workload('StatefulSet', 'home', 'home-assistant', {
      image: 'ghcr.io/home-operations/home-assistant:2026.11.1',
      ...mounted('home-assistant-secret'),
    }),
    workload('Deployment', 'home', 'mealie', {
      image: 'ghcr.io/mealie-recipes/mealie:v3.2.1',
      // Its ExternalSecret has never synced, so it only runs because the Secret is optional.
      container: { envFrom: [{ secretRef: { name: 'mealie-secret', optional: true } }] },
    }),
    workload('Deployment', 'observability', 'grafana', {
      image: 'docker.io/grafana/grafana:12.2.0',
      replicas: 2,
      annotations: reloaded,
      container: envFrom('grafana-secret'),
    }),
    workload('DaemonSet', 'network', 'cloudflared', {
      image: 'docker.io/cloudflare/cloudflared:2026.10.0',
      container: envFrom('cloudflared-secret'),
    }),
    workload('Deployment', 'network', 'external-dns', {
      image: 'registry.k8s.io/external-dns/external-dns:v0.19.0',
      container: env('CF_API_TOKEN', 'external-dns-secret', 'CF_API_TOKEN'),
    }),
    workload('Deployment', 'security', 'oauth2-proxy', {
      image: 'quay.io/oauth2-proxy/oauth2-proxy:v7.12.0',
      replicas: 2,
      container: envFrom('oauth2-proxy-secret'),
    }),
    workload('StatefulSet', 'database', 'postgres', {
      image: 'docker.io/library/postgres:18.1',
      container: env('POSTGRES_PASSWORD', 'postgres-secret', 'POSTGRES_PASSWORD'),
    }),
    cronJob('media', 'recyclarr', '0 4 * * *', {
      image: 'ghcr.io/recyclarr/recyclarr:7.4.1',
      ...envFrom('recyclarr-secret'),
    }),
  ];
}

type Kind = 'Deployment' | 'StatefulSet' | 'DaemonSet';

interface App {
  readonly image: string;
  readonly replicas?: number;
  /** Without a readiness probe, the bot waits for the settle time before it reports success. Default: true. */
  readonly hasProbe?: boolean;
  /** Annotations of the workload itself, such as Reloader's. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly container: JsonObject;
  readonly pod?: JsonObject;
}

function workload(kind: Kind, namespace: string, name: string, app: App): Manifest {
  const labels = labelsOf(name);
  const probe = app.hasProbe === false ? {} : { readinessProbe: { httpGet: { path: '/', port: 8080 } } };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: {
      name,
      namespace,
      labels: { ...labels, 'app.kubernetes.io/managed-by': 'Helm', 'helm.toolkit.fluxcd.io/name': name },
      annotations: { 'meta.helm.sh/release-name': name, ...app.annotations },
    },
    spec: {
      ...(kind === 'DaemonSet' ? {} : { replicas: app.replicas ?? 1 }),
      ...(kind === 'StatefulSet' ? { serviceName: name } : {}),
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ name: 'app', image: app.image, ...probe, ...app.container }], ...app.pod },
      },
    },
  };
}

function labelsOf(name: string): Readonly<Record<string, string>> {
  return { 'app.kubernetes.io/name': name, 'app.kubernetes.io/instance': name };
}

function env(name: string, secret: string, key: string): JsonObject {
  return { env: [{ name, valueFrom: { secretKeyRef: { name: secret, key } } }] };
}

function mounted(secret: string): Pick<App, 'container' | 'pod'> {
  const mount = { name: 'secret', mountPath: '/secrets', readOnly: true };
  return {
    container: { volumeMounts: [mount] },
    pod: { volumes: [{ name: 'secret', secret: { secretName: secret } }] },
  };
}

function envFrom(secret: string): JsonObject {
  return { envFrom: [{ secretRef: { name: secret } }] };
}

function cronJob(namespace: string, name: string, schedule: string, container: JsonObject): Manifest {
  return {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name, namespace, labels: labelsOf(name) },
    spec: {
      schedule,
      jobTemplate: {
        spec: { template: { spec: { restartPolicy: 'Never', containers: [{ name: 'app', ...container }] } } },
      },
    },
  };
}
