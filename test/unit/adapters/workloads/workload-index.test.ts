import { describe, expect, test } from 'vitest';
import { evaluateRollout, timedOutRollout } from '../../../../src/adapters/workloads/rollout-outcome.ts';
import { type RolloutStatus, readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { readServiceAccount, WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import type { WorkloadKind } from '../../../../src/core/ports/workloads.ts';
import { reasonSaying } from '../../../support/reasons.ts';

interface Parts {
  readonly annotations?: object;
  readonly podAnnotations?: object;
  readonly pod?: object;
  readonly spec?: object;
  readonly status?: object;
}

function workload(kind: WorkloadKind, name: string, parts: Parts = {}) {
  const template = {
    metadata: { annotations: parts.podAnnotations },
    spec: { containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'app' } }] }], ...parts.pod },
  };
  return readWorkload(kind, {
    metadata: {
      name,
      namespace: 'media',
      uid: `uid-${name}`,
      resourceVersion: '9',
      generation: 2,
      annotations: parts.annotations,
    },
    spec: {
      ...(kind === 'CronJob' ? { jobTemplate: { spec: { template } } } : { template }),
      ...parts.spec,
    },
    status: { desiredNumberScheduled: 3, ...parts.status },
  });
}

const noMarks = { annotationsOf: () => ({}), watchedByFlux: () => false };

function using(secret: string, summaries: readonly ReturnType<typeof workload>[], matched = false) {
  const index = new WorkloadIndex({
    annotationsOf: () => ({ 'reloader.stakater.com/match': String(matched) }),
    watchedByFlux: () => matched,
  });
  for (const each of summaries) index.put(each);
  return index.using(Namespace.parse('media'), ResourceName.parse(secret));
}

test('a workload lists the images of its containers and init containers', () => {
  const containers = [{ image: 'n8nio/n8n:1', envFrom: [{ secretRef: { name: 'app' } }] }];
  const summary = workload('Deployment', 'app', {
    pod: { containers, initContainers: [{ image: 'restic/restic' }] },
  });
  expect(using('app', [summary])[0]?.images).toEqual(['n8nio/n8n:1', 'restic/restic']);
});

test('a second look at a workload sees what changed around it', () => {
  let isMarked = false;
  const index = new WorkloadIndex({
    annotationsOf: () => ({ 'reloader.stakater.com/match': String(isMarked) }),
    watchedByFlux: () => false,
  });
  const look = (secret = 'app') => index.using(Namespace.parse('media'), ResourceName.parse(secret));
  const volumes = [{ name: 'v', secret: { secretName: 'tls' } }];
  const containers = [{ envFrom: [{ secretRef: { name: 'app' } }], volumeMounts: [{ name: 'v' }] }];
  index.put(workload('Deployment', 'plain', { pod: { volumes, containers } }));
  index.put(workload('Deployment', 'watched', { annotations: { 'reloader.stakater.com/search': 'true' } }));
  expect(look('tls')).toMatchObject([{ uses: ['volume'] }]);
  expect(look()).toMatchObject([{ uses: ['env'] }, { restartedBy: { who: 'bot' } }]);

  isMarked = true;
  expect(look()[1]?.restartedBy).toEqual({ who: 'reloader' });

  index.putAccount({ namespace: 'media', name: 'default', pullSecrets: ['app'] });
  expect(look()[0]?.uses).toEqual(['env', 'image pull']);
  index.removeAccount({ namespace: 'media', name: 'default' });
  expect(look()[0]?.uses).toEqual(['env']);
});

test('a CronJob counts as unready while it has an active Job', () => {
  const index = new WorkloadIndex(noMarks);
  index.put(workload('CronJob', 'idle'));
  index.put(workload('CronJob', 'backup', { status: { active: [{ name: 'backup-29981520' }] } }));
  expect(index.unready()).toMatchObject([{ kind: 'CronJob', name: 'backup' }]);
});

