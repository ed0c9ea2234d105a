/** Writes the description of a proposed change for the Git host. */

import { formatObjectName } from '../../core/names.ts';
import { defuse, escapeMarkdown, inCode, toOneLine } from './escape.ts';
import type { Category, ProposalFacts, ProposalText } from './manifests.ts';
import { withTrailers } from './trailers.ts';

/** Returns the pull request's title and body, and the commit message. The result is deterministic. */
export function describeProposal(facts: ProposalFacts): ProposalText {
  const title = proposalTitle(facts);
  return {
    title,
    body: `${[opening(facts), factTable(facts), ...propertyTable(facts), ...noteList(facts), reviewList(facts)].join('\n\n')}\n`,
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

function proposalTitle({ change, target, properties, category }: ProposalFacts): string {
  const name = formatObjectName(target);
  const [first, ...more] = properties ?? [];
  const named =
    first === undefined ? '' : `${first.property}${more.length > 0 ? ` and ${more.length} more` : ''}`;
  if (change === 'new') return `Add the ${category === 'certificate' ? 'certificate' : 'secret'} ${name}`;
  if (change === 'add') return `Add ${named} to the secret ${name}`;
  if (change === 'overlap') return `Have ${name} log in as one of two database users in turn`;
  if (change === 'adopt') return `Have the database take ${named} from the secret ${name}`;
  return named === '' ? `Remove the secret ${name}` : `Remove ${named} from the secret ${name}`;
}

function opening({ requestedBy, reason, path, change }: ProposalFacts): string {
  const requester = `**${escapeMarkdown(requestedBy.name, 80)}** (${inCode(requestedBy.id)}) asked Chatelaine for this.`;
  const why =
    reason === undefined || toOneLine(reason) === ''
      ? 'No reason was given.'
      : `Why, in their words: ${escapeMarkdown(reason)}`;
  return `${requester} ${why}\n\nNo value is in here, nor in any file of it.${path === undefined ? '' : valueSentences[change]}`;
}

const generatedAfterMerge = ' Its values are made after the merge; closing this leaves nothing behind.';

/** For each kind of change, the sentence that explains what happens to the values in Vault. */
const valueSentences: Readonly<Record<ProposalFacts['change'], string>> = {
  new: generatedAfterMerge,
  add: generatedAfterMerge,
  adopt: ' The password stays as it is; from then on it can be rotated on both sides at once.',
  overlap: ' The database stays as it is; apps get the first of the two users at their next restart.',
  remove: '',
};

function factTable({ category, plan, path, readers, dnsNames, requestId }: ProposalFacts): string {
  const { object } = plan;
  const rows: readonly (readonly [string, string | undefined])[] = [
    ['Category', category],
    ['Object', `${object.kind} ${inCode(formatObjectName(object.target))}`],
    ['Files', codeList(plan.files.map(({ path }) => path))],
    ['Kubernetes Secret', inCode(object.secret)],
    ['Path in Vault', path === undefined ? undefined : inCode(path)],
    ['Read already by', codeList(readers?.map(formatObjectName))],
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

function propertyTable({ properties = [] }: ProposalFacts): readonly string[] {
  if (properties.length === 0) return [];
  const rows = properties.map(({ property, made }) => [
    inCode(property),
    made === undefined ? '' : escapeMarkdown(made),
  ]);
  return [table(['Property', 'How its value is made'], rows)];
}

function noteList({ plan }: ProposalFacts): readonly string[] {
  if (plan.notes.length === 0) return [];
  return [`Look at this as well:\n${plan.notes.map((each) => `- ${escapeMarkdown(each, 500)}`).join('\n')}`];
}

const encryptedCheck = 'the file is encrypted to your own age recipients, and to no other';

const certificateCheck = 'the DNS names are yours, and the issuer is the one you want';

const checksByChange: Readonly<Record<ProposalFacts['change'], readonly string[]>> = {
  new: [
    'the namespace, and the Secret’s name, are where the app looks',
    'the path in Vault is this app’s own',
  ],
  add: ['the app that reads the Secret should see this property', 'the path in Vault is this app’s own'],
  adopt: [
    'the app logs in to this database as this user, with this password: the database gets it again after the merge',
  ],
  overlap: ['both users may do the same in the database, and own what either makes'],
  remove: [
    'nothing needs it any more: what only it used in Vault is deleted after the merge, so that a person can bring it back',
  ],
};

function reviewList({ change, category }: ProposalFacts): string {
  const byCategory: Partial<Record<Category, readonly string[]>> = {
    bootstrap: [encryptedCheck],
    certificate: [certificateCheck],
  };
  const categoryChecks =
    change === 'remove' ? checksByChange.remove : (byCategory[category] ?? checksByChange[change]);
  const list = [...categoryChecks, 'only the files named above change, and you know why it was asked for'];
  return `Before you approve, see that\n${list.map((each) => `- ${each}`).join('\n')}`;
}
