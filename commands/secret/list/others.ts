/** Collects the secrets of `secret list` that don't come from Vault: SOPS files and certificates. */

import { locate, noFocus } from '../../../src/core/names/locate.ts';
import type { QualifiedNamespace } from '../../../src/core/names/names.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import { scopeParts } from '../../../src/engine/permissions/freeze-scope.ts';
import { type CommandContext, commandPart } from '../../../src/interfaces/dispatcher/command.ts';
import { isInScopeCluster, patternOf } from '../../../src/workflows/rotation/batch/selection.ts';
import type { ListSources } from './sources.ts';

export interface OtherRow {
  readonly name: string;
  readonly changedAt: string | undefined;
  readonly expiresAt?: string | undefined;
  readonly isAutomatic?: boolean;
  readonly hasProblem: boolean;
  /** Only called for the rows that are shown. `apps` is undefined if it is unknown. */
  describe(): { readonly apps: number | undefined; readonly note: string };
}

export interface ListGap {
  /** Completes "Couldn’t …". */
  readonly task: string;
  readonly problem: string;
  /** A gap that every list has is only shown under Details. */
  readonly isLasting?: boolean | undefined;
}

export interface OtherSecrets {
  readonly noun: string;
  readonly source: NonNullable<ResultFacts['unlisted']>[number];
  readonly rows: readonly OtherRow[];
  readonly gaps: readonly ListGap[];
  readonly legend?: string;
  facts(): ResultFacts;
}

/** `names` are the object's names or paths, without its cluster. */
type IsWanted = (namespace: QualifiedNamespace, names: () => readonly string[]) => boolean;

/** Starts reading. The returned function is called once the rest of the list is ready. */
export type StartListing = (context: CommandContext) => (isWanted: IsWanted) => Promise<OtherSecrets>;

declare module '../../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    readonly listBootstrapSecrets: StartListing;
    readonly listCertificates: StartListing;
  }
}

export function startListingOthers(
  context: CommandContext,
  sources: ListSources,
): () => Promise<readonly OtherSecrets[]> {
  const started = [
    commandPart(context, 'listBootstrapSecrets')(context),
    commandPart(context, 'listCertificates')(context),
  ];
  return () => Promise.all(started.map((finish) => finish(filterOf(sources))));
}

function filterOf({ scopes, isSearch }: ListSources): IsWanted {
  if (scopes === undefined) return () => true;
  const filters = scopes.map((scope) => ({
    scope,
    pattern: patternOf(scope),
    word: scopeParts(scope).pattern,
  }));
  return (qualified, names) => {
    const { cluster, namespace } = locate(noFocus, { namespace: qualified });
    return filters.some(
      ({ scope, pattern, word }) =>
        isInScopeCluster(scope, cluster) &&
        [namespace, ...names()].some((name) => pattern.test(name) || (isSearch && name.includes(word))),
    );
  };
}
