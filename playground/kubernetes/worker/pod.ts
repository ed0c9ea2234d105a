/** Runs the real worker in this process, with the environment and the files that its pod would have. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runWorker } from '../../../src/worker/run.ts';
import { type KubeObject, listAt, objectsAt, textAt } from '../api/kube-object.ts';
import type { ObjectStore } from '../api/object-store.ts';
import type { Tokens } from '../api/tokens.ts';

export type RunWorker = typeof runWorker;

export interface WorkerPodOptions {
  /** Collects the lines that the worker prints. */
  readonly output: string[];
  readonly runWorker?: RunWorker | undefined;
}

export async function runWorkerPod(
  pod: KubeObject,
  store: ObjectStore,
  tokens: Tokens,
  { output, runWorker: run = runWorker }: WorkerPodOptions,
): Promise<{ readonly exitCode: number; readonly message: string | undefined }> {
  const [container] = objectsAt(pod, 'spec', 'containers');
  const env = Object.fromEntries(
    objectsAt(container, 'env').map((each) => [textAt(each, 'name') ?? '', valueOf(each, pod)]),
  );
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-worker-'));
  try {
    const tokenFile = join(folder, 'vault-token');
    const account = textAt(pod, 'spec', 'serviceAccountName') ?? 'default';
    await writeFile(tokenFile, tokens.issue(pod.metadata.namespace ?? '', account, ['vault']).token, {
      mode: 0o600,
    });
    await mountVolumes(pod, store, folder);
    const amend = (name: string, paths: object) => ({
      [name]: JSON.stringify({ ...(JSON.parse(env[name] ?? '{}') as object), ...paths }),
    });
    let message: string | undefined;
    const exitCode = await run({
      args: listAt(container, 'command').slice(2) as readonly string[],
      env: {
        ...env,
        ...amend('WORKER_SETTINGS', { tokenFile }),
        ...amend('ISSUER_SETTINGS', { credentialDirectory: folder }),
        LOGIN_CHECKS_FILE: join(folder, 'checks.json'),
      },
      print: (line) => void output.push(line),
      report: (text) => void (message = text),
    });
    return { exitCode, message };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function mountVolumes(pod: KubeObject, store: ObjectStore, folder: string): Promise<void> {
  for (const volume of objectsAt(pod, 'spec', 'volumes')) {
    const secret = store.get('Secret', pod.metadata.namespace, textAt(volume, 'secret', 'secretName') ?? '');
    for (const [key, value] of Object.entries(secret?.data ?? {}))
      await writeFile(join(folder, key), Buffer.from(value, 'base64'), { mode: 0o600 });
    const map = store.get('ConfigMap', pod.metadata.namespace, textAt(volume, 'configMap', 'name') ?? '');
    for (const [key, value] of Object.entries(map?.data ?? {})) await writeFile(join(folder, key), value);
  }
}

/** Resolves a literal value, or a pod annotation that is passed through the downward API. */
function valueOf(variable: object, { metadata }: KubeObject): string {
  const field = textAt(variable, 'valueFrom', 'fieldRef', 'fieldPath') ?? '';
  const [, annotation = ''] = /^metadata\.annotations\['(.+)'\]$/.exec(field) ?? [];
  return textAt(variable, 'value') ?? metadata.annotations?.[annotation] ?? '';
}
