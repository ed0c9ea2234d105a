/**
 * Works out which secret an unsigned or unreadable proposal may concern, so that it blocks only that secret. The
 * fields read here have the same meaning in every record format.
 */

import { z } from 'zod';
import { locateName, qualifiedName } from '../../core/names/locate.ts';
import { type ClusterName, VaultPath } from '../../core/names/names.ts';
import type { RejectedRecord } from '../../engine/records/rejected.ts';

const Progress = z.object({
  target: z.string().optional().catch(undefined),
  category: z.string().optional().catch(undefined),
  proposal: z.object({ number: z.int().positive() }).optional().catch(undefined),
});

const Outline = z.object({
  path: z.unknown().optional(),
  progress: Progress.optional().catch(undefined),
  /** An unsigned record has this name for `progress`. */
  story: Progress.optional().catch(undefined),
});

function outlineOf({ readContent }: RejectedRecord): z.infer<typeof Progress> & { readonly path?: unknown } {
  const { path, progress, story } = Outline.safeParse(readContent()).data ?? {};
  return { ...(progress ?? story), path };
}

const categoriesOutsideVault: readonly (string | undefined)[] = ['bootstrap', 'certificate'];

/**
 * Whether a rejected proposal may concern a Vault path. False only if its content names another path, or a category
 * that isn't stored in Vault.
 */
export function mayConcernPath(rejected: RejectedRecord, path: VaultPath): boolean {
  const outline = outlineOf(rejected);
  if (outline.path === undefined) return !categoriesOutsideVault.includes(outline.category);
  return (VaultPath.safeParse(outline.path).data ?? path) === path;
}

/** The number of the record's pull request, if the record names this secret as its target. */
export function pullRequestFor(
  rejected: RejectedRecord,
  target: string,
  home?: ClusterName,
): number | undefined {
  const outline = outlineOf(rejected);
  const stored = locateName({ focus: home }, outline.target ?? '');
  return qualifiedName(stored) === target ? outline.proposal?.number : undefined;
}
