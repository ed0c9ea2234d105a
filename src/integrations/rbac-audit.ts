/** Compares the bot's Kubernetes permissions with the ones that it needs. */

import pLimit from 'p-limit';
import { z } from 'zod';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listOf } from '../clients/kubernetes/fields.ts';
import type { Call } from '../core/call.ts';
import type { Text } from '../core/card.ts';
import { count } from '../core/text.ts';
import type { Finding, MakeProblem } from '../ports/doctor.ts';
import { findingsFor, listSome } from '../ports/doctor.ts';

/** The names of the bot's namespaces. `snapshots` is absent if no snapshot CronJob is configured. */
export type BotNamespaces = { readonly own: string; readonly snapshots?: string };

const maxNamespaces = 100;

/** In parallel, so that inspecting a distant API server doesn't take too long. */
const maxConcurrentRequests = 6;

export const findings = findingsFor('Kubernetes');

/**
 * Reports permissions that the bot doesn't need. It checks every namespace, because a single RoleBinding is enough to
 * grant one.
 */
export async function inspectExcessRights(
  api: KubernetesApi,
  botNamespaces: BotNamespaces,
  namespaces: readonly string[],
  call: Call,
): Promise<readonly Finding[]> {
  const ours = Object.values(botNamespaces);
  const checked = [...new Set([...ours, ...namespaces])].slice(0, maxNamespaces);
  const limit = pLimit(maxConcurrentRequests);
  const answers = await Promise.all(
    checked.map((namespace) => limit(async () => ({ namespace, ...(await rulesIn(api, namespace, call)) }))),
  );
  const found = new Map<string, { readonly harmful: boolean; readonly namespaces: string[] }>();
  for (const { namespace, rules } of answers) {
    for (const { right, harmful } of findExcessRights(rules, botNamespaceOf(namespace, botNamespaces))) {
      const known = found.get(right) ?? { harmful, namespaces: [] };
      if (!known.namespaces.includes(namespace)) known.namespaces.push(namespace);
      found.set(right, known);
    }
  }
  const describeRights = (isHarmful: boolean): readonly string[] =>
    [...found]
      .filter(([, { harmful }]) => harmful === isHarmful)
      .map(([right, { namespaces: all }]) => `${right} (${describeNamespaces(all, checked.length)})`);
  const [harmful, harmless] = [describeRights(true), describeRights(false)];
  return [
    ...reportExcess('the account has rights that lead to Secrets or to more rights', harmful, findings.error),
    ...reportExcess('the account has rights that the bot does not need', harmless, findings.warning),
    ...(harmful.length + harmless.length > 0
      ? []
      : [
          findings.ok(
            'the account has no other rights',
            `SelfSubjectRulesReview in ${count(checked.length, 'namespace')}`,
          ),
        ]),
    ...(answers.some(({ incomplete }) => incomplete)
      ? [
          findings.unknown(
            'whether that is all of its rights',
            'the API server says that its answer is not complete: it asks somebody else, too',
          ),
        ]
      : []),
  ];
}

const strings = listOf(z.string());

const Rules = z.object({
  status: z.object({
    incomplete: z.boolean().catch(false),
    resourceRules: listOf(z.object({ verbs: strings, apiGroups: strings, resources: strings })),
  }),
});

async function rulesIn(api: KubernetesApi, namespace: string, call: Call) {
  const doing = `asking Kubernetes what the bot may do in ${namespace}`;
  const answer = await api.review('SelfSubjectRulesReview', { namespace }, doing, call);
  const read = Rules.safeParse(answer).data?.status;
  return { rules: read?.resourceRules ?? [], incomplete: read?.incomplete ?? true };
}

/** A rule as in SelfSubjectRulesReview. `*` matches anything. */
export interface Rule {
  readonly verbs: readonly string[];
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
}

/** The namespaces in which the bot has additional permissions. */
export type BotNamespace = 'own' | 'snapshots';

export interface ExcessRight {
  /** For example `get secrets` or `* *.apps`. */
  readonly right: string;
  /** Whether the permission gives access to a Secret or to more permissions. */
  readonly harmful: boolean;
}

const anything = ['*'];

const writeVerbs = ['create', 'update', 'patch'];

