import { expect, test } from 'vitest';
import { PodSpec } from '../../../../src/adapters/workloads/pod-spec.ts';
import { programFactsOf, readingOfSecret } from '../../../../src/adapters/workloads/programs.ts';

const volumeMounts = [{ name: 'login', mountPath: '/secrets' }];
const envFrom = [{ secretRef: { name: 'app' } }];
const file = (name) => ({ volumeMounts, env: [{ name, value: '/secrets/password' }] });

function readingOf(...containers) {
  const volumes = [{ name: 'login', secret: { secretName: 'app' } }];
  return readingOfSecret(programFactsOf(PodSpec.parse({ containers, volumes })), 'app');
}

test.each([
  ['docker.io/bitnami/redis:8', file('REDIS_PASSWORD_FILE'), ['password']],
  ['docker.io/bitnami/valkey:8', file('VALKEY_PASSWORD_FILE'), ['password']],
  ['docker.io/bitnami/minio:2025', file('MINIO_ROOT_PASSWORD_FILE'), ['password']],
  ['redis:8', { volumeMounts }, ['password', 'cookie', 'REDIS_PASSWORD']],
  ['redis:8', { envFrom }, ['password', 'REDIS_PASSWORD']],
  ['example.org/shop:1', file('REDIS_PASSWORD_FILE'), []],
  ['postgres:17', file('POSTGRES_PASSWORD_FILE'), []],
])('finds the keys that %s serves (%#)', (image, container, expected) => {
  const { isServerFor } = readingOf({ image, ...container });
  expect(['password', 'cookie', 'REDIS_PASSWORD'].filter((key) => isServerFor?.([key]))).toEqual(expected);
});

test('a Redis sidecar doesn’t make a server of the app that mounts the Secret', () => {
  expect(readingOf({ image: 'shop:1', volumeMounts }, { image: 'redis:8' })).toEqual({});
});

test('a Secret is only reread if every container that mounts it is known to', () => {
  const homepage = { image: 'ghcr.io/gethomepage/homepage:v1', volumeMounts };
  expect(readingOf(homepage, { image: 'logs:1' }).reading).toBe('continuously');
  expect(readingOf(homepage, { image: 'logs:1', volumeMounts }).reading).toBeUndefined();
});

test.for(['prom/prometheus:v3', 'quay.io/prometheus/alertmanager:v0.28.1'])(
  '%s isn’t assumed to reread, because the file may be its configuration',
  (image) => expect(readingOf({ image, volumeMounts }).reading).toBeUndefined(),
);

test.each([
  ['other, app', 'continuously'],
  ['other', undefined],
])('with the annotation for rereading set to %s, the reading is %s', (names, reading) => {
  const volumes = [{ name: 'login', secret: { secretName: 'app' } }];
  const pod = PodSpec.parse({ containers: [{ image: 'shop:1', volumeMounts }], volumes });
  expect(readingOfSecret(programFactsOf(pod, { 'chatelaine.dev/rereads': names }), 'app').reading).toBe(
    reading,
  );
});
