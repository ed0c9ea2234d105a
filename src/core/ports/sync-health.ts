/** The ways in which External Secrets stops delivering values without failing an ExternalSecret, each with its fix. */

import { z } from 'zod';
import type { Inline } from '../cards/card.ts';
import { type ShellCommand, shell } from '../cards/shell-command.ts';
import { ClusterName, formatObjectName, Namespace, type ObjectName, ResourceName } from '../names/names.ts';
import { count } from '../text.ts';
import { uniqueBy } from '../unique-by.ts';

/** Threat: a tenant picks a name that runs code in the shell of the admin who pastes the advice. */
const plainName = z.string().regex(/^[\w./-]{1,253}$/);

/** How a store logs in to Vault. It names where a credential is kept, and never contains one. */
export const StoreLogin = z.strictObject({
  method: z.enum(['kubernetes', 'token', 'appRole', 'other']),
  mountPath: plainName.optional().catch(undefined),
  role: plainName.optional().catch(undefined),
  /** The Secret with the token or the secret ID. */
  secret: plainName.optional().catch(undefined),
});

export type StoreLogin = z.infer<typeof StoreLogin>;

export const CheckedMount = plainName.optional().catch(undefined);

/** What a store's newest Event says about its failure. */
export const StoreCause = z.enum([
  'certificate',
  'unreachable',
  'sealed',
  'no-credential',
  'server-error',
  'refused',
]);

export type StoreCause = z.infer<typeof StoreCause>;

const Deployment = z.strictObject({
  namespace: Namespace,
  name: ResourceName,
  isScaledDown: z.boolean(),
  isDeleted: z.boolean().optional(),
});

const inCluster = { cluster: ClusterName.optional() };

/** A broken link between Vault and the Secrets of one cluster. Its namespaces have no cluster prefix. */
export const SyncProblem = z.discriminatedUnion('code', [
  z.strictObject({ code: z.literal('controller-down'), ...inCluster, deployment: Deployment }),
  z.strictObject({ code: z.literal('webhook-down'), ...inCluster, deployment: Deployment }),
  z.strictObject({ code: z.literal('webhook-failing'), ...inCluster, deployment: Deployment }),
  z.strictObject({ code: z.literal('overdue'), ...inCluster, deployment: Deployment.optional() }),
  z.strictObject({
    code: z.literal('store-not-ready'),
    ...inCluster,
    store: z.strictObject({
      kind: z.enum(['SecretStore', 'ClusterSecretStore']),
      namespace: Namespace.optional(),
      name: z.string().max(253),
    }),
    login: StoreLogin,
    /** Set for the `openBao` provider, which reads the settings of this mount after its login. */
    checkedMount: CheckedMount,
    cause: StoreCause.optional(),
  }),
]);

export type SyncProblem = z.infer<typeof SyncProblem>;

export type StoreProblem = Extract<SyncProblem, { code: 'store-not-ready' }>;

export interface SyncOutage {
  readonly problem: SyncProblem;
  /** The ExternalSecrets that can't get a new value because of it. Never empty. */
  readonly secrets: readonly ObjectName[];
}

/** The state of External Secrets in one cluster. */
export interface SyncHealth {
  /** Absent if that cluster's namespaces have no prefix. */
  readonly cluster?: ClusterName;
  /** If the controller is down, that is the only outage, because no status is current then. */
  readonly outages: readonly SyncOutage[];
  /** When an ExternalSecret last synced, in milliseconds. 0 if none has. */
  readonly lastRefresh: number;
  /** Whether any ExternalSecret is expected to refresh on its own. */
  readonly expectsRefresh: boolean;
  /** Whether a refresh is late, even if a queue may explain that. */
  readonly isBehind: boolean;
  /** Whether the bot sees an available pod of the controller. */
  readonly hasController: boolean;
  /** Whether no dry run has passed since this process started, or since one failed. */
  readonly isWebhookInDoubt?: boolean;
  /** The Deployments of the controller. */
  readonly controllers?: readonly {
    readonly namespace: Namespace;
    readonly name: ResourceName;
    /** The last number of replicas other than 0 that this process saw. */
    readonly usualReplicas?: number | undefined;
  }[];
}

/** The `SyncFailure.group` of the failures that a store causes. Incidents are stored under it, so it must not change. */
export function storeGroupOf(store: {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}): string {
  return `${store.kind} ${store.namespace === undefined ? '' : `${store.namespace}/`}${store.name}`;
}