interface Danger {
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/**
 * Threats, in order: reading a Secret; creating a pod that mounts it; entering a running pod that has it;
 * getting another account's token; impersonating another account; changing the rules that restrict the bot;
 * changing what External Secrets reads and where it puts it; changing what Flux applies with its own rights;
 * changing what signs certificates and where their keys go.
 */
const dangers: readonly Danger[] = [
  { group: '', resources: ['secrets'], verbs: anything },
  { group: '', resources: ['pods', 'replicationcontrollers', 'podtemplates'], verbs: writeVerbs },
  { group: 'apps', resources: anything, verbs: [...writeVerbs, 'delete', 'deletecollection'] },
  { group: 'batch', resources: anything, verbs: writeVerbs },
  {
    group: '',
    resources: [
      'pods/exec',
      'pods/attach',
      'pods/ephemeralcontainers',
      'pods/portforward',
      'pods/proxy',
      'nodes/proxy',
    ],
    verbs: anything,
  },
  { group: '', resources: ['serviceaccounts/token'], verbs: ['create'] },
  { group: '', resources: ['serviceaccounts', 'users', 'groups'], verbs: ['impersonate'] },
  { group: 'authentication.k8s.io', resources: anything, verbs: ['impersonate'] },
  { group: 'rbac.authorization.k8s.io', resources: anything, verbs: [...writeVerbs, 'escalate', 'bind'] },
  {
    group: 'admissionregistration.k8s.io',
    resources: anything,
    verbs: [...writeVerbs, 'delete', 'deletecollection'],
  },
  { group: 'certificates.k8s.io', resources: anything, verbs: [...writeVerbs, 'approve', 'sign'] },
  { group: 'external-secrets.io', resources: anything, verbs: [...writeVerbs, 'delete', 'deletecollection'] },
  { group: 'generators.external-secrets.io', resources: anything, verbs: writeVerbs },
  { group: 'kustomize.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
  { group: 'source.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
  { group: 'cert-manager.io', resources: anything, verbs: writeVerbs },
];

/** All permissions in these rules that the bot doesn't need in this namespace. */
export function findExcessRights(
  rules: readonly Rule[],
  botNamespace?: BotNamespace,
): readonly ExcessRight[] {
  return rules.flatMap(({ verbs, apiGroups, resources }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((resource) =>
        verbs.flatMap((verb) => {
          const right = { group, resource, verb };
          if (isNeeded(right, botNamespace)) return [];
          return [{ right: describe(right), harmful: dangers.some((danger) => overlaps(right, danger)) }];
        }),
      ),
    ),
  );
}

interface Right {
  readonly group: string;
  readonly resource: string;
  readonly verb: string;
}

const readVerbs = ['get', 'list', 'watch'];

/** A permission in RBAC terms. */
export interface NeededRight {
  readonly group: string;
  /** Includes the subresource: `certificates/status`. */
  readonly resource: string;
  readonly verbs: readonly string[];
  /**
   * Set if the permission is needed only in the bot's own namespace, or only in the snapshot CronJob's. Default:
   * everywhere.
   */
  readonly only?: BotNamespace;
  /** Set if the bot works without the permission, but gives less complete answers or skips Flux or certificates. */
  readonly optional?: true;
}

/** The permissions that the chart grants. A test compares the two lists. */
export const neededRights: readonly NeededRight[] = [
  { group: 'external-secrets.io', resource: 'externalsecrets', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'secretstores', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'clustersecretstores', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'clusterexternalsecrets', verbs: readVerbs, optional: true },
  { group: 'apps', resource: 'deployments', verbs: [...readVerbs, 'patch'] },
  { group: 'apps', resource: 'statefulsets', verbs: [...readVerbs, 'patch'] },
  { group: 'apps', resource: 'daemonsets', verbs: [...readVerbs, 'patch'] },
  { group: 'batch', resource: 'cronjobs', verbs: readVerbs, optional: true },
  { group: '', resource: 'serviceaccounts', verbs: readVerbs, optional: true },
  { group: '', resource: 'events', verbs: ['list'], optional: true },
  ...(
    [
      ['kustomize.toolkit.fluxcd.io', 'kustomizations', [...readVerbs, 'patch']],
      ['source.toolkit.fluxcd.io', 'gitrepositories', [...readVerbs, 'patch']],
      ['helm.toolkit.fluxcd.io', 'helmreleases', readVerbs],
      ['cert-manager.io', 'certificates', ['get', 'list']],
      ['cert-manager.io', 'certificaterequests', ['get', 'list']],
      ['cert-manager.io', 'issuers', ['get', 'list']],
      ['cert-manager.io', 'clusterissuers', ['get', 'list']],
      ['postgresql.cnpg.io', 'clusters', ['get', 'list']],
      ['postgresql.cnpg.io', 'databaseroles', ['get', 'list']],
      ['k8s.mariadb.com', 'users', ['get', 'list']],
      ['rabbitmq.com', 'users', ['get', 'list']],
      ['generators.external-secrets.io', 'vaultdynamicsecrets', readVerbs],
      ['cert-manager.io', 'certificates/status', ['patch']],
    ] as const
  ).map(([group, resource, verbs]) => ({ group, resource, verbs, optional: true as const })),
  {
    group: 'coordination.k8s.io',
    resource: 'leases',
    verbs: [...readVerbs, 'create', 'update', 'patch', 'delete'],
    only: 'own',
  },
  { group: 'batch', resource: 'jobs', verbs: ['get', 'list', 'create'], only: 'snapshots' },
];

/** The self-reviews that Kubernetes allows every authenticated account (system:basic-user). */
export const basicUserRights: readonly NeededRight[] = [
  { group: 'authorization.k8s.io', resource: 'selfsubjectaccessreviews', verbs: ['create'] },
  { group: 'authorization.k8s.io', resource: 'selfsubjectrulesreviews', verbs: ['create'] },
  { group: 'authentication.k8s.io', resource: 'selfsubjectreviews', verbs: ['create'] },
];

function isNeeded({ group, resource, verb }: Right, botNamespace: BotNamespace | undefined): boolean {
  return [...neededRights, ...basicUserRights].some(
    (need) =>
      need.group === group &&
      need.resource === resource &&
      need.verbs.includes(verb) &&
      (need.only === undefined || need.only === botNamespace),
  );
}

function describe({ group, resource, verb }: Right): string {
  return `${verb} ${resource}${group === '' ? '' : `.${group}`}`;
}

function overlaps({ group, resource, verb }: Right, danger: Danger): boolean {
  const matches = (given: string, listed: readonly string[]): boolean =>
    given === '*' || listed.includes('*') || listed.includes(given);
  return matches(group, [danger.group]) && matches(resource, danger.resources) && matches(verb, danger.verbs);
}

function botNamespaceOf(namespace: string, { own, snapshots }: BotNamespaces): BotNamespace | undefined {
  if (namespace === own) return 'own';
  return namespace === snapshots ? 'snapshots' : undefined;
}

function describeNamespaces(namespaces: readonly string[], all: number): string {
  return namespaces.length === all && all > 1 ? 'everywhere' : `in ${listSome(namespaces)}`;
}

function reportExcess(what: string, rights: readonly string[], worse: MakeProblem): readonly Finding[] {
  if (rights.length === 0) return [];
  const fix = [
    'Find what binds it: ',
    { code: 'kubectl get clusterrolebindings,rolebindings -A -o wide | grep chatelaine' },
    '; what the chart has is all it needs',
  ];
  return [worse(what, listSome(rights, 6), fix)];
}

/** Checks that the account has the permissions that the chart grants. */
export async function inspectNeededRights(
  api: KubernetesApi,
  botNamespaces: BotNamespaces,
  call: Call,
): Promise<readonly Finding[]> {
  const limit = pLimit(maxConcurrentRequests);
  const needed = neededRights.filter(({ only }) => only === undefined || botNamespaces[only] !== undefined);
  const checked = await Promise.all(
    needed.flatMap((right) =>
      right.verbs.map((verb) =>
        limit(async () => ({
          right,
          verb,
          allowed: await isAllowed(api, { right, verb, botNamespaces }, call),
        })),
      ),
    ),
  );
  const missing = checked.filter(({ allowed }) => !allowed);
  if (missing.length === 0) {
    return [
      findings.ok(
        'the account has the rights that the bot needs',
        `${checked.length} asked by SelfSubjectAccessReview`,
      ),
    ];
  }
  const describeRights = (isOptional: boolean): readonly string[] =>
    missing
      .filter(({ right }) => (right.optional ?? false) === isOptional)
      .map(
        ({ right, verb }) =>
          `${verb} ${right.resource}${right.only === undefined ? '' : ` in ${botNamespaces[right.only]}`}`,
      );
  const report = (what: string, names: readonly string[], worse: MakeProblem): readonly Finding[] =>
    names.length === 0 ? [] : [worse(what, listSome(names, 6), reinstall(botNamespaces.own))];
  return [
    ...report('the account lacks rights that the bot needs', describeRights(false), findings.error),
    ...report(
      'the account lacks rights without which answers are less complete',
      describeRights(true),
      findings.warning,
    ),
  ];
}

const Access = z.object({ status: z.object({ allowed: z.boolean() }) });

async function isAllowed(
  api: KubernetesApi,
  {
    right,
    verb,
    botNamespaces,
  }: { readonly right: NeededRight; readonly verb: string; readonly botNamespaces: BotNamespaces },
  call: Call,
): Promise<boolean> {
  const { group, only } = right;
  const [resource, subresource = ''] = right.resource.split('/');
  const namespace = only === undefined ? undefined : botNamespaces[only];
  const resourceAttributes = {
    group,
    resource,
    verb,
    ...(subresource === '' ? {} : { subresource }),
    namespace,
  };
  const doing = 'asking Kubernetes what the bot may do';
  const answer = await api.review('SelfSubjectAccessReview', { resourceAttributes }, doing, call);
  return Access.safeParse(answer).data?.status.allowed ?? false;
}

/** The command that restores any part of the chart that was changed or removed: RBAC, policies or the bot itself. */
export function reinstall(namespace: string): Text {
  return [{ code: `helm get manifest chatelaine -n ${namespace} | kubectl apply -f -` }];
}
