/** Says why a name doesn't lead to one secret. */

import { say, suggest } from '../../core/cards/message.ts';
import { closestMatch } from '../../core/closest-match.ts';
import { adviceOf, amendError, ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { formatPlainName, locateName, noFocus } from '../../core/names/locate.ts';
import {
  type Actor,
  formatObjectName,
  type ObjectName,
  QualifiedNamespace,
  ResourceName,
  VaultPath,
} from '../../core/names/names.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { quote } from '../../core/sanitize.ts';
import type { Permission, Permissions } from './permissions.ts';

interface Searched {
  readonly actor: Actor;
  readonly secretSync: SecretSync;
  readonly permissions: Permissions;
  readonly mount: string;
  readonly visible: readonly SyncedSecret[];
}

export function parseFullName(target: string): ObjectName | undefined {
  const [first = '', second = '', ...more] = target.split('/');
  const namespace = QualifiedNamespace.safeParse(first);
  const name = ResourceName.safeParse(second);
  if (!namespace.success || !name.success || more.length > 0) return undefined;
  return { namespace: namespace.data, name: name.data };
}

export function sameNameError(
  target: string,
  candidates: readonly string[],
  namedPath?: VaultPath,
): ChatelaineError {
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(target)}`,
    problem: `${candidates.length} secrets have that name (${candidates.join(', ')})`,
    next: 'Specify the namespace too.',
    candidates,
    namedPath,
    argument: 'target',
    unknownNames: { words: [target], form: 'secret' },
  });
}

export function missingSecretError(
  searched: Searched,
  target: string,
  permission: Permission,
): ChatelaineError {
  const { actor, secretSync, permissions, mount } = searched;
  // An ExternalSecret that the bot can't manage may be the one that was meant. Its status says why.
  const visible = [
    ...searched.visible,
    ...secretSync
      .otherExternalSecrets()
      .filter(
        ({ namespace, reason }) =>
          reason !== 'other-mount' && permissions.allows(actor, 'read', { namespace }),
      ),
  ];
  const { name } = locateName(noFocus, target);
  if (name.startsWith(`${mount}/`) && VaultPath.safeParse(name).success)
    return noSuchSecret(target, similarNames(visible, name.slice(mount.length + 1)));
  if (ResourceName.safeParse(name).success) return noSuchSecret(target, similarNames(visible, name));
  const objectName = parseFullName(target);
  if (objectName === undefined) return invalidTarget(target);
  try {
    // Check the permission first, so that the error doesn't reveal what is in the namespace.
    permissions.require(actor, permission, { namespace: objectName.namespace });
  } catch (error) {
    if (!isKnownError(error, 'not-permitted')) throw error;
    const next = say`To see your secrets, run ${suggest('secret list')}. ${adviceOf(error)}`;
    return amendError(error, { ...miss(target), next });
  }
  const owner = secretSync
    .secretOwners(objectName.namespace, objectName.name)
    .find(({ namespace }) =>
      [permission, 'read' as const].some((may) => permissions.allows(actor, may, { namespace })),
    );
  return owner ? notInMount(target, secretSync, owner) : noSuchSecret(target, similarNames(visible, name));
}

export function describeMissingStore({
  kind,
  name,
}: {
  readonly kind: string;
  readonly name?: string;
}): string {
  return `names ${name ? `the ${kind} ${quote(name)}, which` : `a ${kind} that`} doesn’t exist`;
}

export const missingStoreAdvice = 'Correct the name and the kind in its secretStoreRef, or create the store';

/** Says why the ExternalSecret `owner` isn't among those of the mount. */
export function notInMount(target: string, secretSync: SecretSync, owner: ObjectName): ChatelaineError {
  const other = secretSync
    .otherExternalSecrets()
    .find((each) => formatObjectName(each) === formatObjectName(owner));
  const store = other?.store.name ? `${other.store.kind} ${quote(other.store.name)}` : undefined;
  const exact: Partial<Record<string, Pick<ChatelaineError, 'problem' | 'next'>>> = {
    'store-missing': {
      problem: `that ExternalSecret ${other && describeMissingStore(other.store)}`,
      next: `${missingStoreAdvice}.`,
    },
    'kv-v1': {
      problem: `that ExternalSecret’s ${store} uses KV v1, where a write replaces every key and keeps no old version`,
      next: 'Chatelaine requires KV v2. Move the secret to a KV v2 mount.',
    },
  };
  const words = exact[other?.reason ?? ''] ?? {
    problem: 'that ExternalSecret doesn’t read from a Vault mount that you can manage with Chatelaine',
    next: `${store ? `Check that the ${store} is the right store. ` : ''}Compare its store’s provider, URL, Vault namespace and mount with \`vault\` and \`vaults\` in the configuration.`,
  };
  return new ChatelaineError({
    code: 'no-such-secret',
    activity: `looking for ${quote(target)}`,
    state: 'Nothing was changed.',
    ...words,
  });
}

/** The same for a secret that is hidden and one that doesn't exist. */
function miss(word: string): Pick<ChatelaineError, 'problem' | 'unknownNames'> {
  return {
    problem: 'there is no secret with that name, or you don’t have access to it',
    unknownNames: { words: [word], form: 'secret' },
  };
}

function invalidTarget(target: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `looking for ${quote(target)}`,
    ...miss(target),
    // It may be the name of a Vault path.
    ...(!VaultPath.safeParse(target).success && { problem: `${quote(target)} is not a valid name` }),
    next: 'Specify a secret as `media/jellyfin`, or as `jellyfin` if the name is unique.',
  });
}

function noSuchSecret(target: string, similar: readonly string[]): ChatelaineError {
  return new ChatelaineError({
    code: 'no-such-secret',
    activity: `looking for ${quote(target)}`,
    ...miss(target),
    state: 'Nothing was changed.',
    next:
      similar.length === 0
        ? say`To see all secrets, run ${suggest('secret list')}.`
        : `Did you mean ${similar.slice(0, 5).join(', ')}?`,
    ...(similar.length === 0 ? {} : { candidates: similar }),
  });
}

/** Secrets of the same name in other namespaces, or whose name contains a short one. Otherwise the closest name. */
function similarNames(visible: readonly ObjectName[], typed: string): readonly string[] {
  const last = typed.slice(typed.lastIndexOf('/') + 1);
  const isShort = last === typed;
  const spell = (each: ObjectName): string => (isShort ? each.name : formatPlainName(each));
  const exact = visible.filter((each) => spell(each) === typed);
  const like =
    exact.length > 0 ? exact : visible.filter(({ name }) => (isShort ? name.includes(last) : name === last));
  const likely = like.length > 0 ? undefined : closestMatch(typed, visible.map(spell));
  return [...like, ...visible.filter((each) => spell(each) === likely)].map(formatObjectName).toSorted();
}
