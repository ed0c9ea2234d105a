/** Reads a cluster with the user's own kubeconfig, so that `init` can configure the installation. */

import { z } from 'zod';
import { sendOnce } from '../clients/http.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { createApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import type { Connection } from '../clients/kubernetes/connection.ts';
import { openConnection } from '../clients/kubernetes/connection.ts';
import type { ClusterAccess } from '../clients/kubernetes/kubeconfig.ts';
import { loadKubeConfig } from '../clients/kubernetes/kubeconfig.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { createSend } from '../clients/kubernetes/request.ts';
import { ServerClock } from '../clients/kubernetes/server-clock.ts';
import { fetchReplicas } from '../clients/vault/replicas.ts';
import type { Call, Clock } from '../core/call.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Log } from '../core/log.ts';
import type { ObjectName, VaultPath } from '../core/names.ts';
import { formatObjectName, Namespace, ResourceName } from '../core/names.ts';
import type { ClusterSurvey, VaultPod, VaultStore } from '../ports/doctor.ts';
import type { SecretSummary } from './external-secrets/external-secret.ts';
import { readExternalSecret } from './external-secrets/external-secret.ts';
import { normaliseKey } from './external-secrets/key-paths.ts';
import { parsePath } from './external-secrets/names.ts';
import { readStore } from './external-secrets/stores.ts';
import { fluxDeployments } from './flux/deployments.ts';
import { readGitSource, readKustomization } from './flux/objects.ts';

