/** Describes the leak of a bootstrap secret for its record, and compares that record with the files as they are now. */

import { keysOf, type SopsValue } from '../../core/formats/sops/summary.ts';
import { locateName, noFocus, qualifiedNamespace } from '../../core/names/locate.ts';
import { everyNamespace, formatObjectName } from '../../core/names/names.ts';
import type { Fleet } from '../../engine/operation.ts';
import type { LeakedObject, LeakedObjectName } from '../../keys/leaks/leaked-objects.ts';
import type { BootstrapCatalog, CatalogGap } from './catalog.ts';
import { type FileListing, mayBeEncrypted, type RepositoryFile } from './files.ts';
import { type BootstrapSecret, usersOf } from './secret.ts';
import { unreadFiles } from './unread.ts';

type Listed = Pick<BootstrapCatalog, 'listing' | 'gaps'>;

/** A record has to fit into a Lease. */
const maxStored = 500;

function placeOf({
  name,
  view,
  namespace,
  path,
}: BootstrapSecret): Pick<LeakedObjectName, 'target' | 'namespace' | 'file'> {
  return { target: name, namespace: qualifiedNamespace({ cluster: view.focus, namespace }), file: path };
}

/** `keys` is undefined if the whole file has leaked. */
export function leakOfFile(
  fleet: Fleet,
  secret: BootstrapSecret,
  keys: readonly string[] | undefined,
): LeakedObjectName {
  const leaked = secret.file && reportedAmong(secret.file.values, keys).slice(0, maxStored);
  return {
    kind: locateName(noFocus, secret.name).name === secret.path ? 'encrypted-file' : 'sops-file',
    ...placeOf(secret),
    workloads: usersOf(fleet, secret)?.slice(0, maxStored),
    ...(leaked ? { ciphertexts: leaked.map(({ digest }) => digest) } : { wasDamaged: true }),
  };
}

export function reportedAmong(
  values: readonly SopsValue[],
  keys: readonly string[] | undefined,
): readonly SopsValue[] {
  return values.filter(({ key }) => keys?.includes(key) ?? true);
}

/** An older record has an empty list for that. */
export function wasReportedDamaged({ wasDamaged, ciphertexts }: LeakedObject): boolean {
  return wasDamaged ?? ciphertexts?.length === 0;
}

/** `secret` is absent for a key that is kept elsewhere, such as that of Talos. `recipient` is absent if it is unknown. */
export function leakOfAgeKey(
  catalog: BootstrapCatalog,
  secret: BootstrapSecret | undefined,
  recipient: string | undefined,
): LeakedObjectName {
  return {
    kind: 'age-key',
    ...(secret ? placeOf(secret) : { target: recipient ?? '', namespace: everyNamespace }),
    role: recipient,
    opens:
      recipient === undefined
        ? undefined
        : [...filesFor(catalog, recipient), ...unreadFiles(catalog)].slice(0, maxStored),
  };
}

function filesFor({ listing }: Listed, recipient: string): readonly string[] {
  return (listing?.files ?? []).flatMap(({ path, summary }) =>
    'recipients' in summary && summary.recipients.includes(recipient) ? path : [],
  );
}

/**
 * The recipients that may belong to an age key. The bot can't derive that from a key that it never sees, but every file
 * that Flux decrypts with the key lists it.
 */
export function candidateRecipients({ secrets }: BootstrapCatalog, key: BootstrapSecret): readonly string[] {
  const names = key.secrets.map(formatObjectName);
  const units = new Set(
    key.deployments
      ?.decryptionSecrets()
      // If its own name is encrypted, the file may be that of any key.
      .filter(({ secret }) => names.length === 0 || names.includes(formatObjectName(secret)))
      .map(({ unit }) => formatObjectName(unit)),
  );
  const appliedBy = (isWanted: (unit: string) => boolean): readonly BootstrapSecret[] =>
    secrets.filter(
      (each) =>
        each.file !== undefined &&
        each.view.focus === key.view.focus &&
        each.secrets.some(({ unit }) => unit && isWanted(formatObjectName(unit))),
    );
  // Many clusters have a copy of one key in each namespace. The key's own file may be encrypted for another key.
  const decrypted = [appliedBy((unit) => units.has(unit)), appliedBy(() => units.size > 0)].find(
    ({ length }) => length > 0,
  );
  const files = decrypted === undefined ? secrets : [...decrypted, key];
  return [...new Set(files.flatMap(({ file }) => file?.recipients ?? []))];
}