describe('how a pod uses a Secret', () => {
  const container = (extra: object) => ({ containers: [{ name: 'app', ...extra }] });
  const volume = (from: object, ...mounts: object[]) => ({
    volumes: [{ name: 'v', ...from }],
    containers: [{ name: 'app', volumeMounts: mounts }],
  });
  const secret = { secret: { secretName: 'app' } };
  test.each([
    [
      'an environment variable',
      container({ env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'app', key: 'k' } } }] }),
      ['env'],
    ],
    [
      'all of it as environment',
      container({ envFrom: [{ configMapRef: { name: 'x' } }, { secretRef: { name: 'app' } }] }),
      ['env'],
    ],
    [
      'an init container',
      { initContainers: [{ envFrom: [{ secretRef: { name: 'app' } }] }], containers: null },
      ['env'],
    ],
    ['a volume', volume(secret, { name: 'v', mountPath: '/x' }), ['volume']],
    ['a volume that no container mounts', volume(secret), ['volume']],
    [
      'a projected volume',
      volume(
        { projected: { sources: [{ configMap: { name: 'x' } }, { secret: { name: 'app' } }] } },
        { name: 'v' },
      ),
      ['volume'],
    ],
    ['a file by subPath', volume(secret, { name: 'v', subPath: 'k' }), ['subPath']],
    ['a file by subPathExpr', volume(secret, { name: 'v', subPathExpr: '$(POD)' }), ['subPath']],
    [
      'both ways of mounting',
      volume(secret, { name: 'v', subPath: 'k' }, { name: 'v' }),
      ['volume', 'subPath'],
    ],
    ['pulling images', { containers: [], imagePullSecrets: [{ name: 'app' }] }, ['image pull']],
    ['another Secret', container({ envFrom: [{ secretRef: { name: 'other' } }] }), undefined],
  ])('%s', (_words, pod, uses) => {
    expect(using('app', [workload('Deployment', 'a', { pod })])[0]?.uses).toEqual(uses);
  });

  const items = [
    { key: 'user', path: 'db/user' },
    { key: 'token', path: 'api/token' },
  ];
  const withItems = { secret: { secretName: 'app', items } };
  const variable = (key: string) => ({ name: key, valueFrom: { secretKeyRef: { name: 'app', key } } });
  const inInit = (extra: object) => ({
    ...volume(secret),
    initContainers: [{ volumeMounts: [{ name: 'v' }], ...extra }],
  });
  test.each([
    ['variables', container({ env: [variable('a'), variable('b')] }), [{ use: 'env', keys: ['a', 'b'] }]],
    [
      'a variable next to envFrom',
      container({ env: [variable('a')], envFrom: [{ secretRef: { name: 'app' } }] }),
      undefined,
    ],
    ['a volume with items', volume(withItems, { name: 'v' }), [{ use: 'volume', keys: ['user', 'token'] }]],
    [
      'a projected volume with items',
      volume({ projected: { sources: [{ secret: { name: 'app', items } }] } }, { name: 'v' }),
      [{ use: 'volume', keys: ['user', 'token'] }],
    ],
    ['a subPath', volume(secret, { name: 'v', subPath: './k' }), [{ use: 'subPath', keys: ['k'] }]],
    [
      'a subPath of items',
      volume(withItems, { name: 'v', subPath: 'db' }),
      [{ use: 'subPath', keys: ['user'] }],
    ],
    ['a subPath inside ..data', volume(secret, { name: 'v', subPath: '..data/k' }), undefined],
    ['a subPathExpr', volume(secret, { name: 'v', subPathExpr: '$(POD)' }), undefined],
    ['a mount in an init container', inInit({}), [{ use: 'volume', isReadOnce: true }]],
    ['a mount in a sidecar', inInit({ restartPolicy: 'Always' }), undefined],
    [
      'the credentials of a CSI volume',
      volume({ csi: { nodePublishSecretRef: { name: 'app' } } }, { name: 'v' }),
      [{ use: 'volume', isReadOnce: true }],
    ],
  ])('records which keys are read, and when, for %s', (_words, pod, references) => {
    const found = using('app', [workload('Deployment', 'a', { pod })]);
    expect(found.map((each) => each.references)).toEqual([references]);
  });

  test('the image pull Secrets of the ServiceAccount count if the pod names none', () => {
    const index = new WorkloadIndex(noMarks);
    const pod = { containers: [] };
    index.put(workload('Deployment', 'as-default', { pod }));
    index.put(workload('Deployment', 'as-puller', { pod: { ...pod, serviceAccountName: 'puller' } }));
    index.put(workload('Deployment', 'own', { pod: { ...pod, imagePullSecrets: [{ name: 'own' }] } }));
    const account = (name: string, ...pulls: string[]) =>
      readServiceAccount({
        metadata: { name, namespace: 'media' },
        imagePullSecrets: pulls.map((each) => ({ name: each })),
      });
    index.putAccount(account('default', 'registry'));
    const names = () =>
      index.using(Namespace.parse('media'), ResourceName.parse('registry')).map((each) => each.name);
    expect(names()).toEqual(['as-default']);
    index.putAccount(account('puller', 'registry', 'more'));
    index.putAccount(account('default'));
    expect(names()).toEqual(['as-puller']);
    index.removeAccount(account('puller'));
    expect(names()).toEqual([]);
  });

  test('a changed or deleted workload is not found by its old Secrets', () => {
    const index = new WorkloadIndex(noMarks);
    const found = () => index.using(Namespace.parse('media'), ResourceName.parse('app')).length;
    index.put(workload('Deployment', 'a'));
    index.put(workload('StatefulSet', 'a'));
    expect(found()).toBe(2);
    index.put(workload('Deployment', 'a', { pod: { containers: [] } }));
    expect(found()).toBe(1);
    index.remove(workload('StatefulSet', 'a').workload);
    expect(found()).toBe(0);
  });
});

