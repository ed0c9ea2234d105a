/** Runs Flux's three controllers and Reloader, and asks Flux to reconcile. */

import { mkdtemp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../../../playground/free-port.ts';
import type { Answer } from '../../servers/api.ts';
import { startFluxController } from '../../servers/flux.ts';
import { isReady } from '../../servers/flux-folder.ts';
import { filesOf, programPath } from '../../servers/locate.ts';
import { applyCrds } from '../../servers/manifests.ts';
import { until } from '../../servers/until.ts';
import type { Machine } from '../machine.ts';

/** The API paths of Flux's objects. */
export const paths = {
  source: '/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system',
  kustomization: (name: string) =>
    `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/${name}`,
  release: (name: string, namespace = name) =>
    `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases/${name}`,
};

export async function startControllers(machine: Machine): Promise<void> {
  const { adminApi, adminFile, processes } = machine;
  const files = [join(filesOf('flux'), 'kustomizations.yaml')];
  for (const folder of ['source-controller', 'helm-controller'].map((name) => join(filesOf(name), 'crds')))
    files.push(...(await readdir(folder)).map((name) => join(folder, name)));
  await Promise.all(files.map((file) => applyCrds(adminApi, file)));
  const storage = `127.0.0.1:${await freePort()}`;
  processes.start({
    name: 'reloader',
    program: await programPath('reloader'),
    args: [],
    env: { KUBECONFIG: adminFile },
  });
  const artifacts = await mkdtemp(join(processes.folder, 'artifacts-'));
  await Promise.all([
    startFluxController(processes, machine, 'source-controller', [
      `--storage-path=${artifacts}`,
      `--storage-addr=${storage}`,
      `--storage-adv-addr=${storage}`,
    ]),
    startFluxController(processes, machine, 'kustomize-controller'),
    startFluxController(processes, machine, 'helm-controller'),
  ]);
}

/** Waits until an object is Ready with its current spec, and `holds` is true for its status. Returns the status. */
export function untilReady(
  { adminApi }: Machine,
  path: string,
  holds: (status: Answer['body']) => boolean = () => true,
): Promise<Answer['body']> {
  const look = async () => {
    const object = await adminApi.need('GET', path);
    const { metadata, status } = object;
    if (isReady(object) && status.observedGeneration === metadata.generation && holds(status)) return status;
    throw new Error(JSON.stringify(status?.conditions));
  };
  return until(look, { what: `${path} to be ready`, deadlineMs: 90_000, pollMs: 1_000 });
}

/** Does what `flux reconcile` does, without waiting. With `force`, Helm upgrades a release that hasn't changed. */
export async function requestReconcile({ adminApi }: Machine, path: string, force = false): Promise<string> {
  const mark = new Date().toISOString();
  const annotations = {
    'reconcile.fluxcd.io/requestedAt': mark,
    ...(force && { 'reconcile.fluxcd.io/forceAt': mark }),
  };
  const { status, body } = await adminApi.patch('merge', `${path}?fieldManager=flux`, {
    metadata: { annotations },
  });
  if (status !== 200) throw new Error(`asking ${path}: ${status} ${body?.message}`);
  return mark;
}

export async function reconcile(machine: Machine, path: string, force = false): Promise<void> {
  const mark = await requestReconcile(machine, path, force);
  await untilReady(machine, path, ({ lastHandledReconcileAt }) => lastHandledReconcileAt === mark);
}
