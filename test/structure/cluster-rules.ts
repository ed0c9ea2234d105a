/** The rules that keep the difference between one cluster and several out of the features. */

import type { Rule } from './import-rules.ts';
import { importedPath, type Source } from './read-source.ts';

/** The files that may split or join a name such as `staging:media`, by the reason why they handle it as text. */
export const handleClusterPrefix = {
  defineIt: ['src/core/names/cluster-prefix.ts', 'src/core/names/locate.ts', 'src/adapters/fleet/'],
  readWhatUsersType: [
    'commands/secret/choose-cluster.ts',
    'commands/secret/list/sources.ts',
    'src/interfaces/dispatcher/routing/route.ts',
    'src/interfaces/dispatcher/routing/certificates.ts',
    'src/interfaces/dispatcher/arguments/namespace-flag.ts',
    // The cluster in a scope may be a pattern.
    'src/engine/permissions/freeze-scope.ts',
  ],
  // So may any file whose name ends in `card.ts` or `cards.ts`, or that is in a `cards` directory.
  showIt: ['src/workflows/review/activity.ts', 'src/interfaces/dispatcher/arguments/choices.ts'],
  storeIt: ['src/app/doctor/fleet.ts'],
} as const;

/** The files that may treat a fleet of one differently, by the reason why. */
export const knowFleetSize = {
  assembleTheBot: ['src/app/connect/views.ts', 'src/features/alerts/watch.ts'],
  // The doctor reports a fleet of one without labels, and can check its Vault and its cluster separately.
  diagnoseTheSetup: [
    'src/app/doctor/doctor.ts',
    'src/app/doctor/checks.ts',
    'src/adapters/external-secrets/stores/checks.ts',
  ],
  readWhatUsersType: [
    'commands/secret/choose-cluster.ts',
    'commands/vault/select-vaults.ts',
    'src/interfaces/dispatcher/dispatcher.ts',
    'src/interfaces/dispatcher/routing/request-views.ts',
    'src/interfaces/dispatcher/routing/certificates.ts',
  ],
  leaveClustersOutOfRecords: [
    'src/engine/views.ts',
    'src/core/ports/fleet.ts',
    'src/workflows/rotation/batch/state.ts',
  ],
} as const;

function isListed(path: string, lists: Readonly<Record<string, readonly string[]>>): boolean {
  return Object.values(lists)
    .flat()
    .some((each) => (each.endsWith('/') ? path.startsWith(each) : path === each));
}

/** Finds imports of the functions that split and join the prefix, and code that looks for the colon by hand. */
export function findPrefixHandling({ path, code, parsed }: Source): readonly string[] {
  const imported = parsed.module.staticImports
    .filter(
      ({ moduleRequest }) => importedPath(path, moduleRequest.value) === 'src/core/names/cluster-prefix.ts',
    )
    .flatMap(({ entries }) => entries.map(({ importName }) => importName.name ?? '*'))
    .filter((name) => name !== 'namespaceFlags');
  const split = /\b\w*(?:namespace|target|scope)\.(?:split|indexOf|includes)\(':'/gi;
  const joined = /\$\{[\w.]*(?:cluster|focus)\}:\$\{/gi;
  return [...imported, ...(code.match(split) ?? []), ...(code.match(joined) ?? [])];
}

export function findFleetQuestions({ code }: Source): readonly string[] {
  const question =
    /\bisFleetOfOne\(|\blayout\.clusters\.length\b|\bfleet(?:\?\.| &&|(?:\.home)? [!=]== undefined|\.(?:clusters|mounts)\.length [<>!=])|\bhealth\(\)\.(?:unreachable|clusters) [!=]== undefined|\bcontext\.view(?:\?\.| [!=]== undefined)/g;
  return code.match(question) ?? [];
}

/** Features get an object's cluster from `locate`, a stored name's from `locateName`, and a scope's from `scopeParts`. */
export const leavesClusterPrefixAlone: Rule = (source) =>
  isListed(source.path, handleClusterPrefix) || /[-/]cards?(?:\.ts$|\/)/.test(source.path)
    ? []
    : findPrefixHandling(source).map((each) => `${source.path} handles a cluster prefix: ${each}`);

/** Features run the same code for one cluster as for several. */
export const ignoresFleetSize: Rule = (source) =>
  isListed(source.path, knowFleetSize)
    ? []
    : findFleetQuestions(source).map((each) => `${source.path} asks whether there is a fleet: ${each}`);
