/** Finds a certificate by name, among those that the actor may read. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { locate, noFocus, qualifiedName } from '../../core/names/locate.ts';
import { type Actor, formatObjectName } from '../../core/names/names.ts';
import type { Certificate, Certificates } from '../../core/ports/certificates.ts';
import { quote } from '../../core/sanitize.ts';
import type { Permission, Permissions } from './permissions.ts';
import type { Secret } from './visible-secrets.ts';

export interface CertificateSearch {
  readonly actor: Actor;
  readonly certificates: Certificates;
  readonly permissions: Permissions;
  readonly call: Call;
}

/**
 * Finds a secret or, if no secret has that name, a certificate, by its own name or by that of its Secret.
 * Throws what `findSecret` throws, and not-permitted.
 */
export async function findSecretOrCertificate(
  search: CertificateSearch,
  target: string,
  permission: Permission,
  findSecret: () => Secret,
): Promise<{ readonly secret: Secret } | { readonly certificate: Certificate }> {
  try {
    return { secret: findSecret() };
  } catch (error) {
    // Look for a certificate only if no secret has the name, and rethrow any other error unchanged. Threat: if the
    // error depended on which certificates exist, it would reveal namespaces to people who may see nothing in them.
    if (!isKnownError(error, 'no-such-secret')) throw error;
    const certificate = onlyCertificateOf(target, await certificatesNamed(search, target));
    if (certificate === undefined) throw error;
    search.permissions.require(search.actor, permission, { namespace: certificate.namespace });
    return { certificate };
  }
}

/** The certificates with this name that the actor may read. */
export async function certificatesNamed(
  { actor, certificates, permissions, call }: CertificateSearch,
  target: string,
): Promise<readonly Certificate[]> {
  // Treat an error as "no certificates". The user probably asked for a secret, so an error about certificates would
  // only confuse them.
  const result = await certificates.list(call).catch(fallBackTo(undefined, call));
  if (result?.state !== 'installed') return [];
  return result.certificates
    .filter(({ namespace }) => permissions.allows(actor, 'read', { namespace }))
    .filter((each) => acceptedNames(each).some((name) => name === target));
}

/**
 * Returns the only certificate in the list, or undefined if it is empty. Throws ambiguous-secret if there are
 * several.
 */
export function onlyCertificateOf<T extends Certificate>(target: string, named: readonly T[]): T | undefined {
  const [found, another] = named;
  if (found === undefined || another === undefined) return found;
  const candidates = named.map(formatObjectName);
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(target)}`,
    problem: `${named.length} certificates have that name`,
    next: `Specify one of: ${candidates.slice(0, 5).join(', ')}.`,
    candidates,
    argument: 'target',
  });
}

/** The names of the Certificate and of its Secret, with and without the namespace and the cluster. */
function acceptedNames(certificate: Certificate): readonly string[] {
  const { cluster, namespace } = locate(noFocus, certificate);
  const names = [certificate.name, certificate.secret].flatMap((each) => [each, `${namespace}/${each}`]);
  return [...names, ...names.map((name) => qualifiedName({ cluster, name }))];
}