describe('who restarts a workload', () => {
  const by = (kind: WorkloadKind, parts: Parts, matched = false) =>
    using('app', [workload(kind, 'a', parts)], matched)[0]?.restartedBy;

  test.each([
    ['no annotation', {}, 'bot'],
    ['auto', { annotations: { 'reloader.stakater.com/auto': 'true' } }, 'reloader'],
    ['auto, switched off', { annotations: { 'reloader.stakater.com/auto': 'false' } }, 'bot'],
    ['auto on the pod template', { podAnnotations: { 'reloader.stakater.com/auto': 'true' } }, 'reloader'],
    ['auto for Secrets', { annotations: { 'secret.reloader.stakater.com/auto': 'true' } }, 'reloader'],
    ['auto for ConfigMaps', { annotations: { 'configmap.reloader.stakater.com/auto': 'true' } }, 'bot'],
    ['listed', { annotations: { 'secret.reloader.stakater.com/reload': 'x, app' } }, 'reloader'],
    ['listed by a pattern', { annotations: { 'secret.reloader.stakater.com/reload': 'a.*' } }, 'reloader'],
    ['others listed', { annotations: { 'secret.reloader.stakater.com/reload': 'application,ap' } }, 'bot'],
    ['a list that does not compile', { annotations: { 'secret.reloader.stakater.com/reload': '(' } }, 'bot'],
    [
      'excluded',
      {
        annotations: {
          'reloader.stakater.com/auto': 'true',
          'secrets.exclude.reloader.stakater.com/reload': 'app',
        },
      },
      'bot',
    ],
    [
      'an exclusion on the pod template, which Reloader ignores',
      {
        podAnnotations: {
          'reloader.stakater.com/auto': 'true',
          'secrets.exclude.reloader.stakater.com/reload': 'app',
        },
      },
      'reloader',
    ],
    [
      'auto, with a volume that no container mounts',
      {
        annotations: { 'reloader.stakater.com/auto': 'true' },
        pod: { containers: [], volumes: [{ name: 'v', secret: { secretName: 'app' } }] },
      },
      'bot',
    ],
    [
      'listed, but not in the pod spec',
      { annotations: { 'secret.reloader.stakater.com/reload': 'app' }, pod: { containers: [] } },
      'reloader',
    ],
    [
      'paused by Reloader',
      {
        annotations: {
          'reloader.stakater.com/auto': 'true',
          'deployment.reloader.stakater.com/paused-at': '2026-12-01T10:00:00Z',
        },
        spec: { paused: true },
      },
      'reloader',
    ],
    [
      'annotations on the workload override those on its pods',
      {
        annotations: { 'secret.reloader.stakater.com/reload': 'x' },
        podAnnotations: { 'reloader.stakater.com/auto': 'true' },
      },
      'bot',
    ],
    [
      'auto, where only images are pulled by it',
      {
        annotations: { 'reloader.stakater.com/auto': 'true' },
        pod: { containers: [], imagePullSecrets: [{ name: 'app' }] },
      },
      'bot',
    ],
  ])('%s', (_words, parts, who) => {
    expect(by('Deployment', parts)).toEqual({ who });
  });

  test('Reloader skips a Secret with the ignore annotation', () => {
    const index = new WorkloadIndex({
      ...noMarks,
      annotationsOf: () => ({ 'reloader.stakater.com/ignore': 'true' }),
    });
    index.put(workload('Deployment', 'a', { annotations: { 'secret.reloader.stakater.com/reload': 'app' } }));
    const [found] = index.using(Namespace.parse('media'), ResourceName.parse('app'));
    expect(found?.restartedBy).toEqual({ who: 'bot' });
  });

  test('`search` applies to a Secret with the match annotation', () => {
    const annotations = { 'reloader.stakater.com/search': 'true' };
    expect(by('Deployment', { annotations })).toEqual({ who: 'bot' });
    expect(by('Deployment', { annotations }, true)).toEqual({ who: 'reloader' });
  });

  test.each<[WorkloadKind, Parts, RegExp]>([
    ['CronJob', {}, /extra Job/],
    ['Deployment', { spec: { paused: true } }, /paused/],
    ['Deployment', { spec: { replicas: 0 } }, /scaled to 0/],
    ['StatefulSet', { spec: { updateStrategy: { type: 'OnDelete' } } }, /OnDelete/],
    ['StatefulSet', { spec: { updateStrategy: { rollingUpdate: { partition: 1 } } } }, /partition/],
    ['DaemonSet', { spec: { updateStrategy: { type: 'OnDelete' } } }, /OnDelete/],
    ['DaemonSet', { status: { desiredNumberScheduled: 0 } }, /any node/],
  ])('nothing restarts a %s with %o', (kind, parts, why) => {
    const annotations = { 'reloader.stakater.com/auto': 'true' };
    expect(by(kind, { ...parts, annotations })).toEqual({
      who: 'no',
      reason: reasonSaying(why),
    });
  });
});

