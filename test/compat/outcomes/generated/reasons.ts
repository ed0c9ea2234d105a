/* Why this checkout differs from earlier releases. Keep each pattern as narrow as its reason, or it hides the next break. */
import type { Reason } from './explain.ts';

export const reasons: readonly Reason[] = [
  {
    kind: 'listed-exception',
    changelog: 'Without `gitops.store`, a new secret',
    why: 'A new secret gets the store of its neighbours.',
    until: '0.3.0',
    history: /secret new finance\/[^;]*$/,
    changes: /secretStoreRef\.name: vault → finance$/,
  },
  {
    kind: 'failed',
    why: 'A deliberate override kept a change unverified, and a leak open.',
    until: '0.4.0',
    history: /secret (?:rotate|set|sync|undo|status|leaked) shop\b[^;]*$/,
    changes: anyOf(
      /exitCode: [13] → 0/,
      /result\.outcome: (?:partial|failed) → done/,
      /result\.batch\.items\[\]\.state: unverified → verified/,
      /result\.otherHolders\[\]\.state: unverifiable → unaffected/,
      /result\.plan\.steps\[\]: (?:unverifiable → \(none\)|\(none\) → keep)/,
    ),
  },
  {
    kind: 'failed',
    why: 'Because of a deliberate override, `leaked` never got to delete the leaked versions.',
    until: '0.4.0',
    history: /secret leaked shop\b[^;]*$/,
    changes: /^deletions\[\]: \(none\) → deleted$/,
  },
  {
    kind: 'reported-something-false',
    why: 'A deliberate override kept a change on the to-do list.',
    until: '0.4.0',
    history: /secret (?:rotate|set) shop\b.*; secret todo\b[^;]*$/,
    changes: anyOf(/result\.todo\[\]: undelivered → \(none\)/, /exitCode: 3 → 0/),
  },
  {
    kind: 'reported-something-false',
    why: 'An override of one key kept another key’s leak open.',
    until: '0.4.0',
    history: /secret leaked wiki\b.*; secret todo\b[^;]*$/,
    changes: /^result\.todo\[\]: leaked → \(none\)$/,
  },
  {
    kind: 'listed-exception',
    changelog: 'A leaked version stays readable until its replacement is',
    why: 'Running pods don’t prove an entered value, so its old versions stay.',
    until: '0.4.0',
    history: /secret leaked .*; secret set [^;]*$/,
    changes: /^deletions\[\]: deleted → \(none\)$/,
  },
  {
    kind: 'listed-exception',
    changelog: 'A leaked version stays readable until its replacement is',
    why: 'Someone else’s write may have replaced the path’s shared or external key, so the versions before it stay.',
    until: '0.4.0',
    history: /secret leaked (?:media\/sonarr|finance\/ledger) --confirm[^;]*$/,
    changes: /^deletions\[\]: deleted → \(none\)$/,
  },
  {
    kind: 'only-adds',
    why: 'A to-do item says that a pinned version blocks its rotation.',
    until: '0.4.0',
    history: /secret (?:todo|list|status) media\b[^;]*$/,
    changes: /^result\.todo\[\]\.blockedBy: \(none\) → no-reader-updates$/,
  },
];

function anyOf(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(`^(?:${patterns.map(({ source }) => source).join('|')})$`);
}
