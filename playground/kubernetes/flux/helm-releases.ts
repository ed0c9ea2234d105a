/** Simulates the Flux helm-controller. */

import { createHash } from 'node:crypto';
import { type JsonObject, type KubeObject, keyOf, objectsAt } from '../api/kube-object.ts';
import { wholeSeconds } from '../api/object-api.ts';
import { type Controller, type ControllerContext, controllerOf, pause, type Ready } from '../controller.ts';
import { WorkQueue } from '../work-queue.ts';
import { handledRequestStatus, messageOf, needsReconcile, writeStatus } from './reconcile.ts';
import { helmValuesFrom, watchSecrets } from './values-from.ts';

/** Returns a release's status fields. The release version only increases if the values have changed. */
function upgrade(object: KubeObject, values: unknown, lastDeployed: string): JsonObject {
  const configDigest = `sha256:${createHash('sha256').update(JSON.stringify(values)).digest('hex')}`;
  const [last] = objectsAt(object, 'status', 'history');
  const version = Number(last?.['version'] ?? 0) + 1;
  const next = { version, status: 'deployed', configDigest, lastDeployed };
  return {
    lastAttemptedConfigDigest: configDigest,
    history: [last?.['configDigest'] === configDigest ? last : next],
  };
}

function succeeded(status: JsonObject, release: string): Ready {
  const isFirst = objectsAt(status, 'history')[0]?.['version'] === 1;
  const message = `Helm ${isFirst ? 'install' : 'upgrade'} succeeded for release ${release}`;
  return { status: 'True', reason: isFirst ? 'InstallSucceeded' : 'UpgradeSucceeded', message };
}

/** Upgrades a HelmRelease whenever its values change. No workloads are created, because the seed data has them. */
export function runHelmReleases(context: ControllerContext): Controller {
  const { api, timing, now } = context;
  const queue = new WorkQueue(4, async (key) => {
    await pause(timing.reconcileMs);
    const [namespace = '', name = ''] = key.split('/');
    const object = api.store.get('HelmRelease', namespace, name);
    if (object === undefined || object.spec?.['suspend'] === true) return;
    const time = wholeSeconds(now());
    try {
      const status = upgrade(object, [object.spec?.['values'], helmValuesFrom(api, object)], time);
      const ready = succeeded(status, key);
      writeStatus(api, object, { ready, more: { ...status, ...handledRequestStatus(object) }, time });
    } catch (error) {
      const ready = { status: 'False', reason: 'ValuesError', message: messageOf(error) } as const;
      writeStatus(api, object, { ready, more: handledRequestStatus(object), time });
      queue.add(key, Math.max(50, timing.reconcileMs * 10));
    }
  });
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  for (const each of api.store.list('HelmRelease')) add(each);
  return controllerOf(queue, [
    api.store.listen('HelmRelease', ({ type, object, previous }) => {
      if (type !== 'DELETED' && needsReconcile(object, previous)) add(object);
    }),
    watchSecrets(context, 'HelmRelease', ['valuesFrom'], add),
  ]);
}
