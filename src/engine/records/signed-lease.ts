/** Signs the text in a Lease, and finds out whose key signed it. */

import type { Lease, NewLease } from '../../core/ports/leases.ts';
import {
  isEqualInConstantTime,
  isNewlyCreated,
  type Signer,
  type SigningKeys,
  signature,
  signedText,
  signers,
} from './signature.ts';

export const kindLabel = 'chatelaine.dev/role';

export const recordAnnotation = 'chatelaine.dev/record';

const signatureAnnotation = 'chatelaine.dev/signature';

/**
 * The uid that the signature covers. A restore from a backup gives the Lease another uid, and this lets an admin check
 * that its record is genuine. It never makes a record trusted: an attacker can recreate an old Lease in the same way.
 */
const signedUidAnnotation = 'chatelaine.dev/signed-uid';

/** Returns a recreated Lease with the uid that it claims to have had, or undefined if it wasn't recreated. */
export function beforeRestore(lease: Lease): Lease | undefined {
  const uid = lease.annotations[signedUidAnnotation];
  return uid === undefined || uid === lease.uid ? undefined : { ...lease, uid };
}

export class LeaseSignatures {
  readonly #keys: SigningKeys;

  constructor(keys: SigningKeys) {
    this.#keys = keys;
  }

  signerOf(lease: Lease): Signer | undefined {
    return this.verify(lease.labels[kindLabel] ?? '', lease, lease.annotations[recordAnnotation] ?? '');
  }

  isSignedWithCurrentKey(lease: Lease): boolean {
    const { annotations } = this.sign(lease, lease.annotations[recordAnnotation] ?? '');
    return [signatureAnnotation, signedUidAnnotation].every(
      (key) => annotations[key] === lease.annotations[key],
    );
  }

  /**
   * Signs with this process's own key, and also with the less trusted terminal and agent keys. A terminal or an agent
   * doesn't have the bot's key, but must be able to verify records such as freezes.
   */
  sign<L extends NewLease & Partial<Lease>>(lease: L, text: string): L {
    const signed = signedText(lease.labels[kindLabel] ?? '', lease, lease.uid, text);
    const signatures = signers.flatMap((signer) =>
      this.#keys[signer].slice(0, 1).map((key) => signature(key, signed)),
    );
    const annotations = {
      ...lease.annotations,
      [recordAnnotation]: text,
      [signatureAnnotation]: signatures.join(' '),
      ...(lease.uid !== undefined && { [signedUidAnnotation]: lease.uid }),
    };
    return { ...lease, annotations };
  }

  verify(kind: string, lease: Lease, text: string): Signer | undefined {
    const stored = (lease.annotations[signatureAnnotation] ?? '').split(' ', signers.length);
    const possible = [signedText(kind, lease, lease.uid, text)];
    if (isNewlyCreated(lease)) possible.push(signedText(kind, lease, undefined, text));
    const isSignedBy = (key: string): boolean =>
      possible.some((signed) => stored.some((each) => isEqualInConstantTime(each, signature(key, signed))));
    return signers.find((signer) => this.#keys[signer].some(isSignedBy));
  }
}
