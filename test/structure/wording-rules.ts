/** Finds code that inspects the bot's own wording, so that rewording a message would change what the bot does. */

import { type Node, Visitor } from 'oxc-parser';
import type { Source } from './read-source.ts';

/** How many searches each file may have, grouped by why they don't depend on a sentence that could be reworded. */
export const searchText = {
  'read the text of another program': {
    'src/adapters/clients/git/errors.ts': 1,
    'src/adapters/clients/git/pull-requests.ts': 1,
    'src/adapters/clients/http.ts': 1,
    'src/adapters/clients/kubernetes/errors.ts': 4,
    'src/adapters/clients/vault/access.ts': 1,
    'src/adapters/clients/vault/raft.ts': 1,
    'src/features/init/checkout.ts': 3,
    'src/adapters/argo-cd/new-directories.ts': 1,
    'src/adapters/argo-cd/sync-progress.ts': 2,
    'src/adapters/databases/operators.ts': 1,
    'src/adapters/external-secrets/user-pair.ts': 1,
    'src/adapters/external-secrets/sync/rules.ts': 1,
    'src/adapters/workloads/pod.ts': 2,
    'src/repository/formatting.ts': 1,
    'src/worker/logins/protocols/s3.ts': 1,
  },
  'read what a user typed': {
    'src/core/pasted-keys.ts': 1,
    'src/core/typed-time.ts': 1,
    'src/workflows/health/confirmation-note.ts': 2,
  },
  'read a format that earlier releases stored': {
    'src/features/init/site/helm.ts': 1,
    'src/features/migrate/convert-proposal.ts': 3,
    'src/repository/notes.ts': 1,
  },
  'read a shell command, which journals store as text': {
    'src/changes/entry/command.ts': 1,
    'src/core/cards/shell-command.ts': 2,
    'src/interfaces/terminal/own-context.ts': 2,
  },
  'only change how a text is shown': {
    'src/features/init/interview/prompt.ts': 1,
    'src/features/pull-requests/edit-cards.ts': 1,
    'src/interfaces/slack/answer/button.ts': 1,
  },
};

const searches = new Set([
  'startsWith',
  'endsWith',
  'includes',
  'indexOf',
  'match',
  'matchAll',
  'search',
  'split',
  'replace',
  'replaceAll',
]);

/** The variables and fields that hold the bot's sentences. */
const wordingNames = /^(?:why|problem|activity|advice|says|title|evidence|fix|what|clause|note|explanation)$/;

/** The functions that return them. */
const renderers = /^(?:describe[A-Z]\w*|plainText|sentence|capitalise|clauseOf)$/;

/** A word next to a space, as in `It `, ` because` or `not (?:restarted`. */
const english = /(?<!\\)\b[A-Za-z][a-z’]+ | [a-z’]{2,}\b/;

/** Returns each expression that searches a sentence, searches for English words, or compares a sentence with a text. */
export function wordingInspections({ parsed, text }: Source): readonly string[] {
  const found: Node[] = [];
  new Visitor({
    CallExpression(node) {
      const { callee, arguments: args } = node;
      if (callee.type !== 'MemberExpression') return;
      const method = nameOf(callee);
      const [subject, pattern] = searches.has(method)
        ? [callee.object, args[0]]
        : ['test', 'exec'].includes(method)
          ? [args[0], callee.object]
          : [];
      if (isWording(subject) || english.test(literalOf(pattern))) found.push(node);
    },
    BinaryExpression(node) {
      const sides = [node.left, node.right];
      if (
        node.operator.endsWith('==') &&
        sides.some(isWording) &&
        sides.some((each) => literalOf(each).includes(' '))
      )
        found.push(node);
    },
  }).visit(parsed.program);
  return found.map(({ start, end }) => text.slice(start, end).replace(/\s+/g, ' '));
}

function isWording(node: Node | undefined): boolean {
  if (node?.type === 'ChainExpression') return isWording(node.expression);
  if (node?.type === 'LogicalExpression') return isWording(node.left);
  if (node?.type !== 'CallExpression') return wordingNames.test(nameOf(node));
  // Looks through calls such as `why.toLowerCase()`.
  return node.callee.type === 'MemberExpression'
    ? isWording(node.callee.object)
    : renderers.test(nameOf(node.callee));
}

function nameOf(node: Node | undefined): string {
  if (node?.type === 'MemberExpression') return nameOf(node.property);
  return node?.type === 'Identifier' ? node.name : '';
}

function literalOf(node: Node | undefined): string {
  if (node?.type === 'TemplateLiteral') return node.quasis.map(({ value }) => value.raw).join('{}');
  if (node?.type !== 'Literal') return '';
  if ('regex' in node) return node.regex.pattern;
  return typeof node.value === 'string' ? node.value : '';
}
