/** Runs a real Kubernetes control plane. */

import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import { Agent, fetch } from 'undici';
import { freePort } from '../../../playground/free-port.ts';
import { makeCertificate } from '../../unit/adapters/clients/vault/make-certificate.ts';
import { programPath } from './locate.ts';
import type { Processes, Running, Start } from './processes.ts';
import { until } from './until.ts';

/**
 * The address of the Service `kubernetes`, where pods look for the API server. A control plane for real pods listens
 * there, so the cluster needs no kube-proxy.
 */
export const serviceAddress = '10.0.0.1';
export const serviceRange = '10.0.0.0/24';

/** A Kubernetes API server with etcd and the controllers that rollouts need. It starts no kubelet. */
export interface ControlPlane {
  readonly url: string;
  /** The API server's certificate, in PEM. */
  readonly ca: string;
  /** The same certificate as a file, for programs that take a path. */
  readonly caFile: string;
  readonly admin: KubeConfig;
  readonly adminToken: string;
  /** The path of the admin's kubeconfig file. */
  readonly adminFile: string;
  /** `start` resolves when the API server is ready again. */
  readonly apiServer: { stop(): Promise<void>; start(): Promise<void> };
}

/** A second administrator. Only its requests go to the audit log, which is next to the kubeconfig. */
export const auditedUser = {
  token: (adminToken: string): string => `audited-${adminToken}`,
  log: 'audit.log',
};

/**
 * Starts etcd, kube-apiserver and kube-controller-manager. Resolves when the API server is ready. A cluster with
 * kube-proxy passes `nodeAddress`: the API server then listens there, Services get endpoints, and claims get volumes.
 */
export async function startControlPlane(
  processes: Processes,
  forPods = false,
  nodeAddress?: string,
): Promise<ControlPlane> {
  const hasProxy = nodeAddress !== undefined;
  const [client, peer] = [await freePort(), await freePort()];
  const [host, port] = forPods
    ? [nodeAddress ?? serviceAddress, hasProxy ? 6443 : 443]
    : ['127.0.0.1', await freePort()];
  const store = await startEtcd(processes, client, peer, hasProxy);
  const adminToken = randomBytes(16).toString('hex');
  const { cert: ca, key } = makeCertificate(host, {
    otherNames: hasProxy ? [serviceAddress, 'kubernetes.default.svc'] : [],
  });
  const caFile = join(processes.folder, 'apiserver.crt');
  await writeFile(caFile, ca);
  const command = await prepareApiServer(processes, {
    store,
    host,
    port,
    forPods,
    hasProxy,
    adminToken,
    caFile,
    key,
  });
  const url = `https://${host}:${port}`;
  let running: Running | undefined;
  const apiServer = {
    stop: async () => running?.stop(),
    async start() {
      running = processes.start(command);
      await waitUntilReady(url, { ca, adminToken, check: running.check });
    },
  };
  await apiServer.start();
  const admin = kubeConfig({ url, ca, token: adminToken });
  const adminFile = join(processes.folder, 'admin.kubeconfig');
  await writeFile(adminFile, admin.exportConfig(), { mode: 0o600 });
  await startControllerManager(processes, adminFile, { forPods, hasProxy });
  return { url, ca, caFile, admin, adminToken, adminFile, apiServer };
}

/** A client configuration for one bearer token. */
export function kubeConfig({ url, ca, token }: { url: string; ca: string; token: string }): KubeConfig {
  const config = new KubeConfig();
  config.loadFromOptions({
    clusters: [{ name: 'real', server: url, caData: Buffer.from(ca).toString('base64') }],
    users: [{ name: 'user', token }],
    contexts: [{ name: 'real', cluster: 'real', user: 'user' }],
    currentContext: 'real',
  });
  return config;
}

async function startEtcd(
  processes: Processes,
  client: number,
  peer: number,
  flushes: boolean,
): Promise<string> {
  const url = `http://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  processes.start({
    name: 'etcd',
    program: await programPath('etcd'),
    args: [
      `--data-dir=${join(processes.folder, 'etcd')}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
      // Tests read the client URL from the JSON log, which is not the default in etcd 3.4.
      '--logger=zap',
      // The data is discarded after the test, so only a cluster whose disk can be slowed down waits for it.
      `--unsafe-no-fsync=${!flushes}`,
    ],
  });
  return url;
}

