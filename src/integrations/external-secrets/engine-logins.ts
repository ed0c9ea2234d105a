/** Recognizes references to credentials from the Vault database engine. */

import { RoleName, VaultMount } from '../../core/names.ts';
import { trimSlashes } from '../../core/text.ts';
import type { StaticRole } from '../../ports/vault.ts';
import type { Reference } from './external-secret.ts';
import type { VaultLayout } from './key-paths.ts';

/** A login that one of Vault's engines hands out. */
export interface EngineLogin {
  /** static: one user, whose password Vault changes. dynamic: another user at each read, until the reader's token ends. */
  readonly kind: 'static' | 'dynamic';
  readonly role: StaticRole;
}

/** A store with version v1 reads any path as it stands: so the logins of the database engine, too. */
export function readLogin(reference: Reference, { path, version }: VaultLayout): EngineLogin | undefined {
  if (reference.how === 'find' || version !== 'v1') return undefined;
  const key = trimSlashes(reference.key);
  const mount = path === undefined ? undefined : trimSlashes(path);
  const full = mount === undefined || key.startsWith(`${mount}/`) ? key : `${mount}/${key}`;
  return parseLogin(full);
}

/** `database/static-creds/paperless` or `database/creds/paperless`, as it is sent to Vault. */
export function parseLogin(path: string): EngineLogin | undefined {
  const [, engine, kind, role] = /^(.+)\/(static-creds|creds)\/([^/]+)$/.exec(trimSlashes(path)) ?? [];
  const [mount, name] = [VaultMount.safeParse(engine), RoleName.safeParse(role)];
  if (!mount.success || !name.success) return undefined;
  return {
    kind: kind === 'creds' ? 'dynamic' : 'static',
    role: { mount: mount.data, name: name.data },
  };
}
