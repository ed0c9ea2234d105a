/** Defines the validated names of things on a Git host. */

import { z } from 'zod';
import { validatedString } from './names.ts';

/*
 * Names in a Git repository. They are branded too, so that a raw string can't reach a Git host URL.
 *
 * Threats:
 * - `..` escapes from a repository or from an API route.
 * - `?`, `#` and `%` end or change a URL.
 * - Control characters and look-alikes make two paths look the same in a review.
 * - A path in `.git` belongs to Git itself. Once checked out, the file could run as a hook.
 * - A branch that is named like a commit is mistaken for that commit.
 */

const gitNameSegment = /^[A-Za-z0-9._@+=~-]+$/;

const invalidCharacter = 'can only contain letters, digits and . _ @ + = ~ -';

function filePathProblem(path: string): string | undefined {
  if (path === '') return 'is empty';
  if (path.length > 512) return 'is longer than 512 characters';
  const parts = path.split('/');
  if (parts.includes('')) return 'has an empty segment';
  if (path.includes('..') || parts.includes('.')) return 'has a . segment, or two dots in a row';
  if (parts.some((part) => part.toLowerCase() === '.git')) return 'is inside the .git directory';
  return parts.every((part) => gitNameSegment.test(part)) ? undefined : invalidCharacter;
}

function branchProblem(name: string): string | undefined {
  if (name === '') return 'is empty';
  if (name.length > 200) return 'is longer than 200 characters';
  const parts = name.split('/');
  if (parts.includes('') || name.includes('..')) return 'has an empty segment, or two dots in a row';
  if (parts.some((part) => /^[.-]|\.$|\.lock$/i.test(part))) {
    return 'has a segment that starts with . or -, or ends with . or .lock';
  }
  if (!parts.every((part) => /^[A-Za-z0-9._+=-]+$/.test(part))) {
    return 'can only contain letters, digits and . _ + = -';
  }
  return /^[0-9a-f]{40,64}$/.test(name) ? 'looks like a commit hash' : undefined;
}

/** A file or directory, relative to the repository root: `kubernetes/apps/media/kustomization.yaml`, `.sops.yaml`. */
export const RepoPath = validatedString(filePathProblem).brand<'RepoPath'>();

export type RepoPath = z.infer<typeof RepoPath>;

/** A repository path as an argument of a printed command. A shell would expand `~` or `=`, and a program read `-` as a flag. */
export function shellPath(path: string): string {
  return /^[\w.]/.test(path) ? path : `./${path}`;
}

/** A branch, without `refs/heads/`: `main`, `chatelaine/new-7f3a9c`. */
export const BranchName = validatedString(branchProblem).brand<'BranchName'>();

export type BranchName = z.infer<typeof BranchName>;

const owner = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,99})$/;

const repository = /^[A-Za-z0-9_.-]{1,100}$/;

/** A repository on its host: `owner/name`. */
export const RepositoryName = validatedString((text) => {
  const [first = '', second = '', ...more] = text.split('/');
  const isValid = more.length === 0 && owner.test(first) && repository.test(second);
  return isValid && !text.includes('..') && second !== '.' ? undefined : 'must have the form owner/name';
}).brand<'RepositoryName'>();

export type RepositoryName = z.infer<typeof RepositoryName>;

/** An account on the Git host; a GitHub app is `name[bot]`. Hosts ignore its case. */
export const GitLogin = z
  .string()
  .regex(/^[A-Za-z0-9_](?:[A-Za-z0-9._-]{0,99})(?:\[bot\])?$/, 'is not a valid account name')
  .brand<'ForgeLogin'>();

export type GitLogin = z.infer<typeof GitLogin>;

export function isSameLogin(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}
