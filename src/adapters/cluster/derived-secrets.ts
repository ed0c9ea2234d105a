/**
 * Follows a value into the Secrets that External Secrets or Flux builds by a route that the bot can't verify, and on to
 * their workloads. Reads only the caches.
 */

import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { SecretLocation, UnverifiableHolder, ValueLocations } from '../../core/ports/other-holders.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { readsAnyKey } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { readCredential } from '../external-secrets/engine-credentials.ts';
import type { Reference, SecretSummary } from '../external-secrets/external-secret.ts';
import { findMayMatch } from '../external-secrets/find.ts';
import { mayTakeKeys } from '../external-secrets/resolve-secret.ts';
import type { SecretIndex } from '../external-secrets/secret-index.ts';
import type { StoreSummary } from '../external-secrets/stores/stores.ts';
import { readsLocation } from '../other-holders/direct-readers.ts';
import type { WorkloadIndex } from '../workloads/workload-index.ts';

interface Indexes {
  readonly secrets: SecretIndex;
  readonly workloads: WorkloadIndex;
}

interface DerivedSecret {
  readonly secret: ObjectName;
  readonly tool: 'External Secrets' | 'Flux';
  /** The ExternalSecret that builds it. */
  readonly source?: UnverifiableHolder;
}

type Stores = ReturnType<SecretIndex['indirectStores']>;

export function derivedHolders(context: Indexes, locations: ValueLocations): readonly UnverifiableHolder[] {
  const stores = context.secrets.indirectStores();
  const remoteStores = stores.filter(({ store }) => store.kubernetes?.mayBeRemote);
  const copiesOf = (secret: SecretLocation): readonly DerivedSecret[] => [
    ...providerCopies(stores, secret),
    ...templateCopies(context, secret),
    ...substitutedCopies(context, secret),
  ];
  const derived = [
    ...vaultReaders(context, stores, locations),
    ...locations.secrets.flatMap(copiesOf),
    ...(locations.remoteSecrets ?? []).flatMap((secret) => providerCopies(remoteStores, secret)),
  ];
  const seen = new Set<string>();
  const users: UnverifiableHolder[] = [];
  // The list grows during the loop, because a copy can be copied again.
  for (const { secret, tool } of derived) {
    if (seen.has(formatObjectName(secret))) continue;
    seen.add(formatObjectName(secret));
    derived.push(...copiesOf({ ...secret, keys: undefined }));
    for (const { kind, namespace, name } of context.workloads.using(secret.namespace, secret.name))
      users.push({
        kind,
        namespace,
        name,
        reason: { code: 'uses-derived-secret', secret: secret.name, tool },
      });
  }
  return [...derived.flatMap(({ source }) => source ?? []), ...users];
}

function builtBy({ name, targetSecret }: SecretSummary, reason: Reason): DerivedSecret {
  return {
    secret: { namespace: name.namespace, name: targetSecret },
    tool: 'External Secrets',
    source: { kind: 'ExternalSecret', ...name, reason },
  };
}

function entriesFor({ references }: SecretSummary, { kind, name }: StoreSummary): readonly Reference[] {
  return references.filter(({ store }) => store.kind === kind && store.name === name);
}

/** Finds the generators that read the value, and the stores with an unknown URL that read a database password. */
function vaultReaders(
  { secrets }: Indexes,
  stores: Stores,
  locations: ValueLocations,
): readonly DerivedSecret[] {
  const matches = (path: string): boolean => readsLocation(path, secrets.mount, locations);
  const readsRole = (user: SecretSummary, store: StoreSummary): boolean =>
    entriesFor(user, store).some((entry) => {
      const login = store.vault && readCredential(entry, store.vault);
      return login?.kind === 'static' && matches(credentialsPath(login.role));
    });
  return [
    ...secrets.generatorUsers(matches).map((user) => builtBy(user, { code: 'generator-reads' })),
    ...stores.flatMap(({ store, users }) =>
      users
        .filter((user) => readsRole(user, store))
        .map((user) => builtBy(user, { code: 'store-unrecognised', storeKind: store.kind })),
    ),
  ];
}

/** The store's URL isn't compared, because an API server has many. */
function providerCopies(stores: Stores, { namespace, name, keys }: SecretLocation): readonly DerivedSecret[] {
  const reads = (entry: Reference): boolean =>
    entry.how === 'find'
      ? findMayMatch({ folder: '', prefix: '', regexp: entry.tags ? undefined : entry.regexp }, name)
      : entry.key === name && mayTakeKeys(entry, keys);
  return stores
    .filter(({ store }) => store.kubernetes?.namespace === namespace)
    .flatMap(({ store, users }) => users.filter((user) => entriesFor(user, store).some(reads)))
    .map((user) => builtBy(user, { code: 'copies-secret', through: 'provider' }));
}

function templateCopies({ secrets }: Indexes, secret: SecretLocation): readonly DerivedSecret[] {
  return secrets
    .templateUsers(secret)
    .filter((user) =>
      user.templateSecrets?.some((each) => each.name === secret.name && readsAnyKey(each, secret.keys)),
    )
    .map((user) => builtBy(user, { code: 'copies-secret', through: 'template' }));
}

function substitutedCopies(
  { workloads }: Indexes,
  { namespace, name }: SecretLocation,
): readonly DerivedSecret[] {
  return workloads
    .using(namespace, name)
    .flatMap((workload) => workloads.summary(workload)?.substitutedSecrets ?? [])
    .filter((secret) => secret.namespace !== namespace || secret.name !== name)
    .map((secret) => ({ secret, tool: 'Flux' }));
}
