/** Recognizes references to credentials from the Vault database engine. */

import { RoleName, VaultMount } from '../../core/names/names.ts';
import type { StaticRole } from '../../core/ports/vault.ts';
import { trimSlashes } from '../../core/text.ts';
import type { Reference } from './external-secret.ts';
import type { VaultLayout } from './key-paths.ts';

/** Credentials issued by a Vault secrets engine. */
export interface EngineCredential {
  /**
   * 'static': one user, whose password Vault rotates. 'dynamic': a new user on every read, which lasts until the
   * Vault token that made the read expires.
   */
  readonly kind: 'static' | 'dynamic';
  readonly role: StaticRole;
}

/**
 * Returns the database role whose credentials a reference reads, if any. Only a store with `version: v1` can read
 * them, because it requests each path as written, without inserting `data/`.
 */
export function readCredential(
  reference: Reference,
  { path, version, isOpenBao }: VaultLayout,
): EngineCredential | undefined {
  if (reference.how === 'find' || version !== 'v1') return undefined;
  const key = trimSlashes(reference.key);
  const mount = path === undefined ? undefined : trimSlashes(path);
  const full = mount === undefined || (!isOpenBao && key.startsWith(`${mount}/`)) ? key : `${mount}/${key}`;
  return parseCredential(full);
}

/** Parses a Vault request path such as `database/static-creds/paperless` or `database/creds/paperless`. */
export function parseCredential(path: string): EngineCredential | undefined {
  const [, engine, kind, role] = /^(.+)\/(static-creds|creds)\/([^/]+)$/.exec(trimSlashes(path)) ?? [];
  const [mount, name] = [VaultMount.safeParse(engine), RoleName.safeParse(role)];
  if (!mount.success || !name.success) return undefined;
  return {
    kind: kind === 'creds' ? 'dynamic' : 'static',
    role: { mount: mount.data, name: name.data },
  };
}
