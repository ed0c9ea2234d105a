import { expect, test } from 'vitest';
import { readPod } from '../../../../src/adapters/workloads/pod.ts';

const at = '2026-01-01T00:00:00Z';

function read(status: object, metadata: object = {}, spec: object = { containers: [{ name: 'app' }] }) {
  return readPod({ metadata: { name: 'web-abc-1', creationTimestamp: at, ...metadata }, spec, status });
}

const containerIn = (state: object, lastState = {}) =>
  read({ containerStatuses: [{ name: 'app', restartCount: 2, state, lastState }] }).containers[0];

test('keeps no text that the app or the runtime wrote', () => {
  const terminated = { exitCode: 137, reason: 'OOMKilled', message: 'CANARY', startedAt: at, finishedAt: at };
  const container = containerIn({ waiting: { reason: 'CANARY', message: 'CANARY' } }, { terminated });
  expect(container).toMatchObject({ restartCount: 2, lastExit: { exitCode: 137, isOutOfMemory: true } });
  expect(JSON.stringify(container)).not.toContain('CANARY');
});

test.each([
  [{ waiting: { reason: 'ContainerCreating' } }, undefined],
  [{ waiting: { reason: 'CrashLoopBackOff' } }, undefined],
  [{ waiting: { reason: 'ErrImageNeverPull' } }, 'image-pull'],
  [{ waiting: { reason: 'CreateContainerConfigError' } }, 'config-error'],
  [{ terminated: { reason: 'StartError', exitCode: 128, startedAt: null, finishedAt: at } }, 'start-error'],
])('the state %o is the start error %s', (state, startError) => {
  expect(containerIn(state)?.startError).toBe(startError);
});

test.each([
  ['ImagePullBackOff', 'Back-off pulling image', ['registry']],
  ['InvalidImageName', 'Failed to apply default image tag', []],
  ['CreateContainerConfigError', "couldn't find key token in Secret media/web", ['web']],
  ['CreateContainerConfigError', 'secret "other" not found', ['other']],
  ['CreateContainerConfigError', 'configmap "web" not found', []],
  ['RunContainerError', 'exec: "app": executable file not found in $PATH', []],
  ['CreateContainerError', 'grpc: error while marshaling: string field contains invalid UTF-8', ['web']],
  ['PostStartHookError', 'Exec lifecycle hook failed', ['web']],
])('%s (%s) may be about the Secrets %j', (reason, message, secrets) => {
  const spec = {
    imagePullSecrets: [{ name: 'registry' }],
    containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'web' } }] }],
  };
  const status = { containerStatuses: [{ name: 'app', state: { waiting: { reason, message } } }] };
  expect(read(status, {}, spec).containers[0]?.startErrorSecrets).toEqual(secrets);
});

test.each([
  ['ReplicaSet', 'web-abc', {}, { kind: 'Deployment', name: 'web' }],
  ['ReplicaSet', 'web-abc', { 'rollouts-pod-template-hash': 'abc' }, { kind: 'Rollout', name: 'web' }],
  ['StatefulSet', 'web-db', {}, { kind: 'StatefulSet', name: 'web-db' }],
  ['Job', 'web-backup-29981520', {}, { kind: 'CronJob', name: 'web-backup' }],
  ['Job', 'web-migrate', {}, undefined],
])('a pod of %s %s with the labels %o belongs to %o', (kind, name, labels, owner) => {
  const ownerReferences = [
    { apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1', kind, name, controller: true },
  ];
  expect(read({}, { labels, ownerReferences }).owner).toEqual(owner);
});

test.each([
  ['Unknown', true],
  ['ContainerStatusUnknown', true],
  ['Error', undefined],
])('an exit with the reason %s was lost: %s', (reason, isLost) => {
  expect(containerIn({}, { terminated: { exitCode: 255, reason } })?.lastExit?.isLost).toBe(isLost);
});

test.each([
  ['True', true],
  ['False', undefined],
])('an unready pod whose ContainersReady is %s is cut off: %s', (status, isCutOff) => {
  const conditions = [
    { type: 'Ready', status: 'False' },
    { type: 'ContainersReady', status },
  ];
  expect(read({ conditions }).isCutOff).toBe(isCutOff);
});

test.each([
  [{}, undefined],
  [{ readinessProbe: {} }, 30_000],
  [{ readinessProbe: {}, livenessProbe: { initialDelaySeconds: 120 } }, 150_000],
  [{ readinessProbe: {}, startupProbe: { failureThreshold: 60, periodSeconds: 5 } }, 330_000],
])('the probes %o allow a start of %s ms', (probes, allowed) => {
  const { containers } = read({}, {}, { containers: [{ name: 'app', ...probes }] });
  expect(containers[0]?.allowedStartMs).toBe(allowed);
});

test('tells when each container reads its Secrets', () => {
  const volumeMounts = [{ name: 'files' }];
  const { containers } = read(
    {},
    {},
    {
      initContainers: [
        { name: 'init', volumeMounts },
        { name: 'sidecar', restartPolicy: 'Always', volumeMounts },
      ],
      containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'env' } }] }],
      volumes: [{ name: 'files', secret: { secretName: 'files' } }],
    },
  );
  expect(containers).toMatchObject([
    { isInit: true, references: [{ secret: 'files', readAt: 'pod-start' }] },
    { isInit: false, references: [{ secret: 'files', readAt: 'always' }] },
    { isInit: false, references: [{ secret: 'env', readAt: 'container-start' }] },
  ]);
});

const digest = `sha256:${'a'.repeat(64)}`;

test.each([
  [`docker.io/library/nginx@${digest}`, digest],
  [`docker-pullable://nginx@${digest}`, digest],
  [digest, digest],
  ['', undefined],
  [null, undefined],
])('the imageID %s has the digest %s', (imageID, expected) => {
  expect(read({ containerStatuses: [{ name: 'app', imageID }] }).containers[0]?.imageDigest).toBe(expected);
});

test.each([
  ['Never', {}, true],
  [undefined, {}, undefined],
  ['Never', { reason: 'Evicted' }, undefined],
  ['Never', { conditions: [{ type: 'DisruptionTarget', status: 'True' }] }, undefined],
])(
  'whether an init container with the restart policy %s crashed its pod (%o)',
  (restartPolicy, more, hasCrashed) => {
    const spec = { initContainers: [{ name: 'migrate', restartPolicy }], containers: [{ name: 'app' }] };
    const initContainerStatuses = [
      { name: 'migrate', state: { terminated: { exitCode: 1, finishedAt: at } } },
    ];
    expect(read({ phase: 'Failed', initContainerStatuses, ...more }, {}, spec).hasCrashed).toBe(hasCrashed);
  },
);
