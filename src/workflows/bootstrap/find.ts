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
import { locateName, noFocus } from '../../core/names/locate.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { quote } from '../../core/sanitize.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { type BootstrapCatalog, type CatalogSource, describeGap, readCatalog } from './catalog.ts';
import { encryptedSuffix } from './files.ts';
import { type BootstrapSecret, isFromGit, mayAccess } from './secret.ts';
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

export function visibleSecretsNamed(
  viewer: Pick<CatalogSource, 'fleet' | 'actor'>,
  { secrets }: BootstrapCatalog,
  typed: string,
): readonly BootstrapSecret[] {
  return secretsNamed(secrets, typed).filter((each) => mayAccess(viewer, 'read', each));
}

export interface FoundSecret {
  readonly secret: BootstrapSecret;
  readonly catalog: BootstrapCatalog;
}

/**
 * Looks for a bootstrap secret after the search for an ExternalSecret or a certificate has thrown `error`. Throws that
 * error if there is none, or if the name is an ExternalSecret's after all. Throws ambiguous-secret.
 */
export async function findInstead(
  context: CatalogSource & Pick<RequestContext, 'secrets'>,
  typed: string,
  error: unknown,
): Promise<FoundSecret> {
  if (!isUnknownName(error) || isExternalSecret(context, typed)) throw error;
  const catalog = await readCatalog(context);
  const visible = visibleSecretsNamed(context, catalog, typed);
  const named = visible.some(isFromGit) ? visible.filter(isFromGit) : visible;
  const [secret, another] = named;
  if (secret !== undefined && another === undefined) return { secret, catalog };
  if (secret !== undefined) throw ambiguous(typed, named);
  const gap = catalog.gaps.find(({ isLasting }) => !isLasting) ?? unreadGap(context, catalog);
  throw withGap(error, gap && describeGap(gap));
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

function ambiguous(typed: string, named: readonly BootstrapSecret[]): Error {
  const candidates = named.map(({ name }) => name);
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(typed)}`,
    problem: `${named.length} bootstrap secrets have that name`,
    next: `Specify one of: ${candidates.slice(0, 5).join(', ')}.`,
    candidates,
    argument: 'target',
  });
}
