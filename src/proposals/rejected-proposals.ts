import { z } from 'zod';
import { VaultPath } from '../core/names.ts';
import type { RejectedRecord } from '../engine/rejected-record.ts';

/*
 * What a proposal that is unsigned or unreadable may be about, so that it blocks only that. The fields read
 * here keep their meaning in every format.
 */

const Progress = z.object({
  target: z.string().optional().catch(undefined),
  category: z.string().optional().catch(undefined),
  proposal: z.object({ number: z.int().positive() }).optional().catch(undefined),
});

const Outline = z.object({
  path: z.unknown().optional(),
  progress: Progress.optional().catch(undefined),
  /** The name of `progress` in releases without signatures. */
  story: Progress.optional().catch(undefined),
});

function outlineOf({ readContent }: RejectedRecord): z.infer<typeof Progress> & { readonly path?: unknown } {
  const { path, progress, story } = Outline.safeParse(readContent()).data ?? {};
  return { ...(progress ?? story), path };
}

const categoriesOutsideVault: readonly (string | undefined)[] = ['bootstrap', 'certificate'];

/** False only if the record shows that it is about another path, or about nothing in Vault. */
export function mayConcernPath(rejected: RejectedRecord, path: VaultPath): boolean {
  const outline = outlineOf(rejected);
  if (outline.path === undefined) return !categoriesOutsideVault.includes(outline.category);
  return (VaultPath.safeParse(outline.path).data ?? path) === path;
}

/** The number of the record's pull request, if the record names this secret as its target. */
export function pullRequestFor(rejected: RejectedRecord, target: string): number | undefined {
  const outline = outlineOf(rejected);
  return outline.target === target ? outline.proposal?.number : undefined;
}
