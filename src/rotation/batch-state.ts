/** The journal state of a batch of rotations. */

import { z } from 'zod';
import { PropertyName, VaultPath } from '../core/names.ts';
import type { StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { batchKinds } from './kinds.ts';
import { StaticRoleState } from './static-role.ts';

/** More than a homelab has; a journal holds them all. */
export const maxPaths = 300;

const progress = {
  /** `media/jellyfin` */
  target: z.string(),
  state: z.enum(['waiting', 'rotated', 'unproven', 'failed']),
  why: z.string().optional(),
  /** With the new values, and when that was done. */
  version: z.int().optional(),
  at: z.iso.datetime().optional(),
};

export const PathRotation = z.strictObject({
  ...progress,
  path: VaultPath,
  properties: z.array(PropertyName),
});

export type PathRotation = z.infer<typeof PathRotation>;

/** Of a password that Vault itself sets in a database. */
export const RoleRotation = z.strictObject({ ...progress, role: StaticRoleState.shape.role });

export type RoleRotation = z.infer<typeof RoleRotation>;

export type Rotation = PathRotation | RoleRotation;

/** A value that one command can't replace, and what a person does about it. */
export const ManualStep = z.strictObject({ what: z.string(), next: z.string() });

export type ManualStep = z.infer<typeof ManualStep>;

export const BatchState = z.strictObject({
  /** As the person named it: `media/*`. */
  scope: z.string(),
  /** Others know the old values: they are deleted as soon as nothing needs them any more. */
  isLeak: z.boolean(),
  reason: z.string().optional(),
  location: z.enum(['vault-only']).optional(),
  rotations: z.array(z.union([PathRotation, RoleRotation])).max(maxPaths),
  left: z.array(ManualStep),
  /** The state of the rotation that is running. */
  current: z.union(batchKinds.map(({ operation }) => operation.state)).optional(),
  /** Newer values are left alone if they run everywhere: this, or what it goes on with, made them. ISO 8601. */
  since: z.iso.datetime(),
  settings: z.strictObject({
    rotationsPerDay: z.number(),
    pauseSeconds: z.number(),
    syncSeconds: z.number(),
    rolloutSeconds: z.number(),
  }),
});

export type BatchState = z.infer<typeof BatchState>;

export interface BatchPlan {
  readonly state: BatchState;
  /** Whether a key was left out only because nobody has said where else its value lives. */
  readonly hasUnknownLocation: boolean;
}

/** Whether an item, stored or only selected, is a static role's password rather than keys of a KV path. */
export function isRoleItem<Item extends object>(
  item: Item,
): item is Extract<Item, { readonly role: StaticRole }> {
  return 'role' in item;
}

export function vaultPathOfItem(item: Rotation): string {
  return isRoleItem(item) ? credentialsPath(item.role) : item.path;
}