describe('a rollout', () => {
  const done: RolloutStatus = {
    generation: 3,
    observedGeneration: 3,
    desired: 2,
    total: 2,
    updated: 2,
    ready: 2,
    available: 2,
    revisionsDiffer: false,
    conditions: [],
  };
  const stuck = [{ type: 'Progressing', status: 'False', reason: 'ProgressDeadlineExceeded' }];

  test('is ready when every pod is new and available', () => {
    expect(evaluateRollout('Deployment', done, 3)).toEqual({ state: 'ready', replicas: 2 });
    expect(evaluateRollout('Deployment', done, 2)).toEqual({ state: 'ready', replicas: 2 });
  });

  test.each<[string, WorkloadKind, Partial<RolloutStatus>]>([
    ['has not begun', 'Deployment', { generation: 2, observedGeneration: 2 }],
    ['has not been observed by the controller', 'Deployment', { observedGeneration: 2 }],
    [
      'has not been observed by the controller, after a failed one',
      'Deployment',
      { observedGeneration: 2, conditions: stuck },
    ],
    ['has an old pod', 'Deployment', { total: 3 }],
    ['lacks a new pod', 'DaemonSet', { updated: 1, total: 1 }],
    ['has a pod that is not ready', 'Deployment', { ready: 1 }],
    ['has a pod that is not available', 'StatefulSet', { available: 1 }],
    ['has two revisions', 'StatefulSet', { revisionsDiffer: true }],
  ])('that %s continues', (_words, kind, change) => {
    expect(evaluateRollout(kind, { ...done, ...change }, 3)).toBeUndefined();
    expect(timedOutRollout({ ...done, ...change }, 3).state).toBe('late');
  });

  test('has failed when its own deadline has passed', () => {
    expect(evaluateRollout('Deployment', { ...done, available: 1, conditions: stuck }, 3)).toMatchObject({
      state: 'failed',
      reason: reasonSaying('1 available (ProgressDeadlineExceeded)'),
    });
  });

  test('of a DaemonSet does not count old pods that are ready as new ones', () => {
    const status = {
      observedGeneration: 2,
      currentNumberScheduled: 3,
      updatedNumberScheduled: 1,
      numberReady: 2,
      numberAvailable: 2,
    };
    expect(timedOutRollout(workload('DaemonSet', 'agent', { status }).rollout, 2)).toMatchObject({
      ready: 0,
      wanted: 3,
      progress: reasonSaying('1 of 3 new pods created, 2 old pods still running'),
    });
  });

  test('that has not started is distinguished from a slow one', () => {
    expect(timedOutRollout({ ...done, generation: 2 }, 3)).toMatchObject({
      progress: reasonSaying('the rollout hasn’t started'),
    });
    expect(timedOutRollout({ ...done, updated: 1, available: 1 }, 3)).toMatchObject({
      ready: 1,
      wanted: 2,
      progress: reasonSaying('1 of 2 new pods created, 1 old pod still running'),
    });
  });
});

test('keeps the cause of refused pods, but not the message', () => {
  const message = 'pods "CANARY" is forbidden: exceeded quota: team';
  const conditions = [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message }];
  const summary = workload('Deployment', 'web', { status: { observedGeneration: 2, conditions } });
  expect(timedOutRollout(summary.rollout, 2)).toMatchObject({ creationRefusal: 'quota' });
  expect(JSON.stringify(summary)).not.toContain('CANARY');
});
