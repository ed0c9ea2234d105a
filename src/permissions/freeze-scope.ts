/** Defines which writes a freeze covers. */

import { z } from 'zod';
import { coversPattern } from './patterns.ts';

/**
 * The scope of a freeze, as a pattern like those in grants. It is matched against the namespace, name and path of
 * everything that a write affects. `media` is a namespace, `media/jellyfin` is a secret or a path, `media/**` is
 * everything under `media`, and `**` is everything.
 */
export const FreezeScope = z
  .string()
  // Cards in Slack show this character instead of an asterisk that might start bold text, and users copy scopes from
  // cards.
  .overwrite((text) => text.replaceAll('\u2217', '*'))
  .superRefine((text, context) => {
    const problem = scopeProblem(text);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  })
  .brand<'FreezeScope'>();

export type FreezeScope = z.infer<typeof FreezeScope>;

const maxLength = 256;

const maxWildcards = 6;

const segment = /^[A-Za-z0-9._@+=~*-]+$/;

function scopeProblem(text: string): string | undefined {
  if (text.length > maxLength) return `is longer than ${maxLength} characters`;
  const segments = text.split('/');
  if (segments.includes('')) return 'has an empty segment';
  if (text.includes('..')) return 'has two dots in a row';
  if (text.includes('***')) return 'has more than two asterisks in a row';
  if ((text.match(/\*+/g) ?? []).length > maxWildcards) return `has more than ${maxWildcards} wildcards`;
  if (!segments.every((part) => segment.test(part)))
    return 'can only contain letters, digits, * and . _ @ + = ~ -';
  return undefined;
}

/**
 * The namespaces, secrets (`namespace/name`) and paths that a write affects. Undefined if they are unknown, in which
 * case any freeze blocks the write.
 */
export type Touched = readonly string[] | undefined;

export const everything = '**' as FreezeScope;

/**
 * Whether a freeze with this scope blocks a write. It does if the scope matches any name that the write affects.
 *
 * Threat: as a regular expression, a scope with many wildcards could take practically forever to match. So this uses
 * `coversPattern`, which doesn't backtrack. It gives the same answer here, because names contain no wildcards.
 */
export function blocks(scope: FreezeScope, touched: Touched): boolean {
  return scope === everything || touched === undefined || touched.some((each) => coversPattern(scope, each));
}

/**
 * Whether a grant covers the whole scope. The answer is conservative: a grant without paths covers only namespaces,
 * because other teams may read a path that starts with the namespace's name.
 */
export function grantCovers(
  grant: { readonly namespaces: readonly string[]; readonly paths?: readonly string[] | undefined },
  scope: FreezeScope,
): boolean {
  const [first = ''] = scope.split('/');
  // Namespaces have no slashes, so `**` means `*` there.
  const namespace = first.replaceAll('**', '*');
  const named = grant.namespaces.some((each) => coversPattern(each.replaceAll('**', '*'), namespace));
  const isNamespace = !scope.includes('/') && !scope.includes('**');
  return named && (isNamespace || (grant.paths ?? []).some((each) => coversPattern(each, scope)));
}

/** Describes a scope: `all secret changes`, `secret changes in media/**`. */
export function describeWrites(scope: FreezeScope): string {
  return scope === everything ? 'all secret changes' : `secret changes in ${scope}`;
}

/** Like `describeWrites`, for the start of a sentence. */
export function describeWritesFirst(scope: FreezeScope): string {
  return scope === everything ? 'All secret changes' : `Secret changes in ${scope}`;
}

/** No scope, `everything` and `*` all mean everything. */
export function parseScope(given: FreezeScope | undefined): FreezeScope {
  return given === undefined || given === '*' || given === 'everything' ? everything : given;
}
