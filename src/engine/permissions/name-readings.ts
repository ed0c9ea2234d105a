/** Works out what a word can mean in any Vault mount. Only what the actor may read counts, so no reading reveals a name. */

import type { NameForm } from '../../core/errors.ts';
import { formatPlainName, locate, locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import { type Actor, type ClusterName, formatObjectName, lowerCase } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { visibleNamespaces } from './permissions.ts';
import {
  everySpelling,
  matchName,
  type Nameable,
  type NameMatch,
  type Order,
  type Spelling,
} from './secret-names.ts';
import { nameableOf, secretsIn } from './visible-secrets.ts';

type MountView = Parameters<typeof secretsIn>[0];

/** One thing that a word can mean. */
export interface NameReading {
  /** The full name, which a command of the requested form takes as it is. */
  readonly name: string;
  readonly kind: 'secret' | 'workload' | 'path';
  readonly secrets: readonly string[];
  /** Its paths with their mounts, and its database roles. */
  readonly values: readonly string[];
}

interface Candidate extends Nameable {
  readonly secret: SyncedSecret;
  readonly view: MountView;
}

type SecretMatch = NameMatch<Candidate>;

interface NameSearch {
  readonly cluster: ClusterName | undefined;
  readonly candidatesFor: (word: string, spellings: readonly Spelling[]) => readonly Candidate[];
  readonly matches: readonly SecretMatch[];
}

export function searchName(
  views: readonly MountView[],
  actor: Actor,
  typed: string,
  order: Order,
): NameSearch {
  const { cluster, name } = locateName(noFocus, lowerCase(typed));
  const candidatesFor: NameSearch['candidatesFor'] = (word, spellings) =>
    views.flatMap((view) =>
      secretsIn(view, actor)
        .candidatesFor(word, spellings)
        .filter((secret) => cluster === undefined || locate(noFocus, secret).cluster === cluster)
        .map((secret): Candidate => {
          const nameable = nameableOf({ workloads: view.workloads, mount: view.vault.mount }, secret);
          const workloads: Nameable['workloads'] = () =>
            nameable
              .workloads()
              .filter(({ namespace }) => visibleNamespaces(view.permissions, actor)(namespace));
          return { ...nameable, workloads, view };
        }),
    );
  return { cluster, candidatesFor, matches: matchName(candidatesFor(name, order.flat()), name, order) };
}

export function readingsOf(
  views: readonly MountView[],
  actor: Actor,
  typed: string,
  form: NameForm,
): readonly NameReading[] {
  return readingsIn(searchName(views, actor, typed, everySpelling), form);
}

/** Leaves out a reading that is part of another, so that several results are unrelated. */
export function readingsIn(search: NameSearch, form: NameForm): readonly NameReading[] {
  const { cluster } = search;
  const matches = withClusterChoices(search, form);
  const all = [...Map.groupBy(matches, (each) => each.name)].map(
    ([fullName, same]): NameReading => ({
      name: qualifiedName({ cluster, name: fullName }),
      kind: kinds.find((kind) => same.some((each) => each.kind === kind)) ?? 'path',
      secrets: same.flatMap(({ secrets }) => secrets),
      values: [...new Set(same.flatMap(({ values }) => values))],
    }),
  );
  return all.filter((each) => !all.some((other) => isPartOf(each, other)));
}

/**
 * A secret's name means its namesakes in all clusters. If the word only fits some of them, as the name of a workload may,
 * each of those is a reading too.
 */
function withClusterChoices(search: NameSearch, form: NameForm): readonly NameReading[] {
  return search.matches.flatMap((match) => {
    const each = meaningOf(match, form);
    return each.kind === 'secret' && hasOtherNamesake(search, match)
      ? [each, { ...each, name: formatObjectName(match.of.secret) }]
      : each;
  });
}

/** Whether the secret's name also means an ExternalSecret in another cluster, which isn't among the matches. */
export function hasOtherNamesake({ candidatesFor, matches }: NameSearch, match: SecretMatch): boolean {
  const name = formatPlainName(match.of.secret);
  return candidatesFor(name, ['namespace/name']).some(
    ({ secret }) =>
      formatPlainName(secret) === name &&
      !matches.some(({ of }) => formatObjectName(of.secret) === formatObjectName(secret)),
  );
}

/** The widest first. */
const kinds = ['workload', 'secret', 'path'] as const;

function isPartOf(part: NameReading, whole: NameReading): boolean {
  if (kinds.indexOf(part.kind) <= kinds.indexOf(whole.kind)) return false;
  const members = part.kind === 'path' ? 'values' : 'secrets';
  return part[members].every((each) => whole[members].includes(each));
}

/** Only a scope can be a workload. For any other form, a workload stands for each of its secrets. */
function meaningOf(
  { of: { secret, mount, paths }, path, workload }: SecretMatch,
  form: NameForm,
): NameReading {
  const name = formatPlainName(secret);
  if (path !== undefined && form !== 'manifest') {
    const value = `${mount}/${path}`;
    return { name: form === 'freeze' ? path : value, kind: 'path', secrets: [name], values: [value] };
  }
  const values = [
    ...paths().map((each) => `${mount}/${each}`),
    ...(secret.staticRoles ?? []).map(credentialsPath),
  ];
  const own: NameReading = { name, kind: 'secret', secrets: [name], values };
  return workload && form === 'scope' ? { ...own, name: formatPlainName(workload), kind: 'workload' } : own;
}
