/** Reads a cluster with the user's own kubeconfig, for `init` and for the CLI without a configuration. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt, fallBackTo } from '../../core/async/interruption.ts';
import { untilAborted } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { ObjectName } from '../../core/names/names.ts';
import type { ClusterSurvey, VaultPod, VaultStore } from '../../core/ports/survey.ts';
import { findInstalledBot, type InstalledBot } from '../account/installed-bot.ts';
import { surveyArgoCd } from '../argo-cd/survey.ts';
import { createApi, type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { type Connection, openConnection } from '../clients/kubernetes/connection.ts';
import { type ClusterAccess, loadKubeConfig } from '../clients/kubernetes/kubeconfig.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import { limitPlugins, showPluginOutput } from '../clients/kubernetes/personal-kubeconfig.ts';
import { readOnlySend } from '../clients/kubernetes/read-only.ts';
import { createSend, loadCredentials, type Send } from '../clients/kubernetes/request.ts';
import { type ResourceKind, type ResourceRef, resources } from '../clients/kubernetes/resources.ts';
import { assertLoggedIn, reviewAccess } from '../clients/kubernetes/self-review.ts';
import { ServerClock } from '../clients/kubernetes/server-clock.ts';
import { proxyFromVariables } from '../clients/proxy-variables.ts';
import { findUnsupportedSync, hasVaultSecretsOperator } from '../external-secrets/api-support.ts';
import { readExternalSecret } from '../external-secrets/external-secret.ts';
import { readStoreAuthority } from '../external-secrets/stores/authority.ts';
import { findUnreadyRoutes } from '../external-secrets/stores/services.ts';
import { listStores, withReads } from '../external-secrets/survey.ts';
import { fluxDeployments } from '../flux/deployments.ts';
import { readFluxStatus } from '../flux/status.ts';
import { findSourceControllerVersion } from '../flux/survey.ts';
import { readSnapshotJob } from '../snapshots/survey.ts';
import { findActiveService } from '../vault/active-service.ts';
import { findVaultPods } from '../vault/pods.ts';
import { isRunning } from '../workloads/availability.ts';
import { findApiServerPort, isOpenShift } from './platform-survey.ts';

export interface SurveyOptions {
  readonly access: ClusterAccess;
  readonly env: NodeJS.ProcessEnv;
  readonly version: string;
  readonly clock: Clock;
  readonly log: Log;
  /** Makes `send` refuse anything but a read. `survey` doesn't work then. */
  readonly isReadOnly?: true;
  /** Lets a read-only surveyor review the user's permissions. */
  readonly reviewsAccess?: boolean;
}

/** Its methods only read, and never read a Secret. */
export interface Surveyor {
  readonly connection: Connection;
  /** The API server's clock, once it has answered. */
  readonly clock: Clock;
  /** Lists only the stores. Their `reads` stay empty unless `needsReads` asks for them, which lists every ExternalSecret. */
  stores(needsReads: (stores: readonly VaultStore[]) => boolean, call: Call): Promise<readonly VaultStore[]>;
  /** Sends any request with the user's credentials. */
  readonly send: Send;
  /** Throws kubernetes-unreachable or kubernetes-denied if nothing at all can be read. */
  survey(call: Call): Promise<ClusterSurvey>;
  /**
   * The Vault nodes behind an in-cluster URL, with the seal status of each, fetched through the API server. Empty for
   * a URL outside the cluster, or if pods can't be listed.
   */
  vaultPods(address: string, call: Call): Promise<readonly VaultPod[]>;
  activeService(address: string, call: Call): Promise<string | undefined>;
  /** Those of the URLs whose Service routes to pods that aren't ready. Undefined if Services can't be listed. */
  unreadyRoutes(urls: readonly string[], call: Call): Promise<readonly string[] | undefined>;
  storeAuthority(store: VaultStore, call: Call): Promise<string | undefined>;
  /** Whether a Deployment has an available pod. False if the Deployment can't be read. */
  isRunning(deployment: ObjectName, call: Call): Promise<boolean>;
  installedBot(call: Call): Promise<InstalledBot | undefined>;
  /** Undefined if the object can't be read. */
  uidOf(where: ResourceRef, call: Call): Promise<string | undefined>;
  /** Whether the user has a permission. */
  isAllowed(verb: string, where: ResourceRef, call: Call): Promise<boolean>;
  close(): Promise<void>;
}

