/** The behavior of pods that the bot relies on, which the simulated pods must share with real ones. */

import { expect } from 'vitest';
import type { AppBehavior } from '../../../../playground/kubernetes/pods/behavior.ts';
import type { Holdings } from '../../../../playground/kubernetes/pods/secret-values.ts';
import { type AppOptions, initialPrefix, scripts } from '../../../real/pods/app-manifests.ts';
import type { Answer } from '../../../real/servers/api.ts';

/** A running app named `web`. Expected objects are matched against actual ones, which may have more fields. */
export interface Trial {
  /** Changes the app's Secret. */
  setValue(value: 'initial' | 'new' | 'missing', key?: string): Promise<void>;
  /** Adds the annotation `restarted` to the pod template, with these changes to the pod's spec. */
  restart(spec?: object): Promise<void>;
  patchTemplate(template: object): Promise<void>;
  /** Waits for exactly these pods, and returns them. Those without the annotation come first. */
  podsBecome(expected: readonly object[]): Promise<Answer['body']>;
  /** Waits for this status of the workload, and returns it. */
  statusBecomes(expected: object): Promise<Answer['body']>;
  /** Waits until a pod with the annotation has been in this state, however briefly. */
  newPodWas(expected: object): Promise<void>;
  /** Waits until the pod with the annotation has these values. Its app must run `reportsValues`. */
  newPodHas(expected: Omit<Holdings, 'filesAtStart'>): Promise<void>;
}

export interface PodCase {
  readonly what: string;
  readonly app: AppOptions;
  /** What the app's script does, for the simulation. */
  readonly behavior?: AppBehavior;
  readonly isStuck?: true;
  play(trial: Trial): Promise<void>;
}

const time = expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
const running = { running: { startedAt: time } };
const crashed = { terminated: { exitCode: 1, reason: 'Error', startedAt: time, finishedAt: time } };
const backingOff = { ready: false, state: waiting('CrashLoopBackOff'), lastState: crashed };
const healthy = pod('Running', 'True', { name: 'app', ready: true, restartCount: 0, state: running });
const restarted = { ...healthy, metadata: { annotations: { restarted: 'yes' } } };
const finished = { type: 'Progressing', status: 'True', reason: 'NewReplicaSetAvailable' };

/** Which reason remains depends on the order of the controller's own updates. The bot treats them alike. */
const unfinished = {
  type: 'Progressing',
  status: 'True',
  reason: expect.stringMatching(/^(?:NewReplicaSetCreated|FoundNewReplicaSet|ReplicaSetUpdated)$/),
};
const rejects: AppBehavior = { crashes: 'on new value' };

function waiting(reason: string): object {
  return { waiting: { reason } };
}

function including(...conditions: readonly object[]): unknown {
  return expect.arrayContaining(conditions.map((each) => expect.objectContaining(each)));
}

function pod(phase: string, ready: string, container: object, init?: object): object {
  const conditions = including({ type: 'PodScheduled', status: 'True' }, { type: 'Ready', status: ready });
  return {
    status: {
      phase,
      conditions,
      containerStatuses: [container],
      ...(init && { initContainerStatuses: [init] }),
    },
  };
}

function ownedBy(kind: string, name: string, labels: object): object {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind, name, controller: true }];
  return { metadata: { labels: { app: 'web', ...labels }, ownerReferences } };
}

async function rotate(trial: Trial): Promise<void> {
  await trial.setValue('new');
  await trial.restart();
}

/** Logs as JSON the variables that start with `APP_`, and the files and empty directories in `/in`. */
const reportsValues = `
join() { tr '\\n' , | sed 's/,$//'; }
variables() { env | sed -n 's/^\\(APP_[A-Z]*\\)=\\(.*\\)/"\\1":"\\2"/p'; }
files() { for f in /in/* /in/*/* /in/*/*/*; do [ -f "$f" ] && echo "\\"$f\\":\\"$(cat "$f")\\""; done; }
empty() { for d in /in/*; do [ -d "$d" ] && [ -z "$(ls "$d")" ] && echo "\\"$d\\""; done; }
while sleep 1; do echo "{\\"variables\\":{$(variables | join)},\\"files\\":{$(files | join)},\\"emptyDirectories\\":[$(empty | join)]}"; done`;

