/** Finds permissions that the bot needs, but that its account lacks. */

import pLimit from 'p-limit';
import type { Call } from '../../core/async/call.ts';
import type { Text } from '../../core/cards/card.ts';
import { type Finding, findingsFor, listSome, type MakeProblem } from '../../core/ports/doctor.ts';
import type { BotNamespaces, DeclaredPermissions, NeededPermission } from '../../core/ports/rbac.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { maxConcurrentRequests, reviewAccess } from '../clients/kubernetes/self-review.ts';

const findings = findingsFor('Kubernetes');

/** Checks that the account has the permissions that the chart grants. */
export async function inspectMissingPermissions(
  api: KubernetesApi,
  declared: DeclaredPermissions,
  { botNamespaces, fix }: { readonly botNamespaces: BotNamespaces; readonly fix: Text },
  call: Call,
): Promise<readonly Finding[]> {
  const needed = declared.needed.filter(
    ({ only }) => only === undefined || botNamespaces[only] !== undefined,
  );
  const wanted = needed.flatMap((permission) => permission.verbs.map((verb) => ({ permission, verb })));
  const checked = await pLimit(maxConcurrentRequests).map(wanted, async (each) => ({
    ...each,
    allowed: await isAllowed(api, each, botNamespaces, call),
  }));
  const denied = checked.filter(({ allowed }) => !allowed);
  const missing = denied.filter(({ permission }) => permission.without === undefined);
  const notes = denied.flatMap(({ permission: { without, resource }, verb }) =>
    without === undefined ? [] : findings.note(without, `the ServiceAccount can’t ${verb} ${resource}`, fix),
  );
  if (missing.length === 0) {
    return [
      findings.ok(
        'the ServiceAccount has all required permissions',
        `${checked.length} checked with SelfSubjectAccessReview`,
      ),
      ...notes,
    ];
  }
  const describePermissions = (isOptional: boolean): readonly string[] =>
    missing
      .filter(({ permission }) => (permission.optional ?? false) === isOptional)
      .map(
        ({ permission, verb }) =>
          `${verb} ${permission.resource}${permission.only === undefined ? '' : ` in ${botNamespaces[permission.only]}`}`,
      );
  const report = (what: string, names: readonly string[], makeFinding: MakeProblem): readonly Finding[] =>
    names.length === 0 ? [] : [makeFinding(what, listSome(names, 6), fix)];
  return [
    ...report(
      'the ServiceAccount is missing required permissions',
      describePermissions(false),
      findings.error,
    ),
    ...report(
      'the ServiceAccount is missing optional permissions, so some results will be incomplete',
      describePermissions(true),
      findings.warning,
    ),
    ...notes,
  ];
}

async function isAllowed(
  api: KubernetesApi,
  { permission, verb }: { readonly permission: NeededPermission; readonly verb: string },
  botNamespaces: BotNamespaces,
  call: Call,
): Promise<boolean> {
  const { group, only } = permission;
  const [resource, subresource = ''] = permission.resource.split('/');
  const namespace = only === undefined ? undefined : botNamespaces[only];
  const resourceAttributes = {
    group,
    resource,
    verb,
    ...(subresource === '' ? {} : { subresource }),
    namespace,
  };
  const activity = 'checking the bot’s Kubernetes permissions';
  return reviewAccess(api, resourceAttributes, activity, call);
}