interface ApiServer {
  readonly store: string;
  readonly host: string;
  readonly port: number;
  readonly forPods: boolean;
  readonly hasProxy: boolean;
  readonly adminToken: string;
  /**
   * The serving certificate and its key. The API server would otherwise generate RSA keys, which are slow to create
   * and to sign with.
   */
  readonly caFile: string;
  readonly key: string;
}

async function prepareApiServer(
  processes: Processes,
  { store, host, port, forPods, hasProxy, adminToken, caFile, key }: ApiServer,
): Promise<Start> {
  const keys = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const file = (name: string): string => join(processes.folder, name);
  await writeFile(file('apiserver.key'), key, { mode: 0o600 });
  await writeFile(file('sa.pub'), keys.publicKey);
  await writeFile(file('sa.key'), keys.privateKey, { mode: 0o600 });
  // The group passes every authorization check, as a cluster's first administrator does.
  const users = [`${adminToken},admin,admin`, `${auditedUser.token(adminToken)},audited,audited`];
  await writeFile(file('tokens.csv'), users.map((each) => `${each},"system:masters"\n`).join(''), {
    mode: 0o600,
  });
  const rules = [{ level: 'Metadata', users: ['audited'] }];
  await writeFile(
    file('audit.json'),
    JSON.stringify({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules }),
  );
  return {
    name: 'kube-apiserver',
    program: await programPath('kube-apiserver'),
    args: [
      `--etcd-servers=${store}`,
      // Tests inspect every past state of an object, and compaction would drop those from ten minutes ago.
      '--etcd-compaction-interval=0',
      `--tls-cert-file=${caFile}`,
      `--tls-private-key-file=${file('apiserver.key')}`,
      `--bind-address=${host}`,
      `--advertise-address=${host}`,
      `--secure-port=${port}`,
      `--service-cluster-ip-range=${serviceRange}`,
      '--authorization-mode=RBAC',
      // Each plugin waits for a controller that doesn't run: one that removes a new node's taint, or one that writes a
      // root CA ConfigMap into each namespace.
      `--disable-admission-plugins=${forPods ? 'TaintNodesByCondition' : 'ServiceAccount'}`,
      '--kubelet-preferred-address-types=InternalIP',
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${file('sa.pub')}`,
      `--service-account-signing-key-file=${file('sa.key')}`,
      `--token-auth-file=${file('tokens.csv')}`,
      `--audit-policy-file=${file('audit.json')}`,
      `--audit-log-path=${file(auditedUser.log)}`,
      `--endpoint-reconciler-type=${hasProxy ? 'lease' : 'none'}`,
      // This feature adds overhead to every request, and no test client needs throttling.
      '--enable-priority-and-fairness=false',
    ],
  };
}

async function waitUntilReady(
  url: string,
  { ca, adminToken, check }: { ca: string; adminToken: string; check: () => void },
): Promise<void> {
  const dispatcher = new Agent({ connect: { ca } });
  const headers = { authorization: `Bearer ${adminToken}` };
  const ask = async (): Promise<boolean> => (await fetch(`${url}/readyz`, { dispatcher, headers })).ok;
  try {
    await until(ask, { what: 'kube-apiserver to be ready', deadlineMs: 60_000, check });
  } finally {
    await dispatcher.close();
  }
}

async function startControllerManager(
  processes: Processes,
  kubeconfig: string,
  { forPods, hasProxy }: Pick<ApiServer, 'forPods' | 'hasProxy'>,
): Promise<void> {
  const controllers = [
    'deployment-controller',
    'replicaset-controller',
    'statefulset-controller',
    'daemonset-controller',
    'garbage-collector-controller',
    'namespace-controller',
    'serviceaccount-controller',
    'serviceaccount-token-controller',
    ...(forPods
      ? [
          'root-ca-certificate-publisher-controller',
          'job-controller',
          'cronjob-controller',
          'resourcequota-controller',
        ]
      : []),
    ...(hasProxy
      ? [
          'endpoints-controller',
          'endpointslice-controller',
          'persistentvolume-binder-controller',
          'persistentvolumeclaim-protection-controller',
        ]
      : []),
  ];
  processes.start({
    name: 'kube-controller-manager',
    program: await programPath('kube-controller-manager'),
    args: [
      `--kubeconfig=${kubeconfig}`,
      `--controllers=${controllers.join(',')}`,
      `--service-account-private-key-file=${join(processes.folder, 'sa.key')}`,
      `--root-ca-file=${join(processes.folder, 'apiserver.crt')}`,
      '--leader-elect=false',
      '--kube-api-qps=200',
      // Nothing connects to the controller manager.
      '--secure-port=0',
    ],
  });
}
