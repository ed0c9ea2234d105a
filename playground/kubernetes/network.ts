/** The homelab's Services and Ingresses, from which `init` and `classify` learn the addresses of its servers. */

import type { Manifest } from './api/kube-object.ts';

interface Server {
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
  readonly isPublic?: true;
}

const servers: readonly Server[] = [
  { namespace: 'media', name: 'jellyfin', port: 8096, isPublic: true },
  { namespace: 'media', name: 'sonarr', port: 8989 },
  { namespace: 'media', name: 'radarr', port: 7878 },
  { namespace: 'home', name: 'paperless', port: 8000, isPublic: true },
  { namespace: 'observability', name: 'grafana', port: 3000, isPublic: true },
  { namespace: 'database', name: 'postgres', port: 5432 },
];

export const homelabNetwork: readonly Manifest[] = servers.flatMap((each) =>
  each.isPublic ? [serviceOf(each), ingressOf(each)] : [serviceOf(each)],
);

function serviceOf({ namespace, name, port }: Server): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace, name },
    spec: { selector: { 'app.kubernetes.io/name': name }, ports: [{ port, targetPort: port }] },
  };
}

function ingressOf({ namespace, name, port }: Server): Manifest {
  const path = { path: '/', pathType: 'Prefix', backend: { service: { name, port: { number: port } } } };
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { namespace, name },
    spec: { rules: [{ host: `${name}.home.example`, http: { paths: [path] } }] },
  };
}
