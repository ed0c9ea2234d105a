/** The progress of a login check within a delivery, as journals store it. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import { LoginStatus } from '../../../core/ports/login-checks.ts';

export const LoginCheckProgress = z.strictObject({
  path: VaultPath,
  key: KeyName,
  /** The host of the check's URL. */
  server: z.string(),
  /** The product that runs there, if the check's type names one. */
  app: z.string().optional(),
  /** The version to log in with. */
  version: z.int(),
  /** What the server should refuse: an older version, or a made-up value. */
  control: z.union([z.int(), z.literal('made-up')]).optional(),
  /** The controls that follow, for as long as each is refused and the limit of refused logins allows. */
  nextControls: z.array(z.union([z.int(), z.literal('made-up')])).optional(),
  /** The versions that were refused as earlier controls. */
  refusedControls: z.array(z.int()).optional(),
  /** Set if the check has never accepted the replaced value, so that a refusal before the write makes it useless as a control. */
  isOldUnproven: z.literal(true).optional(),
  /** How many of this delivery's logins were refused. */
  refusals: z.int().optional(),
  /** Set if the server can lock the account, to the number of recent refused logins that count towards that. */
  earlierRefusals: z.int().optional(),
  /** Set if recent logins leave room for fewer refused ones than usual. */
  maxRefusals: z.int().optional(),
  /** Set if a refusal of every value may mean that the account is locked. */
  mayLock: z.literal(true).optional(),
  /** Set if the server has the value before Vault does, and accepts the old one until someone revokes it. */
  isExternal: z.literal(true).optional(),
  /** Set if the replaced value is tested before the write. `before` is then its answer. */
  testsBefore: z.literal(true).optional(),
  before: LoginStatus.optional(),
  /** Set if the value is tested before it is synced, and isn't delivered if it is refused. */
  testsFirst: z.literal(true).optional(),
  /** Set if the value is tested after its sync, and the workloads only restart once it is accepted. */
  holdsClients: z.literal(true).optional(),
  /** Set with `holdsClients` if a person entered the value. */
  isEntered: z.literal(true).optional(),
  /** Set if the value was already delivered and no leak depends on the test, so that a server that is down only gets a warning. */
  isOptional: z.literal(true).optional(),
  state: z.enum(['waiting', 'working', 'done', 'skipped']),
  answer: LoginStatus.optional(),
  old: LoginStatus.optional(),
  /** Why the worker gave no answer. */
  error: z.string().optional(),
  /** Set if the server may get the value by a route that the bot can't follow, such as a mounted file. */
  mayBeLoading: z.literal(true).optional(),
  /** Set if the path's metadata had no room for the result. */
  isMetadataFull: z.literal(true).optional(),
  /** In milliseconds since 1970. */
  testedAt: z.number().optional(),
});

export type LoginCheckProgress = z.infer<typeof LoginCheckProgress>;

export interface WithLoginChecks {
  readonly loginChecks?: readonly LoginCheckProgress[] | undefined;
}
