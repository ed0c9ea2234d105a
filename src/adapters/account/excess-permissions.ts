/** Finds permissions that the bot's account has, but that the bot doesn't need. */

import pLimit from 'p-limit';
import type { Call } from '../../core/async/call.ts';
import { shell } from '../../core/cards/shell-command.ts';
import {
  beyondLimit,
  type Finding,
  findingsFor,
  listSome,
  type MakeProblem,
} from '../../core/ports/doctor.ts';
import type {
  BotNamespace,
  BotNamespaces,
  DangerousPermission,
  DeclaredPermissions,
} from '../../core/ports/rbac.ts';
import { count } from '../../core/text.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { maxConcurrentRequests, type Rule, rulesIn } from '../clients/kubernetes/self-review.ts';
import { basicUserPermissions } from './permissions.ts';

const findings = findingsFor('Kubernetes');

const maxNamespaces = 100;

/**
 * Reports permissions that the bot doesn't need. It checks every namespace, because a single RoleBinding is enough to
 * grant one.
 */
export async function inspectExcessPermissions(
  api: KubernetesApi,
  declared: DeclaredPermissions,
  {
    botNamespaces,
    namespaces,
  }: { readonly botNamespaces: BotNamespaces; readonly namespaces: readonly string[] | undefined },
  call: Call,
): Promise<readonly Finding[]> {
  const ours = Object.values(botNamespaces);
  const wanted = [...new Set([...ours, ...(namespaces ?? [])])];
  const checked = wanted.slice(0, maxNamespaces);
  const gaps =
    namespaces === undefined
      ? [
          findings.notRun(
            'whether the ServiceAccount has extra permissions in other namespaces',
            'the namespaces couldn’t be listed',
          ),
        ]
      : beyondLimit(
          'Kubernetes',
          'namespaces in the check for extra permissions',
          wanted.length,
          maxNamespaces,
        );
  const limit = pLimit(maxConcurrentRequests);
  const answers = await Promise.all(
    checked.map((namespace) => limit(async () => ({ namespace, ...(await rulesIn(api, namespace, call)) }))),
  );
  const found = new Map<string, { readonly harmful: boolean; readonly namespaces: string[] }>();
  for (const { namespace, rules } of answers) {
    for (const { permission, harmful } of findExcessPermissions(
      declared,
      rules,
      botNamespaceOf(namespace, botNamespaces),
    )) {
      const known = found.get(permission) ?? { harmful, namespaces: [] };
      if (!known.namespaces.includes(namespace)) known.namespaces.push(namespace);
      found.set(permission, known);
    }
  }
  const describePermissions = (isHarmful: boolean): readonly string[] =>
    [...found]
      .filter(([, { harmful }]) => harmful === isHarmful)
      .map(
        ([permission, { namespaces: all }]) => `${permission} (${describeNamespaces(all, checked.length)})`,
      );
  const [harmful, harmless] = [describePermissions(true), describePermissions(false)];
  return [
    ...reportExcess(
      'the ServiceAccount has permissions that expose Secrets or allow privilege escalation',
      harmful,
      findings.error,
    ),
    ...reportExcess(
      'the ServiceAccount has permissions that the bot doesn’t need',
      harmless,
      findings.warning,
    ),
    ...(harmful.length + harmless.length + gaps.length > 0
      ? gaps
      : [
          findings.ok(
            'the ServiceAccount has no extra permissions',
            `SelfSubjectRulesReview in ${count(checked.length, 'namespace')}`,
          ),
        ]),
    ...(answers.some(({ incomplete }) => incomplete)
      ? [
          findings.unknown(
            'whether the ServiceAccount has other permissions',
            'the API server reported an incomplete list, because it also uses another authorizer',
          ),
        ]
      : []),
  ];
}

export interface ExcessPermission {
  /** For example `get secrets` or `* *.apps`. */
  readonly permission: string;
  /** Whether the permission gives access to a Secret or to more permissions. */
  readonly harmful: boolean;
}

/** All permissions in these rules that the bot doesn't need in this namespace. */
export function findExcessPermissions(
  declared: DeclaredPermissions,
  rules: readonly Rule[],
  botNamespace?: BotNamespace,
): readonly ExcessPermission[] {
  return rules.flatMap(({ verbs, apiGroups, resources }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((resource) =>
        verbs
          .map((verb) => ({ group, resource, verb }))
          .filter((permission) => !isNeeded(declared, permission, botNamespace))
          .map((permission) => ({
            permission: describe(permission),
            harmful: declared.dangerous.some((danger) => overlaps(permission, danger)),
          })),
      ),
    ),
  );
}

interface RbacPermission {
  readonly group: string;
  readonly resource: string;
  readonly verb: string;
}

function isNeeded(
  { needed }: DeclaredPermissions,
  { group, resource, verb }: RbacPermission,
  botNamespace: BotNamespace | undefined,
): boolean {
  return [...needed, ...basicUserPermissions].some(
    (need) =>
      need.group === group &&
      need.resource === resource &&
      need.verbs.includes(verb) &&
      (need.only === undefined || need.only === botNamespace),
  );
}

function describe({ group, resource, verb }: RbacPermission): string {
  return `${verb} ${resource}${group === '' ? '' : `.${group}`}`;
}

function overlaps({ group, resource, verb }: RbacPermission, danger: DangerousPermission): boolean {
  const matches = (given: string, listed: readonly string[]): boolean =>
    given === '*' || listed.includes('*') || listed.includes(given);
  return matches(group, [danger.group]) && matches(resource, danger.resources) && matches(verb, danger.verbs);
}

function botNamespaceOf(
  namespace: string,
  { own, snapshots, worker }: BotNamespaces,
): BotNamespace | undefined {
  if (namespace === own) return 'own';
  if (namespace === worker) return 'worker';
  return namespace === snapshots ? 'snapshots' : undefined;
}

function describeNamespaces(namespaces: readonly string[], all: number): string {
  return namespaces.length === all && all > 1 ? 'everywhere' : `in ${listSome(namespaces)}`;
}

function reportExcess(
  what: string,
  permissions: readonly string[],
  makeFinding: MakeProblem,
): readonly Finding[] {
  if (permissions.length === 0) return [];
  const fix = [
    'Find the binding that grants them: ',
    shell`kubectl get clusterrolebindings,rolebindings -A -o wide | grep chatelaine`,
    '. The bot only needs the roles in the chart.',
  ];
  return [makeFinding(what, listSome(permissions, 6), fix)];
}