const initial = `${initialPrefix}value`;
const absentItem = { key: 'ABSENT', path: 'absent' };

/** Adds volumes to the pod. Each mount is a volume's name, a name in `/in`, and a `subPath`. */
function mounting(volumes: Record<string, object>, ...mounts: readonly (readonly string[])[]): object {
  const volumeMounts = mounts.map(([name, path, subPath]) => ({ name, mountPath: `/in/${path}`, subPath }));
  return {
    volumes: Object.entries(volumes).map(([name, source]) => ({ name, ...source })),
    containers: [{ name: 'app', volumeMounts }],
  };
}

export const podCases: readonly PodCase[] = [
  {
    what: 'a restart replaces a Deployment’s pod, whose probe passes after its container has started',
    // The kubelet may skip a state that lasts less than a second or two, so the app takes its time to start.
    app: { script: 'is_initial || sleep 8; serve; idle', probe: true },
    async play(trial) {
      await rotate(trial);
      await trial.newPodWas(pod('Running', 'False', { ready: false, state: running }));
      const [fresh] = await trial.podsBecome([restarted]);
      const hash = fresh.metadata.labels['pod-template-hash'];
      expect(fresh).toMatchObject({
        ...ownedBy('ReplicaSet', `web-${hash}`, {}),
        spec: { restartPolicy: 'Always' },
      });
      await trial.statusBecomes({ observedGeneration: 2, replicas: 1, conditions: including(finished) });
    },
  },
  {
    what: 'a StatefulSet’s pod keeps its name, and has the revision of the status',
    app: { kind: 'StatefulSet' },
    async play(trial) {
      await trial.restart();
      const [fresh] = await trial.podsBecome([restarted]);
      const { updateRevision } = await trial.statusBecomes({ observedGeneration: 2, updatedReplicas: 1 });
      expect(fresh).toMatchObject(
        ownedBy('StatefulSet', 'web', { 'controller-revision-hash': updateRevision }),
      );
      expect(fresh.metadata.name).toBe('web-0');
      await trial.statusBecomes({ currentRevision: updateRevision, readyReplicas: 1 });
    },
  },
  {
    what: 'a DaemonSet’s pods are replaced',
    app: { kind: 'DaemonSet' },
    async play(trial) {
      await trial.restart();
      const { desiredNumberScheduled: nodes } = await trial.statusBecomes({ observedGeneration: 2 });
      const [fresh] = await trial.podsBecome(Array.from({ length: nodes }, () => restarted));
      expect(fresh).toMatchObject(
        ownedBy('DaemonSet', 'web', { 'controller-revision-hash': expect.any(String) }),
      );
      await trial.statusBecomes({ updatedNumberScheduled: nodes, numberAvailable: nodes });
    },
  },
  {
    what: 'without a probe, a crashing app finishes its rollout, is ready between crashes, and recovers with its old value',
    app: { script: 'serve; is_initial || { sleep 8; crash; }; idle' },
    behavior: { ...rejects, crashAfterMs: 200 },
    async play(trial) {
      await rotate(trial);
      await trial.newPodWas(healthy);
      await trial.newPodWas(pod('Running', 'False', { ready: false, state: crashed }));
      await trial.newPodWas(
        pod('Running', 'True', { ready: true, restartCount: 1, state: running, lastState: crashed }),
      );
      const [{ metadata }] = await trial.podsBecome([pod('Running', 'False', backingOff)]);
      await trial.statusBecomes({
        observedGeneration: 2,
        updatedReplicas: 1,
        unavailableReplicas: 1,
        conditions: including(finished, { type: 'Available', status: 'False' }),
      });
      await trial.setValue('initial');
      await trial.podsBecome([
        {
          ...pod('Running', 'True', { state: running, lastState: crashed }),
          metadata: { uid: metadata.uid },
        },
      ]);
    },
  },
  {
    what: 'with a probe, a rolling update keeps the old pod while the new one crashes',
    app: { script: scripts.crashesAtOnce, probe: true },
    behavior: rejects,
    async play(trial) {
      await rotate(trial);
      await trial.podsBecome([healthy, pod('Running', 'False', backingOff)]);
      const conditions = including({ type: 'Available', status: 'True' }, unfinished);
      await trial.statusBecomes({
        replicas: 2,
        updatedReplicas: 1,
        readyReplicas: 1,
        unavailableReplicas: 1,
        conditions,
      });
    },
  },
  {
    what: 'with Recreate, nothing serves while the new pod crashes',
    app: { script: scripts.crashesAtOnce, probe: true, spec: { strategy: { type: 'Recreate' } } },
    behavior: rejects,
    async play(trial) {
      await rotate(trial);
      await trial.podsBecome([pod('Running', 'False', backingOff)]);
      const conditions = including({ type: 'Available', status: 'False' }, unfinished);
      await trial.statusBecomes({ replicas: 1, updatedReplicas: 1, unavailableReplicas: 1, conditions });
    },
  },
  {
    what: 'a pod whose probe never passes keeps running, and a reverted restart leaves the old pod',
    app: { script: 'is_initial && serve; idle', probe: true },
    isStuck: true,
    async play(trial) {
      await rotate(trial);
      const [old] = await trial.podsBecome([
        healthy,
        pod('Running', 'False', { restartCount: 0, state: running }),
      ]);
      await trial.patchTemplate({ metadata: { annotations: null } });
      await trial.podsBecome([{ ...healthy, metadata: { uid: old.metadata.uid } }]);
      await trial.statusBecomes({
        observedGeneration: 3,
        replicas: 1,
        updatedReplicas: 1,
        conditions: including(finished),
      });
    },
  },
  {
    what: 'a failing init container keeps its pod pending until it succeeds',
    app: { initScript: 'is_initial || crash' },
    behavior: { ...rejects, container: 'migrate' },
    async play(trial) {
      await rotate(trial);
      await trial.podsBecome([
        healthy,
        pod('Pending', 'False', { state: waiting('PodInitializing') }, backingOff),
      ]);
      await trial.setValue('initial');
      const completed = {
        ready: true,
        state: { terminated: { exitCode: 0, reason: 'Completed', startedAt: time } },
      };
      await trial.podsBecome([pod('Running', 'True', { state: running }, completed)]);
    },
  },
  {
    what: 'a crashing sidecar makes a running pod unready',
    app: { sidecarScript: 'is_initial || { sleep 8; crash; }; idle' },
    behavior: { ...rejects, container: 'proxy', crashAfterMs: 200 },
    async play(trial) {
      await rotate(trial);
      await trial.podsBecome([pod('Running', 'False', { ready: true, state: running }, backingOff)]);
    },
  },
  {
    what: 'a pod waits for its image',
    app: {},
    behavior: { cannotStart: 'ImagePullBackOff' },
    async play(trial) {
      await trial.restart({ containers: [{ name: 'app', image: 'images.test/missing:1' }] });
      await trial.podsBecome([healthy, pod('Pending', 'False', { state: waiting('ImagePullBackOff') })]);
    },
  },
  {
    what: 'a pod waits for its Secret, and then starts without counting a restart',
    app: {},
    async play(trial) {
      await trial.setValue('missing');
      await trial.restart();
      await trial.podsBecome([
        healthy,
        pod('Pending', 'False', {
          state: {
            waiting: {
              reason: 'CreateContainerConfigError',
              message: expect.stringMatching(
                /^(secret "\S+" not found|couldn't find key \S+ in Secret \S+)$/,
              ),
            },
          },
        }),
      ]);
      await trial.setValue('new');
      await trial.podsBecome([restarted]);
    },
  },
  {
    what: 'a subPath that names a missing key is an empty directory, and a subPath file is never updated',
    app: { script: reportsValues },
    async play(trial) {
      const volumes = { all: { secret: { secretName: 'web' } } };
      await trial.restart(
        mounting(volumes, ['all', 'whole'], ['all', 'file', 'TOKEN'], ['all', 'typo', 'TOKN']),
      );
      await trial.podsBecome([restarted]);
      const rest = { variables: {}, emptyDirectories: ['/in/typo'] };
      await trial.newPodHas({ ...rest, files: { '/in/whole/TOKEN': initial, '/in/file': initial } });
      await trial.setValue('new');
      await trial.newPodHas({ ...rest, files: { '/in/whole/TOKEN': 'new', '/in/file': initial } });
    },
  },
  {
    what: 'items rename files, and an optional or unmounted volume doesn’t need its Secret or its keys',
    app: { script: reportsValues },
    async play(trial) {
      const items = [{ key: 'TOKEN', path: 'dir/token' }];
      const sources = [{ secret: { name: 'web', items } }, { secret: { name: 'absent', optional: true } }];
      const volumes = {
        some: { secret: { secretName: 'web', optional: true, items: [...items, absentItem] } },
        both: { projected: { sources } },
        none: { secret: { secretName: 'absent', optional: true } },
        unmounted: { secret: { secretName: 'absent' } },
      };
      await trial.restart(
        mounting(
          volumes,
          ['some', 'some'],
          ['both', 'dir', 'dir'],
          ['both', 'key', 'TOKEN'],
          ['none', 'none'],
        ),
      );
      await trial.newPodHas({
        variables: {},
        files: { '/in/some/dir/token': initial, '/in/dir/token': initial },
        emptyDirectories: ['/in/key', '/in/none'],
      });
    },
  },
  {
    what: 'envFrom adds its prefix, and an optional variable doesn’t need its key',
    app: { script: reportsValues },
    async play(trial) {
      const envFrom = [{ prefix: 'APP_', secretRef: { name: 'web' } }];
      const secretKeyRef = { name: 'web', key: 'ABSENT', optional: true };
      const env = [{ name: 'APP_OTHER', valueFrom: { secretKeyRef } }];
      await trial.restart({ containers: [{ name: 'app', envFrom, env }] });
      await trial.newPodHas({ variables: { APP_TOKEN: initial }, files: {}, emptyDirectories: [] });
    },
  },
  {
    what: 'a volume whose item is missing keeps every container from starting, and the status doesn’t say why',
    app: { initScript: 'true' },
    async play(trial) {
      await trial.restart(
        mounting({ some: { secret: { secretName: 'web', items: [absentItem] } } }, ['some', 'some']),
      );
      const state = {
        waiting: expect.toSatisfy((each) => each.reason === 'PodInitializing' && !each.message),
      };
      await trial.podsBecome([healthy, pod('Pending', 'False', { state }, { state })]);
      await trial.setValue('new', 'ABSENT');
      await trial.podsBecome([restarted]);
    },
  },
  {
    what: 'an init container that lacks a key names it, while the app’s container only waits',
    app: { initScript: 'true' },
    async play(trial) {
      const env = [{ name: 'OTHER', valueFrom: { secretKeyRef: { name: 'web', key: 'ABSENT' } } }];
      await trial.restart({ initContainers: [{ name: 'migrate', env }] });
      const message = expect.stringMatching(/^couldn't find key ABSENT in Secret \S+\/web$/);
      const init = { state: { waiting: { reason: 'CreateContainerConfigError', message } } };
      await trial.podsBecome([healthy, pod('Pending', 'False', { state: waiting('PodInitializing') }, init)]);
    },
  },
  {
    what: 'an unschedulable pod has no container statuses',
    app: {},
    behavior: { cannotStart: 'Unschedulable' },
    async play(trial) {
      await trial.restart({ nodeSelector: { disk: 'none' } });
      const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }];
      const [, fresh] = await trial.podsBecome([healthy, { status: { phase: 'Pending', conditions } }]);
      expect(fresh.status).not.toHaveProperty('containerStatuses');
    },
  },
  {
    what: 'a rollout is finished while a terminating pod still runs',
    app: { script: scripts.ignoresSigterm },
    behavior: { terminationMs: Number.POSITIVE_INFINITY },
    async play(trial) {
      await rotate(trial);
      await trial.statusBecomes({
        observedGeneration: 2,
        replicas: 1,
        updatedReplicas: 1,
        conditions: including(finished),
      });
      const [old] = await trial.podsBecome([
        { ...healthy, metadata: { deletionTimestamp: time } },
        restarted,
      ]);
      expect(Date.parse(old.metadata.deletionTimestamp)).toBeGreaterThan(Date.now());
    },
  },
];
