/** Finds the CA certificates that the bot needs to trust a Vault with a private CA. */

import { X509Certificate } from 'node:crypto';
import type { Call } from '../../../core/async/call.ts';
import type { VaultStore } from '../../../core/ports/survey.ts';
import { describeReadError } from '../../../setup/config/checked-file.ts';
import type { Checked, Prompt } from '../interview/prompt.ts';

/** Where the chart mounts its value `vaultCa`. */
export const vaultCaFile = '/etc/chatelaine/vault-ca.pem';

/** The certificates end up in a manifest, which `kubectl apply` copies into an annotation of at most 256 KiB. */
const maxLength = 100_000;

export interface AuthoritySources {
  /** Returns the store's CA bundle, unless it is in a Secret or can't be read. */
  ofStore(store: VaultStore, call: Call): Promise<string | undefined>;
  /** The file that the user's Vault CLI trusts. */
  readonly ownFile: string | undefined;
  readFile(path: string): string;
}

export function hasPrivateCa(store: VaultStore | undefined): store is VaultStore {
  return store?.authority !== undefined && new URL(store.server).protocol === 'https:';
}

/** Returns the certificates as PEM, or undefined if the user has none at hand. */
export async function findVaultCa(
  prompt: Prompt,
  sources: AuthoritySources,
  store: VaultStore,
  call: Call,
): Promise<string | undefined> {
  const copied = extractCertificates((await sources.ofStore(store, call)) ?? '');
  if ('answer' in copied) {
    prompt.say(
      `✓ Vault uses a private CA. The bot gets its certificate from the ${store.kind} ${store.name}`,
    );
    return copied.answer;
  }
  return prompt.ask<string | undefined>({
    key: 'vaultCa',
    ask: 'Which file has Vault’s CA certificate?',
    hint: 'Vault uses a private CA, and init can’t copy its certificate from your store. Enter the path of a PEM file, or “none” to add the certificate later.',
    default: sources.ownFile ?? 'none',
    read(path) {
      try {
        return path === 'none' ? { answer: undefined } : extractCertificates(sources.readFile(path));
      } catch (error) {
        return { problem: `can’t read the file: ${describeReadError(error)}` };
      }
    },
  });
}

/** Threat: the bundle also has a private key, which would be committed to Git. Only parsed certificates are kept. */
function extractCertificates(bundle: string): Checked<string> {
  if (bundle.length > maxLength)
    return { problem: 'the file is too large. Use one that has only Vault’s CA' };
  const blocks = bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (blocks === null) return { problem: 'the file has no certificate in PEM format' };
  try {
    return { answer: blocks.map((block) => new X509Certificate(block).toString()).join('') };
  } catch {
    return { problem: 'the file has an invalid certificate' };
  }
}
