/** Suggests values for a form field while the user types. */

import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import { formatObjectName, type KeyName, type ObjectName } from '../../../core/names/names.ts';
import type { View } from '../../../engine/operation.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import type { Choice, ChoicesRequest } from '../dispatcher-interface.ts';
import { secretsEverywhere, viewOfTarget } from '../routing/fleet-secrets.ts';
import { fieldsOf } from './fields.ts';
import { refusalForPastedKeys } from './raw.ts';

/** Suggests secrets from the cache, and keys from the cache and Vault. */
export async function findChoices(request: ChoicesRequest, home: View): Promise<readonly Choice[]> {
  if (refusalForPastedKeys({ ...request.rawArgs, typed: request.typed }) !== undefined) return [];
  const all = await optionsFor(request, home);
  const typed = request.typed.toLowerCase();
  return all
    .filter((option) => option.toLowerCase().includes(typed))
    .toSorted((a, b) => beginsWith(b, typed) - beginsWith(a, typed))
    .slice(0, request.limit)
    .map((option) => ({ value: option, label: option }));
}

async function optionsFor(request: ChoicesRequest, home: View): Promise<readonly string[]> {
  const field = fieldsOf(request.command).find((each) => each.key === request.field);
  if (field?.kind === 'target') return targets(request, secretsEverywhere(home, request.actor));
  if (field?.kind === 'property') return keys(request, home);
  return field?.choices ?? [];
}

/** Lists the secrets to choose from. If the user gave an ambiguous name, it lists only the secrets with that name. */
function targets({ rawArgs, field, typed }: ChoicesRequest, all: readonly ObjectName[]): readonly string[] {
  const bare = rawArgs[field];
  const narrowed = typed === '' && typeof bare === 'string' ? all.filter((each) => each.name === bare) : [];
  const names = (narrowed.length > 0 ? narrowed : all).map(formatObjectName);
  // A name without a cluster means all clusters, so it is offered first.
  return [...new Set([...names.map(withoutCluster), ...names])];
}

async function keys(request: ChoicesRequest, home: View): Promise<readonly string[]> {
  const target = fieldsOf(request.command).find((each) => each.kind === 'target');
  const targetName = target === undefined ? undefined : request.rawArgs[target.key];
  if (typeof targetName !== 'string' || targetName === '') return [];
  const view = viewOfTarget(home, request.actor, targetName);
  const { vault } = view;
  const secret = secretsIn(view, request.actor).find(targetName, 'read');
  const named = new Set<KeyName>();
  for (const path of secret.paths) {
    for (const name of await vault.keys(path, request.call).catch(() => [])) named.add(name);
  }
  for (const read of secret.target.reads) if (read.property !== undefined) named.add(read.property);
  return [...named].toSorted();
}

function beginsWith(option: string, typed: string): number {
  return option.toLowerCase().startsWith(typed) ? 1 : 0;
}
