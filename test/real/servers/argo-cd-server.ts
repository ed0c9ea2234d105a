/** Runs the real Argo CD API server, for its logins. It needs no controller, repo server or Dex. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { freePort } from '../../../playground/free-port.ts';
import { type Api, openApi } from './api.ts';
import { startRedis } from './argo-cd.ts';
import { startControlPlane } from './control-plane.ts';
import { programPath } from './locate.ts';
import type { Processes } from './processes.ts';
import { until } from './until.ts';

const namespace = 'argocd';

export interface ArgoCdServer {
  readonly url: string;
  /** Returns the status of the response. */
  logIn(username: string, password: string): Promise<number>;
}

/** `accounts` maps names to their capability, such as `login`. All have the same password, and `admin` is disabled. */
export async function startArgoCdServer(
  processes: Processes,
  accounts: Readonly<Record<string, string>>,
  password: string,
): Promise<ArgoCdServer> {
  const program = await programPath('argocd');
  const [plane, redis] = await Promise.all([startControlPlane(processes), startRedis(processes)]);
  const { stdout } = await promisify(execFile)(program, ['account', 'bcrypt', '--password', password], {
    env: { HOME: processes.folder },
  });
  const api = openApi({ url: plane.url, ca: plane.ca, token: plane.adminToken });
  await createEmptyCrds(api);
  await createSettings(api, accounts, stdout.trim());
  await api.close();
  const [port, metrics, unused] = [await freePort(), await freePort(), await freePort()];
  const { check } = processes.start({
    name: 'argocd-server',
    program,
    args: [
      '--insecure',
      '--address=127.0.0.1',
      `--port=${port}`,
      `--staticassets=${processes.folder}`,
      '--metrics-address=127.0.0.1',
      `--metrics-port=${metrics}`,
      `--redis=${redis}`,
      `--kubeconfig=${plane.adminFile}`,
      `--namespace=${namespace}`,
      // These are never used, but their default addresses are host names.
      `--repo-server=127.0.0.1:${unused}`,
      `--dex-server=127.0.0.1:${unused}`,
    ],
    env: { ARGOCD_BINARY_NAME: 'argocd-server', ARGOCD_FAKE_IN_CLUSTER: 'true', KUBECONFIG: plane.adminFile },
  });
  const url = `http://127.0.0.1:${port}`;
  await until(async () => (await fetch(`${url}/healthz`)).ok, { what: 'Argo CD', deadlineMs: 60_000, check });
  return {
    url,
    async logIn(username, given) {
      const body = JSON.stringify({ username, password: given });
      const headers = { 'content-type': 'application/json' };
      return (await fetch(`${url}/api/v1/session`, { method: 'POST', headers, body })).status;
    },
  };
}

async function createEmptyCrds(api: Api): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }];
  for (const kind of ['Application', 'AppProject', 'ApplicationSet']) {
    const plural = `${kind.toLowerCase()}s`;
    await api.need('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.argoproj.io` },
      spec: { group: 'argoproj.io', scope: 'Namespaced', names: { kind, plural }, versions },
    });
    await until(() => api.need('GET', `/apis/argoproj.io/v1alpha1/${plural}`), { what: plural });
  }
}

async function createSettings(
  api: Api,
  accounts: Readonly<Record<string, string>>,
  hash: string,
): Promise<void> {
  const data: Record<string, string> = { 'admin.enabled': 'false' };
  const stringData: Record<string, string> = {
    'server.secretkey': randomBytes(16).toString('hex'),
    'admin.password': hash,
  };
  for (const [name, capability] of Object.entries(accounts)) {
    data[`accounts.${name}`] = capability;
    stringData[`accounts.${name}.password`] = hash;
  }
  const named = (name: string) => ({ metadata: { name, labels: { 'app.kubernetes.io/part-of': 'argocd' } } });
  const base = `/api/v1/namespaces/${namespace}`;
  await api.need('POST', '/api/v1/namespaces', named(namespace));
  await api.need('POST', `${base}/configmaps`, { ...named('argocd-cm'), data });
  await api.need('POST', `${base}/configmaps`, named('argocd-rbac-cm'));
  await api.need('POST', `${base}/secrets`, { ...named('argocd-secret'), stringData });
}
