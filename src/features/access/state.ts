/** The journal state of a request for temporary access. */

import { z } from 'zod';
import { RoleName, StoredActor } from '../../core/names/names.ts';
import type { AccessRole } from '../../core/ports/vault.ts';

/**
 * To recognise the requester's login to Vault, a request remembers which logins the role already had. This limits how
 * many it stores.
 */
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
   * The AppRole secret ID that the approver registers for this request. Despite its name it may be shown and stored:
   * logging in also needs the role ID, which only the requester can read.
   */
  ticket: z.string().max(64),
  askedUntil: z.string().max(64),
  /** When the secret ID expires. */
  fetchUntil: z.string().max(64).optional(),
  /** The logins that existed before the secret ID could have been used, which therefore belong to other people. */
  otherLogins: z.array(z.string().max(200)).max(maxOtherLogins).optional(),
  login: z.string().max(200).optional(),
  /**
   * The logins that may be the requester's. Vault doesn't say whose a login is, so this is set whenever the bot can't
   * single one out. `login` is then just the first of them, and the access is reported as ended only when all of them
   * have ended.
   */
  possibleLogins: z.array(z.string().max(200)).max(maxOtherLogins).optional(),
  /** True if some of the possible logins have ended. */
  mayHaveEnded: z.boolean().optional(),
  /** When Vault revokes the login, or the last of the possible logins. */
  endsAt: z.string().max(64).optional(),
  /** True if the login has expired but Vault hasn't reported its revocation yet. */
  isOverdue: z.boolean().optional(),
  /** `ended` without a `login` means that the secret ID disappeared and no login was seen. */
  outcome: z.enum(['not approved', 'not used', 'ended']).optional(),
});

export type AccessState = z.infer<typeof AccessState>;

/** Formats a role like `database/readonly`. */
export function formatRole({ mount, name }: AccessRole): string {
  return `${mount}/${name}`;
}
