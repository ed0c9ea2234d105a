/** Lists what Reloader does when a Secret changes. The mock and the real Reloader run the same cases. */

const auto = { 'reloader.stakater.com/auto': 'true' };
const search = { 'reloader.stakater.com/search': 'true' };
const listed = (names: string) => ({ 'secret.reloader.stakater.com/reload': names });
const excluded = { 'secrets.exclude.reloader.stakater.com/reload': 'watched' };
const reads = { envFrom: [{ secretRef: { name: 'watched' } }] };
const volumes = [{ name: 'files', secret: { secretName: 'watched' } }];

interface Case {
  readonly what: string;
  readonly onWorkload?: object;
  readonly onTemplate?: object;
  readonly onSecret?: object;
  /** The fields of the containers `first` and `second`. By default, the first reads the Secret. */
  readonly containers?: readonly [object, object];
  readonly volumes?: readonly object[];
  /** The container that gets Reloader's variable. Absent if the workload isn't restarted. */
  readonly marks?: 'first' | 'second';
}

export const reloaderCases: readonly Case[] = [
  { what: 'no annotation' },
  { what: 'auto', onWorkload: auto, marks: 'first' },
  { what: 'auto, spelled 1', onWorkload: { 'reloader.stakater.com/auto': '1' }, marks: 'first' },
  { what: 'auto on the template', onTemplate: auto, marks: 'first' },
  { what: 'auto on the template, and a list on the workload', onTemplate: auto, onWorkload: listed('other') },
  { what: 'auto, and a second container', onWorkload: auto, containers: [{}, reads], marks: 'second' },
  { what: 'auto, and a volume that nothing mounts', onWorkload: auto, containers: [{}, {}], volumes },
  {
    what: 'auto, and a mounted volume',
    onWorkload: auto,
    containers: [reads, { volumeMounts: [{ name: 'files', mountPath: '/files' }] }],
    volumes,
    marks: 'second',
  },
  {
    what: 'a list with the name',
    onWorkload: listed('other, watched'),
    containers: [{}, {}],
    marks: 'first',
  },
  { what: 'a list with a pattern', onWorkload: listed('(, wat.*'), marks: 'first' },
  { what: 'a list with a part of the name', onWorkload: listed('watch') },
  { what: 'a search without a match', onWorkload: search },
  {
    what: 'a search',
    onWorkload: search,
    onSecret: { 'reloader.stakater.com/match': 'true' },
    marks: 'first',
  },
  { what: 'an ignored Secret', onWorkload: auto, onSecret: { 'reloader.stakater.com/ignore': 'true' } },
  { what: 'an exclusion', onWorkload: { ...auto, ...excluded } },
  { what: 'an exclusion on the template', onTemplate: { ...auto, ...excluded } },
];

/** A case's Secret and its Deployment, which has no pods. */
export function reloaderObjects(namespace: string, each: Case, value: string) {
  const { onWorkload, onTemplate, onSecret, containers = [reads, {}] } = each;
  const labels = { app: 'app' };
  const pod = {
    containers: ['first', 'second'].map((name, index) => ({ name, image: 'app:1', ...containers[index] })),
    volumes: each.volumes ?? [],
  };
  return {
    secret: {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace, name: 'watched', annotations: { ...onSecret } },
      data: { key: btoa(value) },
    },
    deployment: {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { namespace, name: 'app', annotations: { ...onWorkload } },
      spec: {
        replicas: 0,
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations: { ...onTemplate } }, spec: pod },
      },
    },
  };
}

/** The name of the container that has Reloader's variable. */
export function markedContainer(deployment: any): string | undefined {
  return deployment.spec.template.spec.containers.find((container: object) =>
    JSON.stringify(container).includes('STAKATER_WATCHED_SECRET'),
  )?.name;
}