export function isAboutWebhook({ code }: Pick<SyncProblem, 'code'>): boolean {
  return code === 'webhook-down' || code === 'webhook-failing';
}

/** Whether someone has scaled the controller to zero, as the runbooks for a restore ask. */
export function isStopped(problem: SyncProblem): boolean {
  return problem.code === 'controller-down' && problem.deployment.isScaledDown;
}

/** Identifies the broken part. A controller that is down and one that misses refreshes are the same part. */
export function brokenPartOf(problem: SyncProblem): string {
  const { code, cluster = '' } = problem;
  if (code === 'store-not-ready') return `${cluster} ${storeGroupOf(problem.store)}`;
  return `${cluster} ${isAboutWebhook(problem) ? 'webhook' : 'controller'}`;
}

/** Joins the outages that several mounts report for the same part. */
export function joinOutages(all: readonly SyncHealth[]): readonly SyncOutage[] {
  const parts = Map.groupBy(
    all.flatMap(({ outages }) => outages),
    ({ problem }) => brokenPartOf(problem),
  );
  return [...parts.values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return first ?? [];
    const secrets = [first, ...others].flatMap((each) => each.secrets);
    return { ...first, secrets: uniqueBy(secrets, formatObjectName) };
  });
}

/** Returns the outages that affect one of these ExternalSecrets, each limited to those. */
export function outagesAmong(
  outages: readonly SyncOutage[],
  secrets: readonly ObjectName[],
): readonly SyncOutage[] {
  if (outages.length === 0) return [];
  const names = new Set(secrets.map(formatObjectName));
  return outages
    .map((outage) => ({
      ...outage,
      secrets: outage.secrets.filter((each) => names.has(formatObjectName(each))),
    }))
    .filter((outage) => outage.secrets.length > 0);
}

/** Names the broken part, such as `the External Secrets controller in staging`. */
export function describePart(problem: SyncProblem): string {
  const where = problem.cluster === undefined ? '' : ` in ${problem.cluster}`;
  if (problem.code === 'store-not-ready') return `${storeGroupOf(problem.store)}${where}`;
  return `the External Secrets ${isAboutWebhook(problem) ? 'webhook' : 'controller'}${where}`;
}

const states: Readonly<Record<SyncProblem['code'], string>> = {
  'controller-down': 'isn’t running',
  'webhook-down': 'isn’t running',
  'webhook-failing': 'can’t be called',
  overdue: 'is missing refreshes',
  'store-not-ready': 'is not Ready',
};

/** Returns a clause such as `ClusterSecretStore vault is not Ready`. */
export function describeSyncProblem(problem: SyncProblem): string {
  return `${describePart(problem)} ${states[problem.code]}`;
}

/** `total` is the number of affected ExternalSecrets. */
export function describeSyncImpact({ code }: SyncProblem, total: number): string {
  const secrets = count(total, 'ExternalSecret');
  if (code === 'overdue') return `A refresh is overdue for ${secrets}.`;
  if (isAboutWebhook({ code }))
    return `The API server likely rejects changes to ExternalSecrets, so a new value has to wait for the next refresh of ${secrets}.`;
  return `New values can’t reach ${secrets}.`;
}

export function syncAdvice(problem: SyncProblem): readonly Inline[] {
  if (problem.code === 'store-not-ready') {
    const { kind, name, namespace } = problem.store;
    const store = shell`${kind.toLowerCase()} ${name}${inClusterFlags(problem.cluster, namespace)}`;
    return [`${storeAdvice(problem)}. For the exact error, run `, shell`kubectl describe ${store}`];
  }
  const stuck = 'The controller is likely stopped, stuck or overloaded.';
  if (problem.deployment === undefined)
    return [
      `${stuck} Chatelaine can’t find its Deployment, so check that External Secrets is installed, and then its pods and their log.`,
    ];
  const { namespace, name, isScaledDown, isDeleted } = problem.deployment;
  if (isDeleted && isAboutWebhook(problem))
    return [
      'The API server still calls it, but Chatelaine finds no Deployment for it. Reinstall External Secrets.',
    ];
  if (isDeleted) return [`Its Deployment ${namespace}/${name} was deleted. Reinstall External Secrets.`];
  const deployment = shell`deployment/${name}${inClusterFlags(problem.cluster, namespace)}`;
  if (problem.code === 'overdue')
    return [`${stuck} Check its log: `, shell`kubectl logs ${deployment} --tail=50`];
  if (problem.code === 'webhook-failing')
    return [
      'Its pod runs, so the API server likely doesn’t trust its certificate, or can’t reach its port. Check its log: ',
      shell`kubectl logs ${deployment} --tail=50`,
    ];
  return isScaledDown
    ? ['Its Deployment is scaled to zero. Correct that in Git, or run ', scaleCommand(deployment, 1)]
    : ['Its Deployment has no available pod. Find out why: ', shell`kubectl describe ${deployment}`];
}

