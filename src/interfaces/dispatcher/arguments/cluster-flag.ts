/**
 * Reads `--cluster staging` as another spelling of the prefix `staging:`. The flag is never stored, so a request names
 * its cluster in only one way.
 */

import { type LocatedName, locateName, qualifiedName } from '../../../core/names/locate.ts';
import { ClusterName, lowerCase, tidyName } from '../../../core/names/names.ts';
import type { Command } from '../command.ts';
import { argumentName, type FormField, fieldsOf } from './fields.ts';
import type { RawArguments } from './raw.ts';

const nameKeys: readonly string[] = ['target', 'namespace', 'scopes'];

/** Returns the argument that can start with a cluster. Undefined if the command doesn't select secrets by name. */
export function clusterFieldOf(command: Command): FormField | undefined {
  // The argument of `lease` is a database role in Vault.
  if (command.name === 'secret lease') return undefined;
  return fieldsOf(command).find(({ key, isPositional }) => isPositional && nameKeys.includes(key));
}

/** Puts the cluster in front of every name in the command's first argument. */
export function applyClusterFlag(
  command: Command,
  rawArgs: RawArguments,
  typed: string | undefined,
): { readonly rawArgs: RawArguments; readonly errors: readonly string[] } {
  const field = clusterFieldOf(command);
  if (typed === undefined || field === undefined) return { rawArgs, errors: [] };
  const focus = ClusterName.safeParse(tidyName(typed).replace(/:$/, '')).data;
  if (focus === undefined) return { rawArgs, errors: ['--cluster is not a valid cluster name'] };
  const names = String(rawArgs[field.key] ?? '').match(/[^\s,`]+/g);
  // A form would lose the cluster.
  if (names === null && field.required)
    return { rawArgs, errors: [`${argumentName(field)} must be specified with --cluster`] };
  const located = (names ?? ['']).map((name) => locateName({ focus }, name));
  const conflict = findConflict(field, located, focus);
  if (conflict !== undefined) return { rawArgs, errors: [conflict] };
  const qualified = located.map(qualifiedName);
  return { rawArgs: { ...rawArgs, [field.key]: field.isList ? qualified : qualified.join(',') }, errors: [] };
}

function findConflict(
  field: FormField,
  names: readonly LocatedName[],
  focus: ClusterName,
): string | undefined {
  if (names.some(({ name }) => /^(?:<?@|[UW][A-Z0-9]{7,20}$)/.test(name)))
    return '--cluster can’t be combined with a user';
  if (names.some(({ cluster = '' }) => lowerCase(cluster) !== focus))
    return `${argumentName(field)} and --cluster specify different clusters`;
  return undefined;
}
