/** Simulates Stakater Reloader. */

import { createHash } from 'node:crypto';
import {
  type Json,
  type JsonObject,
  type KubeObject,
  objectsAt,
  sameJson,
  textAt,
  valueAt,
} from './api/kube-object.ts';
import type { Caller, ObjectApi } from './api/object-api.ts';
import { strategicMergePatch } from './api/patches.ts';
import { typeOfKind } from './api/resource-types.ts';
import { type Controller, controllerOf } from './controller.ts';
import { workloadKinds } from './rollouts.ts';
import { WorkQueue } from './work-queue.ts';

const reloaderCaller: Caller = {
  username: 'system:serviceaccount:kube-system:reloader',
  groups: ['system:serviceaccounts', 'system:authenticated'],
};

const triggers = {
  auto: 'reloader.stakater.com/auto',
  secretAuto: 'secret.reloader.stakater.com/auto',
  search: 'reloader.stakater.com/search',
  list: 'secret.reloader.stakater.com/reload',
} as const;

const exclusions = 'secrets.exclude.reloader.stakater.com/reload';

/**
 * Starts Reloader with its default strategy. When a Secret's content changes, annotated workloads get an environment
 * variable with the content's hash, which triggers a rollout.
 */
export function startReloader(api: ObjectApi, delayMs: number): Controller {
  const queue = new WorkQueue(1, (key) => {
    const [namespace = '', name = ''] = key.split('/');
    const secret = api.store.get('Secret', namespace, name);
    if (secret !== undefined) reload(api, secret);
    return Promise.resolve();
  });
  const stop = api.store.listen('Secret', ({ type, object, previous }) => {
    if (type !== 'MODIFIED' || sameJson(object.data, previous?.data)) return;
    queue.add(`${object.metadata.namespace}/${object.metadata.name}`, Math.max(1, delayMs));
  });
  return controllerOf(queue, [stop]);
}

function reload(api: ObjectApi, secret: KubeObject): void {
  const { namespace, name } = secret.metadata;
  const variable = { name: variableName(name), value: hashOf(secret) };
  for (const kind of workloadKinds) {
    for (const workload of api.store.list(kind, namespace)) {
      if (!reloadsOn(workload, secret)) continue;
      const target = { namespace, name: workload.metadata.name };
      api.patch(typeOfKind(kind), target, (current) => withVariable(current, name, variable), {
        caller: reloaderCaller,
      });
    }
  }
}

function reloadsOn(workload: KubeObject, { metadata: secret }: KubeObject): boolean {
  const own = workload.metadata.annotations ?? {};
  // The pod template's annotations only count if the workload has no trigger of its own.
  const annotations = Object.values(triggers).some((key) => key in own)
    ? own
    : { ...(valueAt(workload.spec, 'template', 'metadata', 'annotations') as object), ...own };
  const listIn = (key: string): readonly string[] =>
    (textAt(annotations, key) ?? '').split(',').map((each) => each.trim());
  const isTrue = (key: string): boolean => /^(1|t|T|true|True|TRUE)$/.test(textAt(annotations, key) ?? '');
  const secretSays = (word: string): boolean =>
    secret.annotations?.[`reloader.stakater.com/${word}`] === 'true';
  if (secretSays('ignore') || listIn(exclusions).includes(secret.name)) return false;
  if (listIn(triggers.list).some((pattern) => matches(pattern, secret.name))) return true;
  const isFound = textAt(annotations, triggers.search) === 'true' && secretSays('match');
  const isAutomatic = isFound || isTrue(triggers.auto) || isTrue(triggers.secretAuto);
  return isAutomatic && containerUsing(workload, secret.name) !== undefined;
}

function matches(pattern: string, name: string): boolean {
  try {
    return new RegExp(`^${pattern}$`).test(name);
  } catch {
    return false;
  }
}

/** The first container that mounts the Secret, or else has it in its environment. An init container's use counts for the first container. */
function containerUsing(workload: KubeObject, secret: string): JsonObject | undefined {
  const pod = valueAt(workload.spec, 'template', 'spec');
  const volume = objectsAt(pod, 'volumes').find(
    (each) =>
      textAt(each, 'secret', 'secretName') === secret ||
      objectsAt(each, 'projected', 'sources').some((source) => textAt(source, 'secret', 'name') === secret),
  );
  const mounts = (container: JsonObject): boolean =>
    volume !== undefined && objectsAt(container, 'volumeMounts').some(({ name }) => name === volume['name']);
  const refers = (container: JsonObject): boolean =>
    objectsAt(container, 'env').some(
      (each) => textAt(each, 'valueFrom', 'secretKeyRef', 'name') === secret,
    ) || objectsAt(container, 'envFrom').some((each) => textAt(each, 'secretRef', 'name') === secret);
  const containers = objectsAt(pod, 'containers');
  const find = (uses: typeof mounts): JsonObject | undefined =>
    containers.find(uses) ?? (objectsAt(pod, 'initContainers').some(uses) ? containers[0] : undefined);
  return find(mounts) ?? find(refers);
}

function withVariable(workload: KubeObject, secret: string, variable: JsonObject): KubeObject {
  const container =
    containerUsing(workload, secret) ?? valueAt(workload.spec, 'template', 'spec', 'containers', 0);
  const name = textAt(container, 'name') ?? '';
  const patch = { spec: { template: { spec: { containers: [{ name, env: [variable] }] } } } };
  return strategicMergePatch(workload as unknown as Json, patch) as unknown as KubeObject;
}

/** `sonarr-secret` becomes `STAKATER_SONARR_SECRET_SECRET`. */
function variableName(secret: string): string {
  return `STAKATER_${secret.toUpperCase().replace(/[^A-Z0-9]+/g, '_')}_SECRET`;
}

function hashOf({ data = {} }: KubeObject): string {
  const parts = Object.entries(data).map(
    ([key, value]) => `${key}=${Buffer.from(value, 'base64').toString('utf8')}`,
  );
  return createHash('sha1').update(parts.sort().join(';')).digest('hex');
}
