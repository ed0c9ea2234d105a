/** Selects the SOPS files and age keys in the scopes of a leak. */

import { commandExample } from '../../../core/cards/message.ts';
import { ageKeyRunbook, isAgeRecipient, keysOf, recipientId } from '../../../core/formats/sops/summary.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { everyNamespace, formatObjectName, type KeyName } from '../../../core/names/names.ts';
import { listInProse } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Context } from '../../../engine/operation.ts';
import type { FreezeScope } from '../../../engine/permissions/freeze-scope.ts';
import type { LeakedObjectName } from '../../../keys/leaks/leaked-objects.ts';
import { isAgeKeyName } from '../../bootstrap/age-key.ts';
import type { BootstrapCatalog } from '../../bootstrap/catalog.ts';
import { fullNamesOf, secretsNamed } from '../../bootstrap/find.ts';
import { keysToName } from '../../bootstrap/leak-wording.ts';
import { candidateRecipients, leakOfAgeKey, leakOfFile } from '../../bootstrap/leaks.ts';
import { type BootstrapSecret, isFromGit, mayAccess, workloadsOfFile } from '../../bootstrap/secret.ts';
import { isInScopeCluster, patternOf, userOfScope } from '../batch/selection.ts';
import type { PlannedManualStep } from '../batch/state.ts';

export interface LeakedFiles {
  /** Each has the `object` to record. */
  readonly steps: readonly PlannedManualStep[];
  /** The scopes that select a file that the actor may see, each with the keys of its files. */
  readonly matched: ReadonlyMap<FreezeScope, readonly string[]>;
  /** The full names of the Secrets that those files account for. */
  readonly secrets: ReadonlySet<string>;
  /** The number of selected files that the actor may not see. */
  readonly hidden: number;
}

/** With `keys`, only the files that may have one of them get a step. A damaged file may have any. */
export function selectLeakedFiles(
  context: Context,
  catalog: BootstrapCatalog,
  {
    scopes,
    keys,
  }: { readonly scopes: readonly FreezeScope[]; readonly keys?: readonly KeyName[] | undefined },
): LeakedFiles {
  const known = catalog.secrets.filter(({ path, isAgeKey }) => path !== undefined || isAgeKey);
  const selections = scopes.map((scope) => [scope, selectIn(context, known, scope)] as const);
  const isVisible = (each: BootstrapSecret): boolean => mayAccess(context, 'read', each);
  const all = [...new Set(selections.flatMap(([, some]) => some))];
  const visible = all.filter(isVisible);
  const possibleKeys = (each: BootstrapSecret): readonly string[] =>
    each.problem === undefined ? keysIn(each) : (keys ?? []);
  const { ageKeys = [], files = [] } = Object.groupBy(
    visible.filter((each) => keys?.some((key) => possibleKeys(each).includes(key)) ?? true),
    ({ isAgeKey }) => (isAgeKey && (keys?.some(isAgeKeyName) ?? true) ? 'ageKeys' : 'files'),
  );
  const mayName =
    ageKeys.length > 0 || context.permissions.allows(context.actor, 'read', { namespace: everyNamespace });
  const recipients = mayName ? scopes.filter(isAgeRecipient) : [];
  const steps = [
    ...leaksOfAgeKeys(catalog, ageKeys, recipients.map(recipientId)).map((leak) => stepOf(leak, [])),
    ...files.map((each) => stepOf(leakOfFile(context.fleet, each, keys), keys ?? keysIn(each))),
  ];
  return {
    steps,
    matched: new Map<FreezeScope, readonly string[]>([
      ...selections
        .filter(([, some]) => some.some(isVisible))
        .map(([scope, some]) => [scope, some.filter(isVisible).flatMap(possibleKeys)] as const),
      ...recipients.map((scope) => [scope, []] as const),
    ]),
    secrets: new Set(
      visible.flatMap(({ view, secrets }) => secrets.map((each) => formatFullName(view, each))),
    ),
    // A Secret that Flux applies is counted with the others from its inventory.
    hidden: all.filter((each) => !isVisible(each) && each.secrets.every(({ unit }) => !unit)).length,
  };
}

function keysIn({ file }: BootstrapSecret): readonly string[] {
  return file === undefined ? [] : keysOf(file);
}

/** Like any Secret that was created by hand, an age key that isn't in Git is only selected by its full name. */
function selectIn(
  context: Context,
  secrets: readonly BootstrapSecret[],
  scope: FreezeScope,
): readonly BootstrapSecret[] {
  const user = userOfScope(scope);
  const fromGit = secrets.filter(isFromGit);
  if (user !== undefined)
    return fromGit.filter((each) => mayAccess({ ...context, actor: user }, 'read', each));
  const pattern = patternOf(scope);
  const matching = fromGit.filter((each) => {
    const names = [
      each.namespace,
      ...each.secrets.map(({ namespace }) => namespace),
      ...fullNamesOf(each),
      ...(workloadsOfFile(context.fleet, each) ?? []).map(formatObjectName),
    ];
    return isInScopeCluster(scope, each.view.focus) && names.some((name) => pattern.test(name));
  });
  const named = secretsNamed(scope.includes('/') ? secrets : fromGit, scope);
  return [...new Set([...matching, ...named])];
}

/** Unless the report names the recipient, each one that may be the key's counts as leaked. */
function leaksOfAgeKeys(
  catalog: BootstrapCatalog,
  ageKeys: readonly BootstrapSecret[],
  named: readonly string[],
): readonly LeakedObjectName[] {
  if (named.length > 0) return named.map((recipient) => leakOfAgeKey(catalog, ageKeys[0], recipient));
  const all = ageKeys.flatMap((key) => {
    const [first, ...others] = candidateRecipients(catalog, key);
    return [first, ...others].map((recipient) => leakOfAgeKey(catalog, key, recipient));
  });
  // Some repositories put the same key into every namespace.
  return uniqueBy(all, ({ role, target }) => role ?? target);
}

function stepOf(object: LeakedObjectName, keys: readonly string[]): PlannedManualStep {
  const { kind, target, file, role, workloads = [] } = object;
  if (kind === 'age-key') {
    const what = `The age key ${target}${role === undefined || role === target ? '' : ` (${role})`}`;
    return {
      cause: 'age-key',
      what,
      next: `Follow ${ageKeyRunbook}, and replace every value that the key opens.`,
      object,
    };
  }
  const rotate = commandExample('secret rotate', { target, properties: keysToName(keys) });
  const users = workloads.length === 0 ? '' : ` It is used by ${listInProse(workloads.slice(0, 5))}.`;
  return {
    cause: 'sops-file',
    what: kind === 'encrypted-file' ? target : `${target} (${file})`,
    next: `Revoke the old value where it was issued, then run ${rotate}.${users}`,
    object,
  };
}
