/* Finds the recorded reason for each change. */
import { type Change, type Difference, describeChange } from './differences.ts';

/** No other kind of reason counts. Without one, restore the old behaviour, and warn. */
type Ground =
  | { readonly kind: 'reported-something-false' | 'lost-a-value' | 'failed' }
  /** It only matches a JSON field or entry that the earlier release didn't have. */
  | { readonly kind: 'only-adds' }
  /** `changelog` quotes the line that lists it under "Exceptions to compatibility". */
  | { readonly kind: 'listed-exception'; readonly changelog: string };

export type Reason = Ground & {
  readonly why: string;
  /** The last release with the old behaviour. */
  readonly until: string;
  /** Matches the world and the commands up to the one that differs, as printed: `flux: secret leaked …; secret set …`. */
  readonly history: RegExp;
  /** Matches each change that it explains, as printed: `exitCode: 3 → 0`. */
  readonly changes: RegExp;
  /** Matches the list entry, as printed in parentheses. Without it, no write, record, deletion or restart is explained. */
  readonly entries?: RegExp;
  /** Matches the change that causes these. The same command must have it, so that a mere exit code isn't excused. */
  readonly cause?: RegExp;
};

export interface Explanation {
  /** The differences, with only the changes that have no reason. */
  readonly unexplained: readonly Difference[];
  /** The differences, with only the changes that the reason covers. */
  readonly explained: ReadonlyMap<Reason, readonly Difference[]>;
}

export function historyOf({ sequence, step }: Pick<Difference, 'sequence' | 'step'>): string {
  return `${sequence.world}: ${sequence.steps
    .slice(0, step + 1)
    .map(({ line }) => line)
    .join('; ')}`;
}

export function explain(
  differences: readonly Difference[],
  reasons: readonly Reason[],
  earlierVersion: string,
): Explanation {
  const current = reasons.filter(
    ({ until }) => earlierVersion.localeCompare(until, 'en', { numeric: true }) <= 0,
  );
  const partsWith = (reason: Reason | undefined): readonly Difference[] =>
    differences
      .map((each) => ({
        ...each,
        changes: each.changes.filter((change) => current.find((one) => covers(one, each, change)) === reason),
      }))
      .filter(({ changes }) => changes.length > 0);
  return {
    unexplained: partsWith(undefined),
    explained: new Map(
      current.map((reason) => [reason, partsWith(reason)] as const).filter(([, parts]) => parts.length > 0),
    ),
  };
}

function covers(reason: Reason, difference: Difference, change: Change): boolean {
  const isAddition = change.before === undefined && change.field.startsWith('result.');
  if (reason.kind === 'only-adds' && !isAddition) return false;
  const { history, changes, entries, cause } = reason;
  const isEffect = /^(?:writes|records|deletions|restarts)/.test(change.field);
  return (
    history.test(historyOf(difference)) &&
    changes.test(describeChange(change)) &&
    (entries?.test(change.entry) ?? !isEffect) &&
    (cause === undefined || difference.changes.some((each) => cause.test(describeChange(each))))
  );
}