/** Throws config-invalid if the kubeconfig can't be read. Sends no request yet. */
export function openSurveyor(options: SurveyOptions): Surveyor {
  const { access, env, version, clock, log, isReadOnly, reviewsAccess } = options;
  const userAgent = `chatelaine/${version}`;
  const config = loadKubeConfig(access, process.stdin.isTTY);
  limitPlugins(config);
  showPluginOutput(config);
  const proxy = proxyFromVariables(config.getCurrentCluster()?.server ?? '', env);
  const connection = openConnection(config, clock, userAgent, proxy);
  const serverClock = new ServerClock(clock, log);
  const sendAny = createSend({ connection, clock, serverClock, log, random: Math.random, userAgent });
  const send = isReadOnly ? readOnlySend(sendAny, reviewsAccess ? () => false : undefined) : sendAny;
  // A login in the browser can take longer than a request may.
  const logIn = ({ signal }: Call): Promise<unknown> =>
    untilAborted(loadCredentials(connection, 'logging in to the cluster'), signal);
  const api = createApi(send);
  return {
    send,
    connection,
    clock: serverClock,
    async stores(needsReads, call) {
      await logIn(call);
      const stores = await listStores(send, call);
      if (!needsReads(stores)) return stores;
      const secrets = await listIfInstalled(send, 'ExternalSecret', readExternalSecret, call);
      return stores.flatMap((store) => withReads(store, secrets ?? []));
    },
    async survey(call) {
      await logIn(call);
      return survey(api, send, connection.server, call);
    },
    vaultPods: (address, call) => findVaultPods({ send, connection, clock }, address, call),
    activeService: (address, call) => findActiveService(send, address, call),
    unreadyRoutes: (urls, call) => findUnreadyRoutes(api, urls, call),
    storeAuthority: (store, call) => readStoreAuthority(send, store, call),
    isRunning: (deployment, call) => isRunning(api, deployment, call),
    installedBot: (call) => findInstalledBot(send, call),
    async uidOf(where, call) {
      const object = await api.get(where, 'identifying the cluster', call).catch(fallBackTo(undefined, call));
      return Identified.safeParse(object).data?.metadata.uid;
    },
    isAllowed(verb, { kind, namespace, name }, call) {
      const { base, plural: resource } = resources[kind];
      const group = base.startsWith('/apis/') ? base.split('/')[2] : '';
      return reviewAccess(api, { verb, group, resource, namespace, name }, 'checking your permissions', call);
    },
    close: () => connection.close(),
  };
}

async function survey(api: KubernetesApi, send: Send, server: string, call: Call): Promise<ClusterSurvey> {
  await assertLoggedIn(api, call);
  const unseen: string[] = [];
  const orUnseen = async <Found>(what: string, reading: Promise<Found>, fallback: Found): Promise<Found> => {
    return attempt(call, () => reading).recover((error) => {
      const why =
        error.status === 403 ? 'this kubeconfig doesn’t have permission to list them' : error.problem;
      unseen.push(`${what} couldn’t be listed: ${why}`);
      return fallback;
    });
  };
  const list = <Item>(kind: ResourceKind, read: (object: unknown) => Item | undefined) =>
    listIfInstalled(send, kind, read, call);
  const [namespaces, secrets, stores, issuers, cronJobs, admission] = await Promise.all([
    orUnseen('Namespaces', list('Namespace', nameOf), []),
    orUnseen('ExternalSecrets', list('ExternalSecret', readExternalSecret), []),
    orUnseen('External Secrets stores', listStores(send, call), []),
    orUnseen('cert-manager ClusterIssuers', list('ClusterIssuer', nameOf), []),
    orUnseen('CronJobs', list('CronJob', readSnapshotJob), []),
    orUnseen(
      'Admission policies',
      undefinedIfMissing(api.discover('admissionregistration.k8s.io/v1', call)),
      undefined,
    ),
  ]);
  const [unsupportedSync, hasOperator, assignsUserIds, apiServerPort] = await Promise.all([
    orUnseen('External Secrets API versions', findUnsupportedSync(api, call), undefined),
    orUnseen('Vault Secrets Operator API versions', hasVaultSecretsOperator(api, call), false),
    orUnseen('OpenShift API versions', isOpenShift(api, call), false),
    findApiServerPort(send, call),
  ]);
  const unseenBefore = unseen.length;
  const [flux, argoCd] = await Promise.all([
    orUnseen('Flux Kustomizations and sources', readFluxStatus({ send }, call), undefined),
    orUnseen('Argo CD Applications', surveyArgoCd({ send, api }, call), undefined),
  ]);
  return {
    server,
    apiServerPort,
    assignsUserIds,
    unsupportedSync,
    hasVaultSecretsOperator: hasOperator,
    argoCd,
    isDeployerUnknown: unseen.length > unseenBefore,
    namespaces: namespaces ?? [],
    stores: stores.flatMap((store) => withReads(store, secrets ?? [])),
    sourceController: await findSourceControllerVersion(api, call),
    deployments: flux?.state === 'installed' ? fluxDeployments(flux) : undefined,
    issuers: issuers ?? [],
    hasAdmissionPolicies: (Served.safeParse(admission).data?.resources ?? []).some(
      ({ name }) => name === 'validatingadmissionpolicies',
    ),
    snapshots: cronJobs?.[0],
    unseen,
  };
}

const Served = z.object({ resources: z.array(z.object({ name: z.string() })) });

const Identified = z.object({ metadata: z.object({ uid: z.string().max(64) }) });

const Named = z.object({ metadata: z.object({ name: z.string().max(253) }) });

function nameOf(object: unknown): string | undefined {
  return Named.safeParse(object).data?.metadata.name;
}
