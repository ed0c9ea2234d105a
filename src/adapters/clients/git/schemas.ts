/** Schemas for the responses that GitHub and Gitea have in common, limited to the fields that the bot uses. */

import { z } from 'zod';
import { CommitId } from '../../../core/names/names.ts';

export const Repository = z.object({
  archived: z.boolean(),
  default_branch: z.string().optional(),
  private: z.boolean(),
  html_url: z.string(),
  autodetect_manual_merge: z.boolean().nullish(),
  permissions: z.object({ admin: z.boolean().optional() }).optional(),
});

export const Sha = z.object({ sha: CommitId });

export const Account = z.object({ login: z.string() });

export const Comment = z.object({
  body: z.string().nullish(),
  user: Account.nullish(),
  created_at: z.string().nullish(),
  updated_at: z.string().nullish(),
});

export const Review = z.object({
  id: z.int(),
  user: Account.nullish(),
  state: z.string(),
  commit_id: CommitId.nullish().catch(undefined),
  submitted_at: z.string().nullish(),
  /** Gitea only. GitHub reports a dismissal in `state`. */
  dismissed: z.boolean().nullish(),
});

export const Entries = z.array(z.object({ name: z.string(), type: z.string() }));

/** The full tree of a commit. Only Gitea paginates it and returns a total count. */
export const Tree = z.object({
  tree: z
    .array(z.object({ path: z.string(), mode: z.string(), type: z.string(), sha: z.string() }))
    .nullish()
    .transform((entries) => entries ?? []),
  truncated: z.boolean(),
  total_count: z.int().nullish(),
});

export const File = z.object({
  type: z.string(),
  encoding: z.string().nullish(),
  content: z.string().nullish(),
  size: z.number(),
  sha: z
    .string()
    .regex(/^[0-9a-f]{40,64}$/)
    .optional(),
});

export const Blob = File.pick({ encoding: true, content: true });

export const Status = z.object({
  id: z.int(),
  context: z.string(),
  /** GitHub calls this field `state`, and Gitea calls it `status`. */
  state: z.string().nullish(),
  status: z.string().nullish(),
  description: z.string().nullish(),
  target_url: z.string().nullish(),
  creator: Account.nullish(),
});

export type Status = z.infer<typeof Status>;

export const Pull = z.object({
  number: z.int(),
  html_url: z.string(),
  title: z.string(),
  body: z.string().nullish(),
  state: z.enum(['open', 'closed']),
  merged_at: z.string().nullish(),
  closed_at: z.string().nullish(),
  created_at: z.string(),
  updated_at: z.string(),
  user: Account.nullish(),
  merged_by: Account.nullish(),
  merge_commit_sha: CommitId.nullish().catch(undefined),
  mergeable: z.boolean().nullish(),
  merge_base: CommitId.optional().catch(undefined),
  labels: z.array(z.object({ name: z.string() })).nullish(),
  head: z.object({
    ref: z.string(),
    sha: CommitId,
    label: z.string().nullish(),
    repo: z.object({ full_name: z.string() }).nullish(),
  }),
  base: z.object({ ref: z.string(), sha: CommitId.nullish().catch(undefined) }),
});

export type Pull = z.infer<typeof Pull>;

export const ChangedFile = z.object({ filename: z.string(), previous_filename: z.string().nullish() });