/** Returns a line for each Deployment of the controller. With `1`, it gets its usual replicas, if those are known. */
export function scaleControllerCommands(
  { cluster, controllers = [] }: Pick<SyncHealth, 'cluster' | 'controllers'>,
  replicas: 0 | 1,
): readonly (readonly Inline[])[] {
  const scale = (name: string, namespace: Namespace, usualReplicas = 1): ShellCommand =>
    scaleCommand(
      shell`deployment/${name}${inClusterFlags(cluster, namespace)}`,
      replicas === 0 ? 0 : usualReplicas,
    );
  if (controllers.length > 0)
    return controllers.map(({ name, namespace, usualReplicas }) => [scale(name, namespace, usualReplicas)]);
  const usual = Namespace.parse('external-secrets');
  return [['Chatelaine can’t find its Deployment. With the usual names, run ', scale(usual, usual)]];
}

function scaleCommand(deployment: ShellCommand, replicas: number): ShellCommand {
  return shell`kubectl scale ${deployment} --replicas=${replicas}`;
}

function inClusterFlags(cluster: ClusterName | undefined, namespace: Namespace | undefined): ShellCommand {
  const context = cluster === undefined ? '' : shell` --context ${cluster}`;
  return shell`${context}${namespace === undefined ? '' : ` -n ${namespace}`}`;
}

const causeAdvice: Readonly<Record<Exclude<StoreCause, 'refused'>, string>> = {
  certificate:
    'External Secrets rejected Vault’s TLS certificate. Check its expiry date, and the store’s `caBundle` or `caProvider`',
  unreachable: 'External Secrets couldn’t reach Vault. Check the store’s URL, DNS and any network policy',
  sealed:
    'the store reached a sealed Vault node. If a node is still sealed, unseal it, or point the store at the active node’s Service',
  'no-credential':
    'External Secrets couldn’t load a Secret, ConfigMap or ServiceAccount that the store names. Restore it, or correct the store',
  'server-error': 'Vault answered the store’s login with a server error. Check Vault’s log',
};

/** Returns the cause and its fix, without the last full stop. */
export function storeAdvice({
  login,
  cause,
  checkedMount,
}: Pick<StoreProblem, 'login' | 'cause' | 'checkedMount'>): string {
  if (cause !== undefined && cause !== 'refused') return `At its last attempt, ${causeAdvice[cause]}`;
  if (checkedMount !== undefined)
    return `An \`openBao\` store needs \`read\` on \`sys/mounts/${checkedMount}\`, so check its Vault policy. If the policy allows that, Vault likely refuses the store’s login. ${loginAdvice(login)}`;
  const lead =
    cause === undefined ? 'Vault likely refuses the store’s login' : 'Vault refused the store’s last login';
  return `${lead}. ${loginAdvice(login)}`;
}

export function loginAdvice({ method, mountPath = 'kubernetes', role, secret }: StoreLogin): string {
  const holder = secret === undefined ? 'its Secret' : `the Secret ${secret}`;
  switch (method) {
    case 'token':
      return `The store’s token has likely expired or been revoked. Put a valid one in ${holder}`;
    case 'appRole':
      return `The store’s AppRole secret ID has likely expired or been used up. Put a new one in ${holder}`;
    case 'kubernetes':
      return `Check that ${role === undefined ? 'its role' : `the role ${role}`} in auth/${mountPath} matches the store’s ServiceAccount and audience, and that Vault can review tokens`;
    case 'other':
      return 'Check the credentials in the store’s `auth` section';
  }
}

/** How long a pod may keep working after its Deployment has stopped counting it. */
export const terminationMs = 45_000;
