/**
 * Resolves any name from the manifests: that of an ExternalSecret, its Secret, a workload or a Vault path. Only what the
 * actor may read counts, so no reading reveals a name.
 */

import type { NameForm } from '../../core/errors.ts';
import { formatPlainName, locate, locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import { type Actor, formatObjectName, lowerCase, type ObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { visibleNamespaces } from './permissions.ts';
import { pathsOf, secretsIn } from './visible-secrets.ts';

type MountView = Parameters<typeof secretsIn>[0];

/** One thing that a word can mean. */
export interface NameReading {
  /** The full name, which a command of the requested form takes as it is. */
  readonly name: string;
  readonly kind: 'secret' | 'workload' | 'path';
  readonly secrets: ReadonlySet<string>;
  /** Its paths with their mounts, and its database roles. */
  readonly values: ReadonlySet<string>;
}

interface Match extends Pick<NameReading, 'name' | 'kind'> {
  readonly secret: string;
  readonly values: readonly string[];
}

/** Leaves out a reading that is part of another, so that several results are unrelated. */
export function readingsOf(
  views: readonly MountView[],
  actor: Actor,
  typed: string,
  form: NameForm,
): readonly NameReading[] {
  const { cluster, name } = locateName(noFocus, lowerCase(typed));
  const candidates = views.flatMap((view) =>
    secretsIn(view, actor)
      .all()
      .filter((secret) => cluster === undefined || locate(noFocus, secret).cluster === cluster)
      .map((secret) => ({
        secret,
        found: [
          ...matchObjects(view, actor, secret, { word: name, form }),
          ...matchPaths(view.vault.mount, secret, { word: name, form }),
        ],
      })),
  );
  const matches = withClusterChoices(candidates);
  const all = [...Map.groupBy(matches, (each) => each.name)].map(
    ([fullName, same]): NameReading => ({
      name: qualifiedName({ cluster, name: fullName }),
      kind: kinds.find((kind) => same.some((each) => each.kind === kind)) ?? 'path',
      secrets: new Set(same.map(({ secret }) => secret)),
      values: new Set(same.flatMap(({ values }) => values)),
    }),
  );
  return all.filter((each) => !all.some((other) => isPartOf(each, other)));
}

interface Candidate {
  readonly secret: SyncedSecret;
  readonly found: readonly Match[];
}

/**
 * A secret's name means its namesakes in all clusters. If the word only fits some of them, as the name of a workload may,
 * each of those is a reading too.
 */
function withClusterChoices(candidates: readonly Candidate[]): readonly Match[] {
  const matched = candidates.filter(({ found }) => found.length > 0);
  const fullNames = new Set(matched.map(({ secret }) => formatObjectName(secret)));
  const hasOtherNamesake = (name: string): boolean =>
    candidates.some(
      ({ secret }) => formatPlainName(secret) === name && !fullNames.has(formatObjectName(secret)),
    );
  return matched.flatMap(({ secret, found }) =>
    found.flatMap((each) =>
      each.kind === 'secret' && hasOtherNamesake(each.name)
        ? [each, { ...each, name: formatObjectName(secret) }]
        : each,
    ),
  );
}

/** The widest first. */
const kinds = ['workload', 'secret', 'path'] as const;

function isPartOf(part: NameReading, whole: NameReading): boolean {
  if (kinds.indexOf(part.kind) <= kinds.indexOf(whole.kind)) return false;
  const members = part.kind === 'path' ? 'values' : 'secrets';
  return [...part[members]].every((each) => whole[members].has(each));
}

interface Search {
  readonly word: string;
  readonly form: NameForm;
}

/** Only a scope can be a workload. For any other form, a workload stands for each of its secrets. */
function matchObjects(
  { workloads, permissions, vault }: MountView,
  actor: Actor,
  secret: SyncedSecret,
  { word, form }: Search,
): readonly Match[] {
  const isNamed = (object: ObjectName): boolean => word === object.name || word === formatPlainName(object);
  const users = workloads
    .workloadsUsing(secret.namespace, secret.targetSecret)
    .filter((each) => isNamed(each) && visibleNamespaces(permissions, actor)(each.namespace));
  const isOwnName = isNamed(secret) || isNamed({ namespace: secret.namespace, name: secret.targetSecret });
  if (!isOwnName && users.length === 0) return [];
  const name = formatPlainName(secret);
  const own: Match = { name, kind: 'secret', secret: name, values: valuesOf(vault.mount, secret) };
  if (form !== 'scope') return [own];
  return [
    ...(isOwnName ? [own] : []),
    ...users.map((each): Match => ({ ...own, name: formatPlainName(each), kind: 'workload' })),
  ];
}

function matchPaths(mount: string, secret: SyncedSecret, { word, form }: Search): readonly Match[] {
  const prefixes = ['', 'data/', `${mount}/`, `${mount}/data/`];
  const reader = formatPlainName(secret);
  return pathsOf(secret)
    .filter((path) => prefixes.some((prefix) => lowerCase(`${prefix}${path}`) === word))
    .map((path): Match => {
      const value = `${mount}/${path}`;
      if (form === 'manifest')
        return { name: reader, kind: 'secret', secret: reader, values: valuesOf(mount, secret) };
      return { name: form === 'freeze' ? path : value, kind: 'path', secret: reader, values: [value] };
    });
}

function valuesOf(mount: string, secret: SyncedSecret): readonly string[] {
  const { staticRoles = [] } = secret;
  return [...pathsOf(secret).map((path) => `${mount}/${path}`), ...staticRoles.map(credentialsPath)];
}
