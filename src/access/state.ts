/** The journal state of a request for temporary access. */

import { z } from 'zod';
import { RoleName, StoredActor } from '../core/names.ts';
import type { AccessRole } from '../ports/vault.ts';

/** The limit on stored logins of other people with the same role. */
export const maxOtherLogins = 200;

export const AccessState = z.strictObject({
  role: z.strictObject({ mount: RoleName, name: RoleName }),
  /** The requester's name in Vault. */
  person: RoleName,
  asker: StoredActor,
  /** The duration in Vault's format, such as `1h` or `30m`. */
  length: z.string().max(8),
  reason: z.string().max(300),
  /** The people who can approve the request. Empty if there are too many to name. */
  approvers: z.array(StoredActor).max(3),
  /**
   * The AppRole secret ID that the approver registers for this request. It is not secret, because nobody else can log
   * in with it.
   */
  ticket: z.string().max(64),
  askedUntil: z.string().max(64),
  /** When the secret ID expires. */
  fetchUntil: z.string().max(64).optional(),
  /** The logins that already existed at approval, which therefore belong to other people. */
  otherLogins: z.array(z.string().max(200)).max(maxOtherLogins).optional(),
  login: z.string().max(200).optional(),
  /** When Vault revokes the login. */
  endsAt: z.string().max(64).optional(),
  /** True if the login has expired but Vault hasn't reported its revocation yet. */
  isOverdue: z.boolean().optional(),
  outcome: z.enum(['not approved', 'not used', 'ended']).optional(),
});

export type AccessState = z.infer<typeof AccessState>;

/** Formats a role like `database/readonly`. */
export function formatRole({ mount, name }: AccessRole): string {
  return `${mount}/${name}`;
}
