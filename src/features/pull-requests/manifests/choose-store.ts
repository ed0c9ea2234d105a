/** Chooses the secret store for an ExternalSecret, in clusters with one store or with one for each namespace. */

import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import { listSome } from '../../../core/ports/doctor.ts';
import type { StoreName } from '../../../core/ports/secret-sync.ts';
import { usesStore } from '../../../repository/conventions.ts';
import { planRefused } from '../../../repository/errors.ts';
import type { ManifestSettings, NewExternalSecret, StoreDoubt } from '../../../repository/manifests.ts';
import type { Note } from '../../../repository/notes.ts';
import type { Survey } from '../../../repository/survey.ts';
import { isRecord } from '../../../repository/yaml.ts';
import { inferStore } from './store-evidence.ts';

type StoreReference = ManifestSettings['store'];

type Nearby = Pick<Survey, 'files' | 'folder'>;

/** Returns the settings with the store for a new ExternalSecret. Throws manifest-refused if it has none. */
export function chooseStoreFor(
  settings: ManifestSettings,
  survey: Nearby,
  request: Pick<NewExternalSecret, 'target' | 'path' | 'store'>,
): { readonly settings: ManifestSettings; readonly storeDoubt?: StoreDoubt } {
  const { target, store: typed } = request;
  const { usable } = storesFor(settings, target);
  const using = ({ kind, name }: StoreReference): ManifestSettings => ({
    ...settings,
    store: { kind, name },
  });
  if (typed !== undefined) return { settings: using(requireStore(usable, typed, target)) };
  if (settings.isStoreChosen !== false || usable.length < 2)
    return { settings: withStoreFor(settings, survey, target) };
  const secrets = settings.secretSync?.().externalSecrets() ?? [];
  const inferred = inferStore(usable, secrets, request) ?? storeOfNeighbours(survey, usable);
  if (inferred !== undefined) return { settings: using(inferred) };
  // A SecretStore can only be meant for its own namespace.
  if (usable.some(({ kind }) => kind === 'SecretStore'))
    return { settings: withStoreFor(settings, survey, target) };
  const store = guessStore(usable, settings.store, target);
  const alternatives = usable.map(({ name }) => name).filter((name) => name !== store.name);
  return { settings: using(store), storeDoubt: { store: store.name, alternatives } };
}

function guessStore(
  usable: readonly StoreName[],
  usual: StoreReference,
  target: PlainObjectName,
): StoreReference {
  return storeOfApp(usable, target) ?? usable.find(({ name }) => name === usual.name) ?? usable[0] ?? usual;
}

/** A SecretStore wins over a ClusterSecretStore with the same name. */
function requireStore(usable: readonly StoreName[], name: string, target: PlainObjectName): StoreReference {
  const named = usable.filter((each) => each.name === name);
  const store = named.find(({ kind }) => kind === 'SecretStore') ?? named[0];
  if (store !== undefined) return store;
  const names = usable.map((each) => each.name);
  throw planRefused({
    code: 'bad-argument',
    activity: `choosing a secret store for ${formatObjectName(target)}`,
    problem: `namespace ${target.namespace} can’t use a store named ${name} for this Vault mount`,
    next: names.length === 0 ? 'Add such a store first.' : `Choose one of: ${listSome(names, 10)}.`,
    argument: 'store',
  });
}

function storesFor(
  settings: ManifestSettings,
  target: PlainObjectName,
): Readonly<Record<'all' | 'inReach' | 'usable', readonly StoreName[]>> {
  const all = settings.stores?.() ?? [];
  const inReach = all.filter(({ namespace }) => namespace === undefined || namespace === target.namespace);
  return { all, inReach, usable: inReach.filter(({ allows }) => allows?.(target.namespace) !== 'no') };
}

/**
 * Returns the settings with the store to use. That is the configured store if the namespace can use it, and otherwise
 * the namespace's own. Throws manifest-refused if there is none, or if the choice is unclear.
 */
export function withStoreFor(
  settings: ManifestSettings,
  survey: Nearby,
  target: PlainObjectName,
): ManifestSettings {
  const { all, inReach, usable } = storesFor(settings, target);
  if (settings.isStoreForOtherMount?.() === true)
    return { ...settings, store: pickStore(usable, survey, target) };
  const isConfigured = ({ kind, name }: { readonly kind: string; readonly name: string }): boolean =>
    kind === settings.store.kind && name === settings.store.name;
  if (inReach.some((each) => isConfigured(each) && !usable.includes(each)))
    return { ...settings, store: replaceExcluded(settings.store, usable, survey, target) };
  // Also accept the configured store if it is defined in Git, because it may not have been applied to the cluster
  // yet.
  const inGit = survey.files.flatMap(({ objects }) => objects);
  if (all.length === 0 || usable.some(isConfigured) || inGit.some(isConfigured)) return settings;
  // Keep a configured ClusterSecretStore instead of switching to another one. It may be missing from the list only
  // because the bot doesn't recognize the URL at which it reaches Vault.
  const areClusterWide = usable.length > 0 && usable.every(({ kind }) => kind === 'ClusterSecretStore');
  if (areClusterWide && settings.store.kind === 'ClusterSecretStore') return settings;
  return { ...settings, store: pickStore(usable, survey, target) };
}