export interface SurveyOptions {
  readonly access: ClusterAccess;
  readonly version: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Only reads, and never reads a Secret. */
export interface Surveyor {
  /** Throws kubernetes-unreachable or kubernetes-denied if nothing at all can be read. */
  survey(call: Call): Promise<ClusterSurvey>;
  /**
   * The Vault nodes behind an in-cluster URL, with the seal status of each, fetched through the API server. Empty for
   * a URL outside the cluster, or if pods can't be listed.
   */
  vaultPods(address: string, call: Call): Promise<readonly VaultPod[]>;
  /** Whether a Deployment has an available pod. False if the Deployment can't be read. */
  isRunning(deployment: ObjectName, call: Call): Promise<boolean>;
  close(): Promise<void>;
}

/** Throws config-invalid if the kubeconfig can't be read. Sends no request yet. */
export function openSurveyor({ access, version, clock, log }: SurveyOptions): Surveyor {
  const userAgent = `chatelaine/${version}`;
  const connection = openConnection(loadKubeConfig(access), clock, userAgent);
  const serverClock = new ServerClock(clock, log);
  const send = createSend({ connection, clock, serverClock, log, random: Math.random, userAgent });
  const api = createApi(send);
  return {
    survey: (call) => survey({ api, send, server: connection.server }, call),
    vaultPods: (address, call) => findVaultPods({ send, connection, clock }, address, call),
    isRunning: (deployment, call) => isRunning(api, deployment, call),
    close: () => connection.close(),
  };
}

interface Asking {
  readonly api: KubernetesApi;
  readonly send: Send;
  readonly server: string;
}

async function survey({ api, send, server }: Asking, call: Call): Promise<ClusterSurvey> {
  await assertLoggedIn(api, call);
  const unseen: string[] = [];
  const see = async <Found>(what: string, look: Promise<Found>, otherwise: Found): Promise<Found> => {
    try {
      return await look;
    } catch (error) {
      if (!isRecoverable(error, call)) throw error;
      const why = error.status === 403 ? 'this kubeconfig may not list them' : error.wrong;
      unseen.push(`${what} could not be seen: ${why}`);
      return otherwise;
    }
  };
  const list = <Item>(
    kind: Parameters<typeof listIfInstalled>[1],
    read: (object: unknown) => Item | undefined,
  ) => listIfInstalled(send, kind, read, call);
  const [namespaces, secrets, stores, kustomizations, sources, issuers, cronJobs, admission] =
    await Promise.all([
      see('Namespaces', list('Namespace', nameOf), []),
      see(
        'ExternalSecrets',
        list('ExternalSecret', (object) => readExternalSecret(object)),
        [],
      ),
      see('The stores of External Secrets', listStores(send, call), []),
      see('Flux’ Kustomizations', list('Kustomization', readKustomization), []),
      see('Flux’ sources', list('GitRepository', readGitSource), []),
      see('Issuers of certificates', list('ClusterIssuer', nameOf), []),
      see('CronJobs', list('CronJob', readSnapshotJob), []),
      see(
        'Admission policies',
        undefinedIfMissing(api.discover('admissionregistration.k8s.io/v1', call)),
        undefined,
      ),
    ]);
  return {
    server,
    namespaces: namespaces ?? [],
    stores: stores
      .map((store) => withPaths(store, secrets ?? []))
      .toSorted((one, other) => other.paths.length - one.paths.length),
    deployments:
      kustomizations && fluxDeployments({ state: 'installed', kustomizations, sources: sources ?? [] }),
    issuers: issuers ?? [],
    hasAdmissionPolicies: (Served.safeParse(admission).data?.resources ?? []).some(
      ({ name }) => name === 'validatingadmissionpolicies',
    ),
    snapshots: cronJobs?.[0],
    unseen,
  };
}

const Served = z.object({ resources: z.array(z.object({ name: z.string() })) });

/** Every authenticated user may ask who they are, so a refusal means that the credentials are invalid. */
async function assertLoggedIn(api: KubernetesApi, call: Call): Promise<void> {
  try {
    await api.review('SelfSubjectReview', {}, 'asking Kubernetes who you are', call);
  } catch (error) {
    if (!isKnownError(error, 'kubernetes-denied')) throw error;
    throw new ChatelaineError({
      code: 'kubernetes-denied',
      doing: 'looking at the cluster',
      wrong: 'the API server does not accept the credentials of this kubeconfig',
      state: 'Nothing was written.',
      next: 'Log in again, until `kubectl get namespaces` works.',
    });
  }
}

const Named = z.object({ metadata: z.object({ name: z.string().max(253) }) });

function nameOf(object: unknown): string | undefined {
  return Named.safeParse(object).data?.metadata.name;
}

const SnapshotJob = z.object({
  metadata: z.object({
    namespace: Namespace,
    name: ResourceName.refine((name) => name === 'vault-snapshots'),
  }),
});

function readSnapshotJob(object: unknown) {
  return SnapshotJob.safeParse(object).data?.metadata;
}

/** The fields of a store that only `init` needs: how External Secrets logs in to Vault, and which CA it trusts. */
const Login = z.object({
  spec: z.object({
    provider: z.object({
      vault: z.object({
        caBundle: z.string().optional(),
        caProvider: z.unknown().optional(),
        auth: z
          .object({
            kubernetes: z
              .object({ mountPath: z.string().default('kubernetes'), role: z.string() })
              .optional(),
          })
          .optional(),
      }),
    }),
  }),
});

async function listStores(send: Send, call: Call): Promise<readonly VaultStore[]> {
  const kinds = ['ClusterSecretStore', 'SecretStore'] as const;
  const found = await Promise.all(
    kinds.map((kind) => listIfInstalled(send, kind, (object) => readVaultStore(kind, object), call)),
  );
  return found.flatMap((each) => each ?? []);
}

function readVaultStore(kind: VaultStore['kind'], object: unknown): VaultStore | undefined {
  const { vault, ready, name, namespace } = readStore(kind, object);
  const provider = Login.safeParse(object).data?.spec.provider.vault;
  if (vault === undefined || provider === undefined || !URL.canParse(vault.server)) return undefined;
  return {
    kind,
    namespace,
    name,
    isReady: ready.status === 'True',
    server: vault.server,
    vaultNamespace: vault.namespace,
    mount: vault.path,
    version: vault.version,
    login: provider.auth?.kubernetes,
    hasOwnAuthority: provider.caBundle !== undefined || provider.caProvider !== undefined,
    paths: [],
  };
}

function withPaths(store: VaultStore, secrets: readonly SecretSummary[]): VaultStore {
  const { mount } = store;
  if (mount === undefined) return store;
  const paths = secrets.flatMap(({ name, references }) =>
    references.flatMap((reference): readonly VaultPath[] => {
      const isHere =
        reference.store.kind === store.kind &&
        reference.store.name === store.name &&
        (store.namespace === undefined || store.namespace === name.namespace);
      if (!isHere || reference.how === 'find') return [];
      const raw = normaliseKey({ path: mount, version: store.version }, reference.key, mount);
      return raw === undefined ? [] : [parsePath(raw) ?? []].flat();
    }),
  );
  return { ...store, paths: [...new Set(paths)].toSorted() };
}

const Available = z.object({ status: z.object({ availableReplicas: z.int().min(1) }) });

async function isRunning(api: KubernetesApi, deployment: ObjectName, call: Call): Promise<boolean> {
  const doing = `looking whether ${formatObjectName(deployment)} runs`;
  try {
    const found = await api.get({ kind: 'Deployment', ...deployment }, doing, call);
    return Available.safeParse(found).success;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return false;
  }
}

const Pod = z.object({
  metadata: z.object({ name: ResourceName, labels: z.record(z.string(), z.string()).default({}) }),
  spec: z.object({
    subdomain: ResourceName,
    nodeName: z.string().max(253).optional(),
    containers: z.array(z.object({ image: z.string() })),
  }),
});

interface ProxyOptions {
  readonly send: Send;
  readonly connection: Connection;
  readonly clock: Clock;
}

async function findVaultPods(
  { send, connection, clock }: ProxyOptions,
  address: string,
  call: Call,
): Promise<readonly VaultPod[]> {
  const { protocol, hostname, port } = new URL(address);
  const [service = '', place] = hostname.split('.');
  const namespace = Namespace.safeParse(place);
  if (!namespace.success || !/^[^.]+\.[^.]+(?:\.svc(?:\..+)?)?$/.test(hostname)) return [];
  const listed = await listPods(send, namespace.data, call);
  const pods = listed.filter((pod) => isVault(pod, service));
  const replicas = await fetchReplicas(
    pods.map(({ metadata: { name }, spec: { subdomain } }) => ({
      name,
      address: `${protocol}//${name}.${subdomain}.${namespace.data}.svc:${port || (protocol === 'https:' ? 443 : 80)}`,
    })),
    { transport: throughApiServer(connection, namespace.data), clock },
    call.signal,
  );
  return replicas.map((replica, index) => ({ ...replica, node: pods[index]?.spec.nodeName }));
}

async function listPods(
  send: Send,
  namespace: Namespace,
  call: Call,
): Promise<readonly z.infer<typeof Pod>[]> {
  const where = { kind: 'Pod', namespace } as const;
  const asked = { method: 'GET', verb: 'list', where, doing: `listing the pods in ${namespace}` } as const;
  try {
    const answer = await send({ ...asked, path: `/api/v1/namespaces/${namespace}/pods` }, call);
    const { items } = z.object({ items: z.array(z.unknown()).catch([]) }).parse(answer);
    return items.flatMap((item) => Pod.safeParse(item).data ?? []);
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return [];
  }
}

/**
 * Whether a pod is a Vault or OpenBao server. The chart labels servers `component: server`, and labels the agent
 * injector differently.
 */
function isVault({ metadata: { labels }, spec }: z.infer<typeof Pod>, service: string): boolean {
  const component = labels['component'];
  const isNamed = [labels['app.kubernetes.io/name'], labels['app.kubernetes.io/instance']].some(
    (name) => name !== undefined && service.startsWith(name),
  );
  const isImage = spec.containers.some(({ image }) =>
    /(?:^|\/)(?:vault|openbao)(?:-[a-z]+)*(?:[:@]|$)/.test(image),
  );
  return component === undefined ? isNamed || isImage : component === 'server';
}

/**
 * Reaches a pod through the API server's proxy, as `kubectl get --raw` does, because a laptop can't reach the pod
 * directly.
 */
function throughApiServer(
  connection: Connection,
  namespace: Namespace,
): Parameters<typeof fetchReplicas>[1]['transport'] {
  return {
    async send({ url, ...request }) {
      const { protocol, hostname, port, pathname } = new URL(url);
      const [pod] = hostname.split('.');
      const [scheme, usualPort] = protocol === 'https:' ? ['https:', 443] : ['', 80];
      const { headers, dispatcher } = await connection.authorise();
      return sendOnce(dispatcher, {
        ...request,
        headers: { ...headers, ...request.headers },
        url: `${connection.server}/api/v1/namespaces/${namespace}/pods/${scheme}${pod}:${port || usualPort}/proxy${pathname}`,
      });
    },
  };
}
