/** Suggests values for a form field while the user types. */

import type { PropertyName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { Secrets } from '../permissions/visible-secrets.ts';
import type { Vault } from '../ports/vault.ts';
import type { Choice, ChoicesRequest } from './dispatcher-interface.ts';
import { fieldsOf } from './fields.ts';
import { refusalForPastedKeys } from './raw-arguments.ts';

/** Suggests secrets from the cache, and properties from the cache and Vault. */
export async function findChoices(
  request: ChoicesRequest,
  secrets: Secrets,
  vault: Vault,
): Promise<readonly Choice[]> {
  if (refusalForPastedKeys({ ...request.rawArgs, typed: request.typed }) !== undefined) return [];
  const field = fieldsOf(request.command).find((each) => each.key === request.field);
  const all = await optionsFor(field?.kind, request, secrets, vault);
  const typed = request.typed.toLowerCase();
  return all
    .filter((option) => option.toLowerCase().includes(typed))
    .toSorted((a, b) => beginsWith(b, typed) - beginsWith(a, typed))
    .slice(0, request.limit)
    .map((option) => ({ value: option, label: option }));
}

async function optionsFor(
  kind: string | undefined,
  request: ChoicesRequest,
  secrets: Secrets,
  vault: Vault,
): Promise<readonly string[]> {
  if (kind === 'target') return targets(request, secrets);
  if (kind === 'property') return properties(request, secrets, vault);
  return fieldsOf(request.command).find((each) => each.key === request.field)?.choices ?? [];
}

/** Lists the secrets to choose from. If the user gave an ambiguous name, it lists only the secrets with that name. */
function targets({ rawArgs, field, typed }: ChoicesRequest, secrets: Secrets): readonly string[] {
  const all = secrets.all();
  const bare = rawArgs[field];
  const narrowed = typed === '' && typeof bare === 'string' ? all.filter((each) => each.name === bare) : [];
  return (narrowed.length > 0 ? narrowed : all).map(formatObjectName);
}

async function properties(
  request: ChoicesRequest,
  secrets: Secrets,
  vault: Vault,
): Promise<readonly string[]> {
  const target = fieldsOf(request.command).find((each) => each.kind === 'target');
  const targetName = target === undefined ? undefined : request.rawArgs[target.key];
  if (typeof targetName !== 'string' || targetName === '') return [];
  const secret = secrets.find(targetName, 'read');
  const named = new Set<PropertyName>();
  for (const path of secret.paths) {
    for (const name of await vault.properties(path, request.call).catch(() => [])) named.add(name);
  }
  for (const read of secret.target.reads) if (read.property !== undefined) named.add(read.property);
  return [...named].toSorted();
}

function beginsWith(option: string, typed: string): number {
  return option.toLowerCase().startsWith(typed) ? 1 : 0;
}
