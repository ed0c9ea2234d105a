/** Keeps the incomplete checks and issuers as comments in the chart's values. */

import { createHash } from 'node:crypto';
import { stringify } from 'yaml';
import { sanitise } from '../../../core/sanitize.ts';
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
} from '../../../repository/yaml.ts';
import type { Checkout } from '../checkout.ts';
import {
  buildEntries,
  type CheckEntry,
  type ExistingEntries,
  type IssuerValues,
  type LeftOutEntry,
} from '../discovery/entries.ts';
import type { ConfirmReason } from '../discovery/finding.ts';
import { describeConfirmReason } from '../discovery/wording.ts';
import { isBlockMap } from '../site/grow-yaml.ts';
import type { SitePlan, ValuesLocation } from '../site/site.ts';

export interface Draft {
  readonly entry: LeftOutEntry['entry'];
  readonly values: PlainMap;
  readonly reasons: readonly ConfirmReason[];
}

export const placeholder = 'FILL_IN';

/** Later runs and releases read this mark and the checksum after it, so they must not change. */
const mark = 'init:incomplete';

const header = [
  `# Incomplete entries: run init again, or replace ${placeholder} and move the entry to the worker's lists.`,
  '# To decline one for good, delete the "# init" note at its end.',
];

/** Two issuers only share a name if they are known to be at the same server. `file` is the text of the values. */
export function buildDrafts(
  incomplete: readonly LeftOutEntry[],
  existing: ExistingEntries,
  file: string,
): readonly (Draft & Pick<LeftOutEntry, 'finding'>)[] {
  const reserve = (name: string) => ({ name, type: '', entries: [] });
  const edited = userComments(file).match(/(?<=\bname:\s)[\w-]+/g) ?? [];
  const issuers = [...(existing.issuers ?? []), ...edited.map(reserve)];
  return incomplete.flatMap((each) => {
    const { finding, entry } = each;
    const values = draftValues(each, { ...existing, issuers });
    if (values === undefined) return [];
    if ('name' in values)
      issuers.push(values.url?.includes(placeholder) ? reserve(values.name) : { ...values, entries: [] });
    return { finding, entry, values: { ...values }, reasons: finding[entry]?.confirm ?? [] };
  });
}

/** Returns the entry as it would be written, with a placeholder in each missing field. */
function draftValues(
  { finding, entry }: LeftOutEntry,
  existing: ExistingEntries,
): CheckEntry | IssuerValues | undefined {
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

function withChecksum(comment: string): string {
  return `${comment} (${createHash('sha256').update(comment).digest('hex').slice(0, 8)})`;
}

/** A line is only a draft while it is as `init` wrote it. Any other comment is the user's. */
function isDraft(line: string): boolean {
  const comment = line.trim();
  return comment.includes(mark) && comment === withChecksum(comment.slice(0, comment.lastIndexOf(' ')));
}

/** An edited draft is returned without its note, whose words could be mistaken for a key. */
export function userComments(text: string): string {
  return (withoutDrafts(text).match(/^[ \t]*#.*/gm) ?? []).map((line) => line.split(mark)[0]).join('\n');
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
function commentFor({ entry, values, reasons }: Draft): readonly string[] {
  const item = sanitise(stringify(values, { collectionStyle: 'flow', lineWidth: 0 }).trim());
  const note = [`${mark}-${entry}`, ...reasons.map(describeConfirmReason)].join(' ');
  return item.includes('{{') ? [] : [withChecksum(`# - ${item}  # ${note}`)];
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