export interface Remains {
  /** The keys that still have their leaked ciphertext, or for an age key, the files that it still opens. */
  readonly names: readonly string[];
  /** Whether that shows that the leak is still open. A report of a whole file may cover keys that aren't secret. */
  readonly isUnreplaced: boolean;
  /** Set if `names` are keys in plaintext, or keys whose leaked ciphertext is unknown. */
  readonly cause?: 'plain' | 'uncompared';
  /** The files that may have a leaked value, and that couldn't be read. */
  readonly unread: readonly string[];
}

/** The files that the records name. The catalog may no longer find them by itself. */
export function pathsOfLeaks(leaks: readonly LeakedObject[]): readonly string[] {
  return [...new Set(leaks.flatMap(({ file, opens = [] }) => [file ?? [], opens].flat()))];
}

/** Undefined if the files couldn't be listed. Nothing here can show that a value was replaced. */
export function findRemains(catalog: Listed, leak: LeakedObject): Remains | undefined {
  const { listing, gaps } = catalog;
  // The inventory leads to the files with other names.
  const isNeeded = ({ source }: CatalogGap): boolean => source === 'files' || leak.kind === 'age-key';
  if (listing === undefined || gaps.some((gap) => !gap.isLasting && isNeeded(gap))) return undefined;
  if (leak.kind === 'age-key') {
    const names = leak.role === undefined ? [] : filesFor(catalog, leak.role);
    return { names, isUnreplaced: names.length > 0, unread: unreadFiles(catalog) };
  }
  return remainsOfValues(catalog, listing, leak);
}

function remainsOfValues(
  catalog: Listed,
  listing: NonNullable<Listed['listing']>,
  leak: LeakedObject,
): Remains {
  const own = listing.files.find(({ path }) => path === leak.file);
  // A file that is gone may have been moved.
  const holders = own ? [own] : listing.files.filter((each) => mayDefineTarget(each, leak));
  const plain = [...new Set(holders.flatMap((each) => stillPlain(each, leak)))];
  if (plain.length > 0) return { names: plain, isUnreplaced: true, cause: 'plain', unread: [] };
  const remains = findLeakedValues(listing, leak);
  if (own === undefined) {
    const unencrypted = leak.plain ? listing.files.filter((each) => !mayBeEncrypted(each)) : [];
    return { ...remains, unread: [...unreadFiles(catalog), ...unencrypted.map(({ path }) => path)] };
  }
  if ('problem' in own.summary) return { ...remains, unread: [own.path] };
  const values = wasReportedDamaged(leak) ? reportedAmong(own.summary.values, leak.keys) : [];
  return values.length > 0
    ? { names: keysOf({ values }), isUnreplaced: true, cause: 'uncompared', unread: [] }
    : { ...remains, unread: [] };
}

/** If the target is a path, nothing tells its file from any other. */
function mayDefineTarget({ summary }: RepositoryFile, { kind, target }: LeakedObject): boolean {
  if ('problem' in summary) return false;
  const own = locateName(noFocus, target).name;
  return (
    kind === 'encrypted-file' ||
    summary.secrets.some(({ namespace, name }) =>
      namespace === undefined ? own.endsWith(`/${name}`) : own === formatObjectName({ namespace, name }),
    )
  );
}

function stillPlain(file: RepositoryFile, { plain = [] }: LeakedObject): readonly string[] {
  const { summary } = file;
  if ('problem' in summary) return mayBeEncrypted(file) ? [] : plain;
  return plain.filter((key) => summary.clear.some((each) => each.key === key));
}

function findLeakedValues({ files }: FileListing, leak: LeakedObject): Omit<Remains, 'unread'> {
  const leaked = new Set(leak.ciphertexts);
  // The file may have been moved.
  const [file] = files.flatMap(({ summary }) =>
    'values' in summary && summary.values.some(({ digest }) => leaked.has(digest)) ? summary : [],
  );
  const { same = [], changed = [] } = Object.groupBy(file?.values ?? [], ({ digest }) =>
    leaked.has(digest) ? 'same' : 'changed',
  );
  const isWhole = same.length >= leaked.size || changed.length === 0;
  return {
    names: keysOf({ values: same }),
    isUnreplaced: same.length > 0 && (isWhole || leak.keys !== undefined),
  };
}
