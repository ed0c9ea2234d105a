/** What a person asks for with `secret new`. */

import { z } from 'zod';
import { ResourceName, VaultPath } from '../../core/names/names.ts';
import { ManifestDirectory } from '../../core/names/path-templates.ts';
import { ValueSource } from '../../keys/values/sources.ts';
import { type Category, categories } from '../../repository/manifests.ts';

/**
 * The arguments of `secret new`, without any values. They are stored while a person enters the values, and validated
 * when read back, because anyone with a signing key can forge a record.
 */
export const NewSecretRequest = z.strictObject({
  /** The secret's namespace and name, such as `media/jellyfin`. */
  target: z.string(),
  category: z.enum(categories),
  sources: z.array(ValueSource).max(50),
  dnsNames: z.array(z.string()),
  /** The Vault path of a new secret, or the one that gets the new keys if an existing secret reads several. */
  path: VaultPath.optional(),
  /** The directory for a new ExternalSecret's file. */
  directory: ManifestDirectory.optional(),
  /** The name of a new ExternalSecret's store. */
  store: ResourceName.optional(),
  /** The database that checks the password: `home/paperless-db`. */
  database: z.string().max(320).optional(),
  reason: z.string().optional(),
});

export type NewSecretRequest = z.infer<typeof NewSecretRequest>;

/**
 * Whether secrets of this category keep their values in Vault. Bootstrap secrets are stored in an encrypted file
 * instead, and cert-manager generates a certificate's key.
 */
export function isStoredInVault(category: Category): boolean {
  return category === 'infrastructure' || category === 'application';
}

/** The most names that certificate authorities accept in one certificate. */
export const maxDnsNames = 100;
