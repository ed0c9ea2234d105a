import { z } from 'zod';
import { coversPattern } from './patterns.ts';

/**
 * What a freeze stops: a pattern like those of grants. It is matched against the namespace, the name and the
 * path of everything that a write touches. `media` is a namespace, `media/jellyfin` a secret or a path,
 * `media/**` everything below it, `**` everything.
 */
export const FreezeScope = z
  .string()
  // Slack replaces an asterisk that might begin bold text with this character, and people copy it from cards.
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
  if (text.includes('***')) return 'has more than two stars in a row';
  if ((text.match(/\*+/g) ?? []).length > maxWildcards) return `has more than ${maxWildcards} wildcards`;
  if (!segments.every((part) => segment.test(part)))
    return "has a character that isn't allowed (letters, digits, * and . _ @ + = ~ - are)";
  return undefined;
}

/**
 * What a write touches: namespaces, secrets as `namespace/name`, and paths. Undefined if that is unknown:
 * then any freeze stops it.
 */
export type Touched = readonly string[] | undefined;

export const everything = '**' as FreezeScope;

/**
 * Whether a freeze of this scope stops a write. One match is enough.
 * Threat: a pattern with many wildcards, which would take a regular expression forever. Names have no
 * wildcards, so comparing them as patterns gives the same answer.
 */
export function blocks(scope: FreezeScope, touched: Touched): boolean {
  return scope === everything || touched === undefined || touched.some((each) => coversPattern(scope, each));
}

/**
 * Whether a grant covers the whole scope. If in doubt the answer is no: without paths it covers only
 * namespaces, since others may read a path that begins like one.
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

/** `all secret changes`, `secret changes in media/**`. */
export function describeWrites(scope: FreezeScope): string {
  return scope === everything ? 'all secret changes' : `secret changes in ${scope}`;
}

/** For the beginning of a sentence. */
export function describeWritesFirst(scope: FreezeScope): string {
  return scope === everything ? 'All secret changes' : `Secret changes in ${scope}`;
}

/** No scope, `everything` and `*` all mean everything. */
export function parseScope(given: FreezeScope | undefined): FreezeScope {
  return given === undefined || given === '*' || given === 'everything' ? everything : given;
}
