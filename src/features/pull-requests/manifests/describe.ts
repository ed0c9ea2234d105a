/** Writes the description of a proposed change for the Git host. */

import { formatFullName } from '../../../core/names/locate.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { Category, ProposalFacts, ProposalText } from '../../../repository/manifests.ts';
import { describeNote } from '../../../repository/notes.ts';
import { defuse, escapeMarkdown, inCode, toOneLine } from './escape.ts';
import { withTrailers } from './trailers.ts';

/** Returns the pull request's title and body, and the commit message. The result is deterministic. */
export function describeProposal(facts: ProposalFacts): ProposalText {
  const title = proposalTitle(facts);
  return {
    title,
    body: `${[opening(facts), factTable(facts), ...keyTable(facts), ...noteList(facts), reviewList(facts)].join('\n\n')}\n`,
    message: commitMessage({ ...facts, title }),
  };
}

type CommitFacts = Pick<
  ProposalFacts,
  'reason' | 'requestedBy' | 'requestId' | 'operation' | 'generatedBy'
> & { readonly title: string };

export function commitMessage(facts: CommitFacts): string {
  return withTrailers(
    { subject: facts.title, ...(facts.reason !== undefined && { body: defuse(facts.reason) }) },
    {
      'Requested-by': `${defuse(facts.requestedBy.name, 80)} (${facts.requestedBy.id})`,
      'Request-Id': facts.requestId,
      'Chatelaine-Operation': facts.operation,
      'Chatelaine-Version': facts.generatedBy,
    },
  );
}

function proposalTitle({ change, cluster, target, keys, category, plan }: ProposalFacts): string {
  const name = formatFullName({ focus: cluster }, target);
  const named = keysInTitle(keys);
  if (change === 'new') return `Add the ${category === 'certificate' ? 'certificate' : 'secret'} ${name}`;
  if (change === 'add') return `Add ${named} to the secret ${name}`;
  if (change === 'edit')
    return `Replace ${named} in ${plan.object.kind === 'File' ? plan.object.path : `the secret ${name}`}`;
  if (change === 'overlap') return `Switch ${name} to two alternating database users`;
  if (change === 'adopt') return `Set the database password from ${named} in the secret ${name}`;
  return named === '' ? `Remove the secret ${name}` : `Remove ${named} from the secret ${name}`;
}

function keysInTitle([first, ...more]: ProposalFacts['keys'] = []): string {
  return first === undefined ? '' : `${first.key}${more.length > 0 ? ` and ${more.length} more` : ''}`;
}

function opening({ requestedBy, reason, path, change }: ProposalFacts): string {
  const requester = `**${escapeMarkdown(requestedBy.name, 80)}** (${inCode(requestedBy.id)}) requested this change through Chatelaine.`;
  const why =
    reason === undefined || toOneLine(reason) === ''
      ? 'No reason was given.'
      : `Reason: ${escapeMarkdown(reason)}`;
  return `${requester} ${why}\n\nThis pull request contains no plaintext secret values.${path === undefined ? '' : valueSentences[change]}`;
}

const generatedAfterMerge =
  ' The values are written to Vault only after the merge, so you can safely close it. You can also edit it: the merged ExternalSecret decides which values are written, and where.';

/** For each kind of change, the sentence that explains what happens to the values in Vault. */
const valueSentences: Readonly<Record<ProposalFacts['change'], string>> = {
  new: generatedAfterMerge,
  add: generatedAfterMerge,
  adopt: ' The password doesn’t change. After the merge, a rotation updates both the app and the database.',
  overlap: ' The database doesn’t change. Apps switch to the first of the two users at their next restart.',
  remove: '',
  edit: '',
};

function factTable({ category, cluster, plan, path, readers, dnsNames, requestId }: ProposalFacts): string {
  const { object } = plan;
  const isObject = object.kind !== 'File';
  const rows: readonly (readonly [string, string | undefined])[] = [
    ['Cluster', cluster],
    ['Category', category],
    ['Object', isObject ? `${object.kind} ${inCode(formatObjectName(object.target))}` : undefined],
    ['Files', codeList(plan.files.map(({ path }) => path))],
    ['Kubernetes Secret', isObject ? inCode(object.secret) : undefined],
    ['Vault path', path === undefined ? undefined : inCode(path)],
    ['Already read by', codeList(readers?.map(formatObjectName))],
    ['DNS names', codeList(dnsNames)],
    ['Request', inCode(requestId)],
  ];
  return table(
    ['', ''],
    rows.flatMap(([name, text]) => (text === undefined ? [] : [[name, text]])),
  );
}

function codeList(names: readonly string[] | undefined): string | undefined {
  if (names === undefined) return undefined;
  return names.length === 0 ? 'nothing' : names.map(inCode).join(', ');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), `|${head.map(() => '---').join('|')}|`, ...rows.map(line)].join('\n');
}

function keyTable({ keys = [] }: ProposalFacts): readonly string[] {
  if (keys.length === 0) return [];
  const rows = keys.map(({ key, made }) => [inCode(key), made === undefined ? '' : escapeMarkdown(made)]);
  return [table(['Key', 'Source of the value'], rows)];
}

function noteList({ plan }: ProposalFacts): readonly string[] {
  if (plan.notes.length === 0) return [];
  return [`Notes:\n${plan.notes.map((each) => `- ${escapeMarkdown(describeNote(each), 500)}`).join('\n')}`];
}

const encryptedCheck = 'the file is encrypted only to your own age recipients';

const certificateCheck = 'you control the DNS names, and the cert-manager Issuer is correct';

const checksByChange: Readonly<Record<ProposalFacts['change'], readonly string[]>> = {
  new: ['the app expects this Secret name in this namespace', 'the Vault path belongs to this app'],
  add: ['the app that reads the Secret should have access to this key', 'the Vault path belongs to this app'],
  adopt: [
    'the app logs in to this database with this user and password, because the database applies the password after the merge',
  ],
  overlap: [
    'both users have the same database privileges, and share ownership of the objects that either creates',
  ],
  edit: [encryptedCheck],
  remove: [
    'nothing still needs it. After the merge, a Vault path that only this secret used is soft-deleted, and can be restored',
  ],
};

function reviewList({ change, category, keys = [] }: ProposalFacts): string {
  const byCategory: Partial<Record<Category, readonly string[]>> = {
    bootstrap: [encryptedCheck],
    certificate: [certificateCheck],
  };
  const wholeChecks = byCategory[category] === undefined ? checksByChange.remove : ['nothing still needs it'];
  const removalChecks = keys.length === 0 ? wholeChecks : ['no app still needs the removed keys'];
  const categoryChecks =
    change === 'remove' ? removalChecks : (byCategory[category] ?? checksByChange[change]);
  const list = [...categoryChecks, 'no unexpected files change, and you know why the change was requested'];
  return `Before you approve, check that:\n${list.map((each) => `- ${each}`).join('\n')}`;
}
