/** Finds the keys that no generated value may replace, even if the request says that they are stored only in Vault. */

import type { ErrorDetails } from '../core/errors.ts';
import { ChatelaineError } from '../core/errors.ts';
import { commandExample, say, suggest } from '../core/message.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import type { Ports } from '../engine/operation.ts';
import { findSuspectedEncryptionKeys } from './encryption-keys.ts';
import { isConfirmedRotatable, locations, readLocations } from './locations.ts';
import type { CustomMetadata } from './metadata-lists.ts';
import { hasUnreadableRecipe } from './recipe-metadata.ts';

/** The reason why a key must not be replaced, with advice for the user. */
export type Protection = Pick<ErrorDetails, 'code' | 'wrong' | 'next'>;

export interface ProtectionQuery {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  readonly custom: CustomMetadata;
  readonly properties: readonly PropertyName[];
  /** The keys that Vault has. Default: all of `properties`. */
  readonly existing?: readonly PropertyName[];
  /** Whether the request specifies a format, so that the stored recipe isn't needed. */
  readonly hasFormat?: boolean;
}

export function findProtections(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  { target, path, custom, properties, existing = properties, hasFormat = false }: ProtectionQuery,
): ReadonlyMap<PropertyName, Protection> {
  const stored = readLocations(custom, properties);
  const suspected = findSuspectedEncryptionKeys(ports, path, existing);
  const protectionOf = (name: PropertyName): Protection | undefined => {
    const location = stored.get(name);
    if (location === 'encryption-key') return encryptionKey(target, name);
    if (location === 'unreadable') return unreadableLocation(target, name);
    // Skip the remaining checks for a key that a third party issued. It is refused elsewhere, with more helpful
    // advice.
    if (location === 'external') return undefined;
    // A suspected encryption key stays protected even if its location is `vault-only`. Users truthfully give that
    // answer for an encryption key that only the app has, although stored data depends on it.
    if (suspected.includes(name) && !isConfirmedRotatable(custom, name)) return suspectedKey(target, name);
    return !hasFormat && hasUnreadableRecipe(custom, name) ? unreadableRecipe(name) : undefined;
  };
  return new Map(
    properties.flatMap((name): [PropertyName, Protection][] => {
      const protection = protectionOf(name);
      return protection === undefined ? [] : [[name, protection]];
    }),
  );
}

/** Throws an error for the first protected key, if there is one. */
export function assertUnprotected(doing: string, protections: ReadonlyMap<PropertyName, Protection>): void {
  for (const [name, protection] of protections) {
    const candidates = protection.code === 'location-unknown' ? { candidates: [name] } : {};
    throw new ChatelaineError({ ...protection, ...candidates, doing, state: 'Nothing was changed.' });
  }
}

// The refusal for an encryption key. It offers no ready-made command, because replacing the key must be deliberate.
export function encryptionKey(target: string, name: PropertyName): Protection {
  return {
    code: 'not-rotatable',
    wrong: `\`${name}\` is marked as an encryption key, so a new value would make the app’s stored data unreadable`,
    next: `Follow the app’s own procedure for changing its encryption key. Then enter the new key for ${target} by running the \`set\` command with \`--replace-encryption-key\`.`,
  };
}

export function unreadableLocation(target: string, name: PropertyName): Protection {
  return {
    code: 'not-rotatable',
    wrong: `Chatelaine doesn’t recognise the location recorded for \`${name}\``,
    next: say`The location may have been set by a newer release or edited by hand. Check the path’s custom metadata, then set the location again with ${commandExample(`/secret policy ${target} ${name} --location LOCATION`)}. Valid locations are ${locations.join(', ')}.`,
  };
}

function suspectedKey(target: string, name: PropertyName): Protection {
  return {
    code: 'location-unknown',
    wrong: `\`${name}\` looks like an encryption key, so a new value could make the app’s stored data unreadable`,
    next: say`If it isn’t one, run ${suggest(`/secret rotate ${target} ${name}`)}. Chatelaine will ask you to confirm before it changes anything.`,
  };
}

function unreadableRecipe(name: PropertyName): Protection {
  return {
    code: 'not-rotatable',
    wrong: `Chatelaine doesn’t recognise the format recorded for \`${name}\`, so the app might reject a new value`,
    next: 'Rotate this key on its own, and choose the format with `--kind`.',
  };
}
