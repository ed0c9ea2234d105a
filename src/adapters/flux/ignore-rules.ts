/** Reads a Kustomization's `spec.ignore`, which lists the fields where Flux keeps manual edits. */

import { z } from 'zod';

const Rule = z.object({
  paths: z.array(z.string()),
  target: z.object({ kind: z.string().optional() }).nullish(),
});

const WithRules = z.object({ spec: z.object({ ignore: z.array(Rule).nullish() }) });

/** JSON Pointers that can't affect which values an ExternalSecret reads. */
const harmlessPath =
  /^\/(?:metadata|status|data|webhooks|spec\/(?:replicas|template|suspend|refreshInterval))(?:\/|$)/;

/**
 * Returns a function that tells whether the Kustomization may keep a manual edit to the spec of an object of a given
 * kind. Only the `kind` in a rule's target is checked, so a rule for one object is treated as applying to all objects
 * of that kind.
 *
 * Threat: someone points an ExternalSecret at another team's path by hand. Flux adopts the ignored field under its
 * own field manager, so the edit looks as if it came from Git.
 */
export function mayKeepManualEdits(kustomization: unknown): (kind: string) => boolean {
  const { data } = WithRules.safeParse(kustomization);
  if (data === undefined) return () => true;
  const rules = (data.spec.ignore ?? []).filter(
    ({ paths }) => !paths.every((path) => harmlessPath.test(path)),
  );
  return (kind) => rules.some(({ target }) => mayMatchKind(target?.kind, kind));
}

/**
 * Whether an ignore rule's `target.kind`, which is a regular expression, may match a kind. Any pattern more complex
 * than `A|B` is assumed to match.
 */
function mayMatchKind(pattern: string | undefined, kind: string): boolean {
  return pattern === undefined || !/^[A-Za-z0-9|]+$/.test(pattern) || pattern.split('|').includes(kind);
}
