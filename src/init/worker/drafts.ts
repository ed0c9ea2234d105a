/** Keeps the incomplete checks and issuers as comments in the chart's values. */

import { stringify } from 'yaml';
import { buildEntries, type ExistingEntries, type LeftOutEntry } from '../../discovery/entries.ts';
import {
  detectEol,
  findPair,
  lineStart,
  nodeAt,
  nodeStart,
  type PlainMap,
  parsesTo,
  plainDocuments,
  readDocuments,
} from '../../proposals/manifests/yaml.ts';
import { sanitise } from '../../terminal/render-card.ts';
import type { Checkout } from '../checkout.ts';
import { isBlockMap } from '../site/grow-yaml.ts';
import type { SitePlan, ValuesLocation } from '../site/site.ts';

export interface Draft {
  readonly entry: LeftOutEntry['entry'];
  readonly values: PlainMap;
}

const placeholder = 'FILL_IN';

/** Later runs and releases read this mark, so it must not change. */
const mark = 'init:incomplete';

const header = [
  `# Incomplete entries: run init again, or replace ${placeholder} and move the entry to the worker's lists.`,
  '# To decline one for good, delete the "# init" note at its end.',
];

/** Returns the entry as it would be written, with a placeholder in each missing field. */
export function draftValues(
  { finding, entry }: LeftOutEntry,
  existing: ExistingEntries,
): PlainMap | undefined {
  const blanks = (finding[entry]?.missing ?? []).map(({ field, choices }) => [
    field,
    choices === undefined ? placeholder : `${placeholder} ${choices.join(' or ')}`,
  ]);
  const { path = finding.path, type, ...fields } = Object.fromEntries(blanks);
  const proposal = { ...finding[entry], ...fields, missing: [] };
  const { checks, issuers } = buildEntries(
    [{ ...finding, path, check: undefined, issuer: undefined, [entry]: proposal }],
    { existing, isConfirmed: () => true },
  );
  const [values] = [...checks, ...issuers];
  return values && { ...values, ...(type !== undefined && { type }) };
}

/** A line is only a draft while it has both the note and a placeholder. Any other comment is the user's. */
function isDraft(line: string): boolean {
  return /^\s*#\s-/.test(line) && line.includes(mark) && line.includes(placeholder);
}

export function withoutDrafts(text: string): string {
  return text
    .split(/(?<=\n)/)
    .filter((line) => !isDraft(line) && !header.includes(line.trim()))
    .join('');
}

export function countDrafts({ files }: Checkout, { changes, values: { path } }: SitePlan): number {
  const text = changes.find((each) => each.path === path)?.text ?? files.get(path) ?? '';
  return text.split('\n').filter(isDraft).length;
}

/** Replaces the drafts in the planned values. Without `drafts`, the present ones stay. */
export function withDrafts(
  { files }: Checkout,
  plan: SitePlan,
  drafts: readonly Draft[] | undefined,
): SitePlan {
  if (drafts === undefined) return plan;
  const { path } = plan.values;
  const planned = plan.changes.find((each) => each.path === path);
  const before = planned?.text ?? files.get(path) ?? '';
  const text = insertAboveWorker(withoutDrafts(before), plan.values, drafts.flatMap(commentFor));
  if (text === before || !parsesTo(text, plainDocuments(before) ?? [])) return plan;
  const changes =
    planned === undefined
      ? [
          ...plan.changes,
          { path, text, why: 'updates the comments for incomplete entries', isEdit: true as const },
        ]
      : plan.changes.map((each) => (each === planned ? { ...each, text } : each));
  return { ...plan, changes };
}

/** Threat: a name from a team's variables, which nobody has confirmed, ends the comment or is run as a Helm template. */
function commentFor({ entry, values }: Draft): readonly string[] {
  const item = sanitise(stringify(values, { collectionStyle: 'flow', lineWidth: 0 }).trim());
  return item.includes('{{') ? [] : [`# - ${item}  # ${mark}-${entry}`];
}

function insertAboveWorker(
  text: string,
  { keys, documentIndex }: ValuesLocation & { readonly documentIndex?: number },
  comments: readonly string[],
): string {
  const [pair] = (readDocuments(text) ?? [])
    .filter((_, at) => at === (documentIndex ?? at))
    .map(({ contents }) => nodeAt(contents, ...keys.slice(0, -1)))
    .filter(isBlockMap)
    .flatMap((values) => findPair(values, 'worker') ?? []);
  if (pair === undefined || comments.length === 0) return text;
  const start = lineStart(text, nodeStart(pair.key));
  const indent = ' '.repeat(nodeStart(pair.key) - start);
  const lines = [...header, ...comments].map((line) => indent + line + detectEol(text));
  return text.slice(0, start) + lines.join('') + text.slice(start);
}
