/** Builds the workloads that take an app's Secret. */

import type { Manifest } from './objects.ts';
import { absentKey, secretNameOf, wrongSecretNameOf } from './secret.ts';
import type { App } from './variants.ts';

/** A container's references to Secrets, with the volumes that they need. */
export interface References {
  readonly env?: readonly object[];
  readonly envFrom?: readonly object[];
  readonly volumeMounts?: readonly object[];
  readonly volumes?: readonly object[];
}

type Take = (name: string, keys: readonly string[], optional: object) => References;

const variables: Take = (name, keys, optional) => ({
  env: keys.map((key) => ({
    name: key.toUpperCase().replaceAll(/\W/g, '_'),
    valueFrom: { secretKeyRef: { name, key, ...optional } },
  })),
});
const mounted = (source: object): References => ({
  volumes: [{ name: 'secret', ...source }],
  volumeMounts: [{ name: 'secret', mountPath: '/secrets' }],
});
const itemsOf = (keys: readonly string[]): object[] => keys.map((key) => ({ key, path: key }));

const takes: Record<App['takes'], Take> = {
  secretKeyRef: variables,
  'over 100 references': variables,
  envFrom: (name, _keys, optional) => ({ envFrom: [{ secretRef: { name, ...optional } }] }),
  'envFrom with a prefix': (name, _keys, optional) => ({
    envFrom: [{ prefix: 'MY_', secretRef: { name, ...optional } }],
  }),
  volume: (secretName, _keys, optional) => mounted({ secret: { secretName, ...optional } }),
  items: (secretName, keys, optional) =>
    mounted({ secret: { secretName, items: itemsOf(keys), ...optional } }),
  projected: (name, keys, optional) =>
    mounted({ projected: { sources: [{ secret: { name, items: itemsOf(keys), ...optional } }] } }),
  subPath: (secretName, keys, optional) => ({
    ...mounted({ secret: { secretName, ...optional } }),
    volumeMounts: keys.map((key) => ({ name: 'secret', mountPath: `/secrets/${key}`, subPath: key })),
  }),
};

export function workloadNamesOf({ name, sharing }: App): readonly string[] {
  return sharing === 'two workloads' || sharing === 'shared budget' ? [name, `${name}-worker`] : [name];
}

/** `keys` are those that the app expects in its Secret, and `others` its references to other Secrets. */
export function workloadsOf(
  namespace: string,
  app: App,
  keys: readonly string[],
  others: References,
): readonly Manifest[] {
  const own = takes[app.takes](
    app.mistake === 'wrong reference' ? wrongSecretNameOf(app) : secretNameOf(app),
    app.mistake === 'new key' ? [...keys, absentKey] : keys,
    app.reference === 'optional' ? { optional: true } : {},
  );
  const pod = podOf(app, own, others);
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: app.name, namespace },
    spec: { minAvailable: 1, selector: { matchLabels: { 'part-of': app.name } } },
  };
  return [
    ...workloadNamesOf(app).map((name) => workloadOf(namespace, name, app, pod)),
    ...(app.sharing === 'shared budget' ? [budget] : []),
  ];
}

export function jobNameOf({ name }: App): string {
  return `${name}-job`;
}

/** The CronJob for the part `job`. Its reference is optional, so that no mistake keeps its pod from starting. */
export function jobOf(namespace: string, app: App): Manifest {
  const job: App = { ...app, workload: 'CronJob', container: 'main', restarts: 'by the bot' };
  const pod = podOf(job, takes.envFrom(secretNameOf(app), [], { optional: true }), {});
  return workloadOf(namespace, jobNameOf(app), { ...job, name: jobNameOf(app) }, pod);
}

function podOf(app: App, own: References, others: References): object {
  const image = `registry.example/${app.name}:1`;
  const isInit = app.container === 'init';
  const volumes = [...(own.volumes ?? []), ...(others.volumes ?? [])];
  const main = { name: 'app', image, readinessProbe: { tcpSocket: { port: 8080 } } };
  return {
    ...(isInit && { initContainers: [{ name: 'prepare', image, ...containerFields([own]) }] }),
    containers: [{ ...main, ...containerFields(isInit ? [others] : [own, others]) }],
    ...(volumes.length > 0 && { volumes }),
  };
}

function containerFields(all: readonly References[]): object {
  const fields = (['env', 'envFrom', 'volumeMounts'] as const).map(
    (field) => [field, all.flatMap((each) => each[field] ?? [])] as const,
  );
  return Object.fromEntries(fields.filter(([, list]) => list.length > 0));
}

function workloadOf(namespace: string, name: string, app: App, pod: object): Manifest {
  const annotations = { 'reloader.stakater.com/auto': 'true' };
  const metadata = { name, namespace, ...(app.restarts === 'by Reloader' && { annotations }) };
  const labels = { app: name, 'part-of': app.name };
  const kept = (kind: string, spec: object): Manifest => ({
    apiVersion: 'apps/v1',
    kind,
    metadata,
    spec: { ...spec, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
  const template = { metadata: { labels }, spec: { ...pod, restartPolicy: 'Never' } };
  const cronJob = (suspend: boolean): Manifest => ({
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata,
    spec: { schedule: '0 3 1 1 *', suspend, jobTemplate: { spec: { template } } },
  });
  return {
    rolling: kept('Deployment', { replicas: 1 }),
    Recreate: kept('Deployment', { replicas: 1, strategy: { type: 'Recreate' } }),
    'no replicas': kept('Deployment', { replicas: 0 }),
    StatefulSet: kept('StatefulSet', { replicas: 1, serviceName: name }),
    DaemonSet: kept('DaemonSet', {}),
    CronJob: cronJob(false),
    'suspended CronJob': cronJob(true),
  }[app.workload];
}
