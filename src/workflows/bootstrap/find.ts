/** Finds a bootstrap secret by a typed name, among those that the actor may read. */

import { basename } from 'node:path/posix';
import { say } from '../../core/cards/message.ts';
import {
  adviceOf,
  amendError,
  type ChatelaineError,
  errorBeforeChange,
  isKnownError,
} from '../../core/errors.ts';
import { formatPlainName, locateName, noFocus } from '../../core/names/locate.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { runsPods } from '../../core/ports/workloads.ts';
import { quote } from '../../core/sanitize.ts';
import { listUpTo } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { type BootstrapCatalog, type CatalogSource, describeGap, readCatalog } from './catalog.ts';
import { encryptedSuffix } from './files.ts';
import { type BootstrapSecret, isFromGit, mayAccess, workloadsOfFile } from './secret.ts';
import { unreadGap } from './unread.ts';

/** Its path, also without the suffix (`talos/talsecret`), and its Secrets. None has a cluster. */
export function fullNamesOf({ path, secrets }: BootstrapSecret): readonly string[] {
  return [...(path ? [path, path.replace(encryptedSuffix, '')] : []), ...secrets.map(formatObjectName)];
}

function shortNamesOf({ path, file, secrets }: BootstrapSecret): readonly string[] {
  const names = [...secrets, ...(file?.secrets ?? [])].map(({ name }) => name);
  return names.length > 0 ? names : [basename(path ?? '').replace(encryptedSuffix, '')];
}

/** A typed name is in lower case, so a path may differ in case. */
export function secretsNamed(secrets: readonly BootstrapSecret[], typed: string): readonly BootstrapSecret[] {
  const { cluster, name } = locateName(noFocus, typed.toLowerCase());
  return secrets.filter(
    (each) =>
      (cluster ?? each.view.focus) === each.view.focus &&
      [...fullNamesOf(each), ...shortNamesOf(each)].some((own) => own.toLowerCase() === name),
  );
}

function visibleSecretsNamed(
  viewer: Pick<CatalogSource, 'fleet' | 'actor'>,
  { secrets }: BootstrapCatalog,
  typed: string,
): readonly BootstrapSecret[] {
  return secretsNamed(secrets, typed).filter((each) => mayAccess(viewer, 'read', each));
}

export interface FoundSecret {
  readonly secret: BootstrapSecret;
  readonly catalog: BootstrapCatalog;
  /** The secrets from Vault that the typed name also fits, for example because a workload has that name too. */
  readonly namesakes: readonly string[];
}

export interface FileSearch {
  readonly typed: string;
  readonly keys: readonly string[];
  /** The secrets from Vault that the word could mean, as the name of a workload. */
  readonly namesInVault: () => readonly string[];
  /** Whether a change must ask while the files are unknown, because such a workload has a Secret that may be in one. */
  mustRuleOutFiles(): boolean;
}

/**
 * Looks for a bootstrap secret after the search for an ExternalSecret or a certificate has thrown `error`. Throws that
 * error if there is none, or if the name is an ExternalSecret's after all. Throws ambiguous-secret.
 */
export async function findInstead(
  context: CatalogSource & Pick<RequestContext, 'secrets'>,
  search: FileSearch,
  error: unknown,
): Promise<FoundSecret> {
  const { typed } = search;
  if (!isUnknownName(error) || isExternalSecret(context, typed)) throw error;
  const catalog = await readCatalog(context);
  const visible = visibleSecretsNamed(context, catalog, typed);
  const named = visible.some(isFromGit) ? visible.filter(isFromGit) : visible;
  const [secret, ...others] = named.length > 0 ? named : secretsOfWorkload(context, catalog, search);
  if (secret !== undefined) {
    const namesakes = search.namesInVault();
    const rivals = [...others.map(({ name }) => name), ...(named.length > 0 ? [] : namesakes)];
    if (rivals.length === 0) return { secret, catalog, namesakes };
    throw ambiguous(typed, [secret.name, ...rivals], named.length > 0);
  }
  throw notFound(context, catalog, search, error);
}

function notFound(
  context: CatalogSource & Pick<RequestContext, 'secrets'>,
  catalog: BootstrapCatalog,
  search: FileSearch,
  error: ChatelaineError,
): Error {
  const outage = catalog.gaps.find(({ isLasting }) => !isLasting);
  if (outage !== undefined && search.mustRuleOutFiles()) return mayMeanFile(search, describeGap(outage));
  const gap = outage ?? unreadGap(context, catalog);
  return withGap(error, gap && describeGap(gap));
}

/** The files that a workload of this name uses, and that have the typed keys. */
function secretsOfWorkload(
  viewer: Pick<CatalogSource, 'fleet' | 'actor'>,
  { secrets }: BootstrapCatalog,
  { typed, keys }: FileSearch,
): readonly BootstrapSecret[] {
  const { cluster, name } = locateName(noFocus, typed.toLowerCase());
  const isUsed = (secret: BootstrapSecret): boolean =>
    (workloadsOfFile(viewer.fleet, secret) ?? []).some(
      (each) => runsPods(each.kind) && [each.name, formatPlainName(each)].some((own) => own === name),
    );
  return secrets.filter(
    (each) =>
      each.file !== undefined &&
      (cluster ?? each.view.focus) === each.view.focus &&
      keys.every((key) => each.file?.values.some((value) => value.key === key)) &&
      isUsed(each) &&
      mayAccess(viewer, 'read', each),
  );
}

/** A path with several directories isn't even a valid name of an ExternalSecret. */
function isUnknownName(error: unknown): error is ChatelaineError {
  if (isKnownError(error, 'no-such-secret', 'not-permitted')) return true;
  return isKnownError(error, 'bad-argument') && error.unknownNames?.form === 'secret';
}

/** A name that matches nothing may be that of a file that couldn't be listed. */
export function withGap(error: ChatelaineError, gap: string | undefined): ChatelaineError {
  if (gap === undefined || error.code === 'not-permitted') return error;
  return amendError(error, { next: say`${gap} ${adviceOf(error)}` });
}

function isExternalSecret({ secrets }: Pick<RequestContext, 'secrets'>, typed: string): boolean {
  try {
    secrets.identify(typed, 'read');
    return true;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return error.code === 'ambiguous-secret';
  }
}

function mayMeanFile({ typed, namesInVault }: FileSearch, gap: string): Error {
  const candidates = namesInVault();
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(typed)}`,
    problem: 'that workload also uses a Secret that may come from a SOPS file',
    next: `${gap} For a secret from Vault, specify ${listUpTo(candidates, 5)}.`,
    candidates,
    argument: 'target',
  });
}

function ambiguous(typed: string, candidates: readonly string[], isOwnName: boolean): Error {
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(typed)}`,
    problem: isOwnName
      ? `${candidates.length} bootstrap secrets have that name`
      : `that workload uses ${candidates.length} secrets`,
    next: `Specify one of: ${candidates.slice(0, 5).join(', ')}.`,
    candidates,
    argument: 'target',
  });
}
