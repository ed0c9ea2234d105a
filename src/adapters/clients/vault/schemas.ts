/**
 * Schemas for Vault's responses. Parsing drops every field that isn't listed, so other fields can't reach a log or a
 * message.
 */

import { z } from 'zod';

const seconds = z.number().nonnegative();

export const AuthResponse = z.object({
  auth: z.object({
    client_token: z.string().min(1),
    policies: z.array(z.string()).nullish(),
    lease_duration: seconds,
    renewable: z.boolean(),
  }),
});

/** HashiCorp Vault and OpenBao both return the whole `auth` object from renew-self. */
export const Renewal = z.object({ auth: z.object({ lease_duration: seconds, renewable: z.boolean() }) });

export const TokenLookup = z.object({
  data: z.object({
    ttl: seconds,
    renewable: z.boolean().catch(false),
    policies: z.array(z.string()).nullish(),
    expire_time: z.string().nullish(),
  }),
});

export const WriteResult = z.object({
  data: z.object({ version: z.int().positive(), created_time: z.string() }),
});

const VersionMetadata = z.object({
  created_time: z.string(),
  created_by: z
    .object({ actor: z.string().min(1) })
    .optional()
    .catch(undefined),
  deletion_time: z.string().catch(''),
  destroyed: z.boolean().catch(false),
});

export const Metadata = z.object({
  data: z.object({
    current_version: z.int().nonnegative(),
    /** OpenBao counts changes to the metadata separately from the secret's versions. */
    current_metadata_version: z.int().nonnegative().optional(),
    oldest_version: z.int().nonnegative(),
    max_versions: z.int().nonnegative(),
    cas_required: z.boolean(),
    metadata_cas_required: z.boolean().catch(false),
    created_time: z.string().max(60).optional(),
    updated_time: z.string(),
    versions: z.record(z.string().regex(/^\d{1,9}$/), VersionMetadata),
    custom_metadata: z.record(z.string(), z.string()).nullish(),
  }),
});

export type Metadata = z.infer<typeof Metadata>;

export const Wrapped = z.object({ wrap_info: z.object({ ttl: z.number() }) });

export const EmptyResponse = z.object({ data: z.null(), warnings: z.null() });

export const Subkeys = z.object({ data: z.object({ subkeys: z.record(z.string(), z.unknown()) }) });

export const Keys = z.object({ data: z.object({ keys: z.array(z.string()) }) });

/** The response of sys/capabilities-self: the token's capabilities for each path. */
export const CapabilitiesSelf = z.object({ data: z.record(z.string(), z.array(z.string())) });

/** The body of a 404 for a deleted or destroyed version. A 404 for a path that doesn't exist has no `data`. */
export const DeletedVersion = z.union([
  z.object({ data: z.object({ metadata: z.object({ version: z.int(), destroyed: z.boolean() }) }) }),
  z.object({ data: z.object({ version: z.int(), destroyed: z.boolean() }) }),
]);

export const SealStatus = z.object({
  initialized: z.boolean(),
  sealed: z.boolean(),
  t: z.int().nonnegative(),
  n: z.int().nonnegative(),
  progress: z.int().nonnegative(),
  version: z.string().optional(),
  cluster_id: z.string().min(1).max(128).optional().catch(undefined),
  type: z.string().max(64).catch(''),
  recovery_seal: z.boolean().catch(false),
  migration: z.boolean().catch(false),
  removed_from_cluster: z.boolean().catch(false),
});

/** OpenBao 2.6 and later omit `is_self` when it is false. */
export const Leader = z.object({
  ha_enabled: z.boolean(),
  is_self: z.boolean().default(false),
  raft_committed_index: z.number().positive().optional().catch(undefined),
});

/** The body of Vault's error responses, which distinguishes them from a proxy's. */
export const ErrorBody = z.object({ errors: z.array(z.string()) });
