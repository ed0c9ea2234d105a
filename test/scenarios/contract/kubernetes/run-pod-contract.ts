/** Runs the pod cases against a cluster over raw HTTP, without any bot code. */

import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { KubernetesStandIn } from '../../../../playground/kubernetes/stand-in.ts';
import { initialPrefix, workloadManifest } from '../../../real/pods/app-manifests.ts';
import { type Answer, type Api, openApi } from '../../../real/servers/api.ts';
import { until } from '../../../real/servers/until.ts';
import { type PodCase, podCases, type Trial } from './pod-cases.ts';

export interface PodContractServer {
  readonly url: string;
  readonly ca: string;
  /** An admin's token. */
  readonly token: string;
  /** The mock cluster, which can't run an app's script and has to be told what the script does. */
  readonly simulation?: KubernetesStandIn;
}

const initialValue = `${initialPrefix}value`;

export function runPodContract(name: string, getServer: () => PodContractServer): void {
  describe.concurrent(name, () => {
    test.each(podCases.map((each) => [each.what, each] as const))('%s', async (_what, podCase) => {
      const server = getServer();
      const api = openApi(server);
      const namespace = `contract-${randomBytes(3).toString('hex')}`;
      await api.need('POST', '/api/v1/namespaces', {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: namespace },
      });
      try {
        await podCase.play(await startApp(api, namespace, podCase, server));
      } finally {
        await api.call('DELETE', `/api/v1/namespaces/${namespace}`);
        // An app that ignores SIGTERM would otherwise run for its whole grace period.
        await api.call('DELETE', `/api/v1/namespaces/${namespace}/pods?gracePeriodSeconds=0`);
        await api.close();
      }
    });
  });
}

/** Starts the case's app with its initial value, and waits until its pods are ready. */
async function startApp(
  api: Api,
  namespace: string,
  podCase: PodCase,
  { simulation }: PodContractServer,
): Promise<Trial> {
  const manifest = workloadManifest(namespace, podCase.app);
  const workloads = `/apis/apps/v1/namespaces/${namespace}/${manifest.kind.toLowerCase()}s`;
  const [secrets, pods] = [`/api/v1/namespaces/${namespace}/secrets`, `/api/v1/namespaces/${namespace}/pods`];
  const list = async (): Promise<Answer['body'][]> =>
    (await api.need('GET', `${pods}?labelSelector=app%3Dweb`)).items.toSorted(
      (a: Answer['body'], b: Answer['body']) => Number(isRestarted(a)) - Number(isRestarted(b)),
    );
  const trial: Trial = {
    async setValue(value, key = 'TOKEN') {
      await api.call('DELETE', `${secrets}/web`);
      if (value === 'missing') return;
      const data = { [key]: Buffer.from(value === 'initial' ? initialValue : value).toString('base64') };
      await api.need('POST', secrets, { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'web' }, data });
    },
    async patchTemplate(template) {
      expect((await api.patch('strategic', `${workloads}/web`, { spec: { template } })).status).toBe(200);
    },
    restart: (spec = {}) => trial.patchTemplate({ metadata: { annotations: { restarted: 'yes' } }, spec }),
    podsBecome: (expected) => eventually(list, expected),
    statusBecomes: (expected) =>
      eventually(async () => (await api.need('GET', `${workloads}/web`)).status, expected),
    async newPodHas(expected) {
      const read = async (): Promise<unknown> => {
        const name = (await list()).find(isRestarted)?.metadata.name;
        if (name === undefined) return undefined;
        if (simulation) return simulation.containersOf(`${namespace}/web`).find(({ pod }) => pod === name);
        // Any change to a pod makes the kubelet update its volumes, which it otherwise does once a minute.
        const annotations = { touched: String(Math.floor(Date.now() / 2000)) };
        await api.patch('strategic', `${pods}/${name}`, { metadata: { annotations } });
        return (await api.call('GET', `${pods}/${name}/log?tailLines=1`)).body;
      };
      const { variables, files } = await eventually(read, expected);
      expect(files).toEqual(expected.files);
      expect(Object.keys(variables).filter((name) => name.startsWith('APP_'))).toEqual(
        Object.keys(expected.variables),
      );
    },
    async newPodWas(expected) {
      const isSeen = async (): Promise<boolean> => seen.some((pod) => matches(pod, expected));
      await until(isSeen, { what: 'a state of the new pod', deadlineMs }).catch(() =>
        expect(seen).toContainEqual(expected),
      );
    },
  };
  const seen: Answer['body'][] = [];
  api.watch(pods, (pod) => void (isRestarted(pod) && seen.push(pod)));
  await trial.setValue('initial');
  await api.need('POST', workloads, manifest);
  await until(async () => isRolledOut((await api.need('GET', `${workloads}/web`)).status), {
    what: 'the first pods',
    deadlineMs,
  });
  simulation?.setBehavior(`${namespace}/web`, podCase.behavior ?? {});
  if (podCase.isStuck) simulation?.faults.stuckRollouts.add(`${namespace}/web`);
  return trial;
}

/** A real kubelet backs off for 10, 20 and then 40 seconds. */
const deadlineMs = 45_000;

function isRolledOut(status: Answer['body']): boolean {
  return status?.availableReplicas === 1 || status?.numberAvailable >= (status?.desiredNumberScheduled || 1);
}

function isRestarted(pod: Answer['body']): boolean {
  return pod.metadata.annotations?.restarted !== undefined;
}

function matches(actual: unknown, expected: object): boolean {
  try {
    expect(actual).toMatchObject(expected);
    return true;
  } catch {
    return false;
  }
}

async function eventually(read: () => Promise<Answer['body']>, expected: object): Promise<Answer['body']> {
  let last: unknown;
  const isReached = async (): Promise<boolean> => {
    last = await read();
    return matches(last, expected);
  };
  await until(isReached, { what: 'the expected state', deadlineMs }).catch(() => undefined);
  expect(last).toMatchObject(expected);
  return last;
}