/** Warns if the bot won't recognise the new ExternalSecret as a reader of its path. */
export function unmanagedStoreNotes(
  { store, mount, secretSync, stores }: ManifestSettings,
  { target, path }: Pick<NewExternalSecret, 'target' | 'path'>,
  spec: unknown,
): readonly Note[] {
  if (secretSync === undefined) return [];
  const secret = secretSync().previewSecret(target, spec);
  if (secret?.hasV1Store === undefined && secret?.reads.some((read) => read.path === path)) return [];
  const label = `${store.kind} ${store.name}`;
  const isV1 = stores?.().some((each) => each.kind === store.kind && each.name === store.name && each.isKvV1);
  const problem =
    isV1 || secret?.hasV1Store
      ? `${label} is set up for KV v1, but Chatelaine only writes to KV v2, so this secret won’t sync.`
      : `${label} isn’t known to read the Vault mount ${mount}, so this secret may not sync, and can’t be verified.`;
  return [{ beforeMerge: `${problem} Fix the store, or choose another in the pull request.` }];
}

/** Warns if the store selects namespaces by label, because the bot can't check a namespace's labels. */
export function storeNotes(
  { store, stores }: ManifestSettings,
  { namespace }: PlainObjectName,
): readonly string[] {
  const chosen = stores?.().find(({ kind, name }) => kind === store.kind && name === store.name);
  return chosen?.allows?.(namespace) === 'unknown'
    ? [
        `${store.kind} ${store.name} selects namespaces by label. Check that its conditions match ${namespace}.`,
      ]
    : [];
}

function replaceExcluded(
  { kind, name }: StoreReference,
  usable: readonly StoreName[],
  survey: Nearby,
  target: PlainObjectName,
): StoreReference {
  if (usable.length > 0) return pickStore(usable, survey, target);
  throw planRefused({
    code: 'manifest-refused',
    activity: `choosing a secret store for ${formatObjectName(target)}`,
    problem: `the conditions of ${kind} ${name} don’t allow namespace ${target.namespace}`,
    next: `Add ${target.namespace} to the store’s spec.conditions, or add a SecretStore to that namespace. Then try again.`,
  });
}

function pickStore(usable: readonly StoreName[], survey: Nearby, target: PlainObjectName): StoreReference {
  const own = usable.filter(({ kind }) => kind === 'SecretStore');
  const choices = own.length > 0 ? own : usable;
  const store =
    choices.length === 1 ? choices[0] : (storeOfNeighbours(survey, choices) ?? storeOfApp(own, target));
  if (store === undefined) throw noStoreError(target, choices);
  return { kind: store.kind, name: store.name };
}

/** Returns the SecretStore that is named after the app: `sonarr` for `sonarr-db`. The longest name wins. */
function storeOfApp(own: readonly StoreName[], target: PlainObjectName): StoreReference | undefined {
  return own
    .filter(({ name }) => `${target.name}-`.startsWith(`${name}-`))
    .toSorted((a, b) => b.name.length - a.name.length)[0];
}

/**
 * Returns the store among `choices` that the ExternalSecrets in the same directory use. Undefined if they use none of
 * them, or several.
 */
function storeOfNeighbours(
  { files, folder }: Nearby,
  choices: readonly StoreName[],
): StoreReference | undefined {
  const specs = files
    .filter(({ path }) => folder === '.' || path.startsWith(`${folder}/`))
    .flatMap(({ objects }) => objects.filter(({ kind }) => kind === 'ExternalSecret'))
    .map(({ plain }) => plain['spec'])
    .filter(isRecord);
  const used = choices.filter((store) => specs.some((spec) => usesStore(spec, store)));
  return used.length === 1 ? used[0] : undefined;
}

function noStoreError(target: PlainObjectName, choices: readonly StoreName[]): Error {
  const names = choices.map(({ kind, name }) => `${kind} ${name}`);
  const [problem, next] =
    names.length === 0
      ? [
          `none of the secret stores that are available in namespace ${target.namespace} use this Vault mount`,
          `Add a SecretStore to ${target.namespace}, then try again.`,
        ]
      : [
          `more than one secret store could be used in namespace ${target.namespace}: ${listSome(names, 5)}`,
          `Set gitops.store in the configuration to one of them, add a SecretStore named ${target.name} first, or write the manifest yourself.`,
        ];
  return planRefused({
    code: 'manifest-refused',
    activity: `choosing a secret store for ${formatObjectName(target)}`,
    problem,
    next,
  });
}
