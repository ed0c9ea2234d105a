/* The samples of v0.5.0 that `npm run freeze` doesn't record, and a world with the apps that they are about. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { onTestFinished, vi } from 'vitest';
import {
  type JsonObject,
  type KubeObject,
  valueAt,
} from '../../../../playground/kubernetes/api/kube-object.ts';
import type { World, WorldOptions } from '../../../../playground/world.ts';
import { startReplicaOf } from '../../../support/bot-world.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { cardsOf, press } from '../../bot/ask.ts';
import { ada, eventually } from './installation.ts';
import { signatureAnnotation, withAnnotation } from './leases.ts';
import { type MarkedWorld, openMarkedWorld } from './marks.ts';
import { openRelease } from './releases.ts';
import { Restorer } from './restore.ts';

const release = openRelease('v0.5.0');

export const holds = JSON.parse(release.text('stored/holds-and-answers.json'));

export interface HoldsWorld extends MarkedWorld {
  readonly restorer: Restorer;
  putLease(lease: KubeObject, options?: { readonly keepsTimes?: boolean }): void;
}

/** The times in restored samples are moved, so that `capturedAt` is now. */
export async function openHoldsWorld(
  configuration: object = {},
  capturedAt: string = holds.edit.capturedAt,
  servers: WorldOptions = {},
): Promise<HoldsWorld> {
  const world = await openMarkedWorld({ ...servers, configuration }, release);
  const restorer = new Restorer(world, release, 0, capturedAt);
  // The samples were signed without an agent key. With one, the bot's records have three signatures.
  const putLease = (lease: KubeObject, options = {}): void =>
    restorer.anyLease(withAnnotation(lease, signatureAnnotation, 'bot terminal agent'), options);
  return { ...world, restorer, putLease };
}

/** Tasks that run once a minute run once a second. */
export async function startBot(world: World): Promise<void> {
  const clock = fastClock(1);
  const sleep: typeof clock.sleep = (ms, signal) => clock.sleep(ms === 60_000 ? 1_000 : ms, signal);
  const bot = await startReplicaOf(world, { clock: { ...clock, sleep } });
  onTestFinished(() => bot.close());
  await eventually('the bot to be ready', () => bot.problems().length === 0);
}

export interface App {
  /** The Vault path, which is also the ExternalSecret's `namespace/name`. */
  readonly path: string;
  readonly keys: readonly string[];
  /** The key's name in the Secret, if it differs. */
  readonly secretKey?: string;
  /** What each Deployment's container has besides its image. */
  readonly containers?: Readonly<Record<string, JsonObject>>;
}

export async function addApp(world: World, app: App): Promise<void> {
  const { path, keys } = app;
  const [namespace = '', name = ''] = path.split('/');
  const values = Object.fromEntries(keys.map((key) => [key, 'a-throw-away-value-0123456789']));
  world.vault.write(path, values, 'admin');
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  world.kubernetes.put(externalSecretOf(app));
  await eventually('the Secret', () => world.kubernetes.object('Secret', namespace, name) !== undefined);
  await addDeployments(world, app);
}

/** Adds an ExternalSecret whose values don't exist yet. A plan's ID covers its uid, which the mock draws at random. */
export async function addNewApp(
  { kubernetes }: World,
  path: string,
  keys: readonly string[],
  uid: string,
): Promise<void> {
  const [namespace = '', name = ''] = path.split('/');
  if (kubernetes.object('Namespace', undefined, namespace) === undefined)
    kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  const random = vi.spyOn(crypto, 'randomUUID').mockReturnValueOnce(uid);
  syncBuiltinESMExports();
  kubernetes.put(externalSecretOf({ path, keys }));
  random.mockRestore();
  syncBuiltinESMExports();
  await eventually(
    'the first failure',
    () => valueAt(kubernetes.object('ExternalSecret', namespace, name), 'status', 'conditions') !== undefined,
  );
}

export function externalSecretOf({ path, keys, secretKey }: App): KubeObject {
  const [namespace = '', name = ''] = path.split('/');
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace, name },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: keys.map((property) => ({
        secretKey: secretKey ?? property,
        remoteRef: { key: path, property },
      })),
    },
  };
}

export async function addDeployments({ kubernetes }: World, { path, containers = {} }: App): Promise<void> {
  const [namespace = '', name = ''] = path.split('/');
  for (const [workload, container] of Object.entries(containers)) {
    const labels = { app: workload };
    const spec = {
      containers: [{ name: 'app', image: 'example.org/app:1', ...container }],
      ...('volumeMounts' in container && { volumes: [{ name, secret: { secretName: name } }] }),
    };
    kubernetes.put({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { namespace, name: workload },
      spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    });
    await eventually(
      workload,
      () => valueAt(kubernetes.object('Deployment', namespace, workload), 'status', 'readyReplicas') === 1,
    );
  }
}

/** Answers the question about a Secret that no workload uses, and returns its text. No earlier release asked it. */
export async function answerSecretIsNew(world: World): Promise<string> {
  const find = () => cardsOf(world).find(({ text }) => text.includes('already exist?'));
  const question = await world.slack.until(find, 'the question about the Secret');
  await press(world, question, 'No, continue', ada);
  return JSON.stringify(question.blocks);
}
