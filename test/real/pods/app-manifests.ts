/** Describes the test apps: shell scripts that get a value from Vault in `$TOKEN`, and tell a test which one they have. */

import type { Manifest } from '../servers/manifests.ts';
import { images } from '../servers/pods/images.ts';
import { ports } from './pod.ts';

/** The values that the apps start with have this prefix. */
export const initialPrefix = 'initial-';

/** An app that rejects its value writes this to its log and its termination message, followed by the value. */
export const complaint = 'complaint-from-the-app';

/** The commands that every script can use. `/state` survives a restart of the container. */
const commands = `
trap 'exit 0' TERM
is_initial() { [ "\${TOKEN#${initialPrefix}}" != "$TOKEN" ]; }
serve() { mkdir /tmp/www; printf %s "$TOKEN" >/tmp/www/index.html; httpd -p ${ports.value} -h /tmp/www; }
idle() { sleep 86400 & wait; }
await_signal() { nc -l -p ${ports.signal} </dev/null & wait; }
crash() { echo "${complaint} $TOKEN" | tee /dev/termination-log; exit 1; }
`;

export const scripts = {
  healthy: 'serve; idle',
  crashesAtOnce: 'is_initial || crash; serve; idle',
  /** Without a probe, its pod is ready before it crashes. */
  crashesAfterStart: 'serve; is_initial || { sleep 2; crash; }; idle',
  /** After `signal`, it crashes at every start. */
  crashesOnSignal: '[ -e /state/broken ] && crash; serve; await_signal; touch /state/broken; crash',
  /** Needs five seconds to start, and never gets that far with a new value. */
  neverReady: 'is_initial || idle; sleep 5; serve; idle',
  /** Its first pod only ends after `signal`. */
  ignoresSigterm: 'serve; is_initial || idle; trap "" TERM; await_signal',
} as const;

export interface AppOptions {
  /** The name of the workload, its ExternalSecret and its Vault path. Default: `web`. */
  readonly name?: string;
  readonly kind?: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  /** Default: `scripts.healthy`. */
  readonly script?: string;
  readonly image?: string;
  /** Adds a readiness probe, which passes once the script has run `serve`. */
  readonly probe?: boolean;
  readonly initScript?: string;
  /** The script of a sidecar, that is, an init container that keeps running. */
  readonly sidecarScript?: string;
  /** The script of a second container, which reads no Secret. */
  readonly shipperScript?: string;
  /** More fields for the workload's spec. */
  readonly spec?: object;
  readonly podMetadata?: object;
  /** Replaces the volume at `/state`. */
  readonly state?: object;
  /** More fields for each container. */
  readonly container?: object;
}

export function workloadManifest(namespace: string, options: AppOptions): Manifest {
  const { name = 'web', kind = 'Deployment', script = scripts.healthy, initScript, sidecarScript } = options;
  const container = (containerName: string, text: string): object => ({
    name: containerName,
    image: options.image ?? images.busybox,
    command: ['sh', '-c', commands + text],
    envFrom: [{ secretRef: { name } }],
    volumeMounts: [{ name: 'state', mountPath: '/state' }],
    ...options.container,
  });
  // Once the probe has passed, a busy machine must not make it fail.
  const readinessProbe = { httpGet: { port: ports.value }, periodSeconds: 1, timeoutSeconds: 30 };
  const pod = {
    // Only an app that ignores SIGTERM uses this time.
    terminationGracePeriodSeconds: script === scripts.ignoresSigterm ? 3600 : 2,
    automountServiceAccountToken: false,
    volumes: [{ name: 'state', ...(options.state ?? { emptyDir: {} }) }],
    initContainers: [
      ...(initScript ? [container('migrate', initScript)] : []),
      ...(sidecarScript ? [{ ...container('proxy', sidecarScript), restartPolicy: 'Always' }] : []),
    ],
    containers: [
      { ...container('app', script), ...(options.probe && { readinessProbe }) },
      ...(options.shipperScript ? [{ ...container('logs', options.shipperScript), envFrom: [] }] : []),
    ],
  };
  const labels = { app: name };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { namespace, name },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels, ...options.podMetadata }, spec: pod },
      ...options.spec,
    },
  };
}

/** An ExternalSecret that reads `TOKEN` from a store, and any other keys of the same path. */
export function externalSecretManifest(
  namespace: string,
  name: string,
  { store, ...remoteRef } = { store: 'vault', key: `${namespace}/${name}`, property: 'TOKEN' },
  otherKeys: readonly string[] = [],
): Manifest {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace, name },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: store },
      data: [
        { secretKey: 'TOKEN', remoteRef },
        ...otherKeys.map((property) => ({ secretKey: property, remoteRef: { ...remoteRef, property } })),
      ],
    },
  };
}
