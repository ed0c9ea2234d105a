/** Finds code that inspects the bot's own output, so that rewording or rearranging a message would change what the bot does. */

import { type CallExpression, type Node, Visitor } from 'oxc-parser';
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
    'src/features/pull-requests/manifests/new-app/remove-app.ts': 1,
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
    'src/engine/records/upgrade.ts': 1,
  },
  'read a shell command, which journals store as text': {
    'src/changes/entry/command.ts': 1,
    'src/core/cards/shell-command.ts': 1,
  },
  'only change how a text is shown': {
    'src/interfaces/slack/render/table.ts': 1,
    'src/features/init/interview/prompt.ts': 1,
    'src/features/pull-requests/edit-cards.ts': 1,
    'src/interfaces/slack/questions.ts': 1,
  },
};

/** How many times each file may inspect a card or a printed command, grouped by the reason. */
export const inspectOutput = {
  'read a command, a note or a button that is stored as text, also by earlier releases': {
    'src/core/cards/shell-command.ts': 2,
    'src/features/migrate/convert-proposal.ts': 1,
    'src/interfaces/slack/answer/button.ts': 2,
    'src/interfaces/slack/questions.ts': 1,
    'src/engine/records/upgrade.ts': 1,
    'src/repository/notes.ts': 1,
  },
  'add a flag to a command in an error’s text, unless it already has the flag': {
    'src/interfaces/dispatcher/plan/review.ts': 1,
  },
  'leave out an exact repeat of a line, a note or a button': {
    'commands/secret/status/work.ts': 1,
    'src/app/own-login/screen.ts': 1,
    'src/features/pull-requests/watch/phases/editing.ts': 1,
  },
  'only change how a text is shown': {
    'src/interfaces/slack/render/table.ts': 1,
    'commands/secret/status/delivery.ts': 1,
    'commands/vault/doctor/cards.ts': 1,
    'src/interfaces/slack/forms/build.ts': 1,
    'src/interfaces/terminal/command-spec.ts': 1,
    'src/workflows/rotation/staged/cards.ts': 1,
  },
  'read something else that has the same name': {
    'src/adapters/clients/git/pull-requests.ts': 1,
    'src/app/own-login/conversation.ts': 1,
    'src/app/value-file.ts': 1,
    'src/changes/checks/role-checks.ts': 2,
    'src/interfaces/dispatcher/plan/cards.ts': 1,
    'src/interfaces/slack/receive/listeners.ts': 1,
    'src/worker/issuers/types/aws-iam.ts': 1,
    'src/workflows/health/confirmation-note.ts': 2,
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
      const [subject, pattern] = searchOf(node);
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

/** The lists whose order is only a matter of layout. */
const layoutNames = /^(?:actions|buttons)$/;

/** The variables and fields that hold a card, a part of one, or a printed command. */
const outputNames = /^(?:card|lines|notes?|warnings?|details|label|title)$/;

/** The fields that hold a step's text or a printed command. Variables with these names hold all kinds of text. */
const outputFields = /^(?:text|line|command)$/;

const outputRenderers = /^(?:plainText|textWithCommands|storedText|render[A-Z]\w*)$/;

/** The lists of words that a user typed. */
const typedWords = /^(?:words|typed|rest|options)$/;

/** A flag, or a command of this program. */
const commandSyntax = /(?:^| )--(?:[a-z]{2}|\(\?:)|chatelaine /;

/** Returns each expression that picks a button by its position, searches or compares output, or parses a command. */
export function outputInspections({ parsed, text }: Source): readonly string[] {
  const found: Node[] = [];
  const constants = new Map<string, Node>();
  new Visitor({
    VariableDeclarator({ id, init }) {
      if (id.type === 'Identifier' && init) constants.set(id.name, init);
    },
  }).visit(parsed.program);
  const resolve = (node: Node | undefined): Node | undefined =>
    (node?.type === 'Identifier' && constants.get(node.name)) || node;
  const isOutput = (node: Node | undefined): boolean => isRendered(node) || isRendered(resolve(node));
  new Visitor({
    MemberExpression(node) {
      if (node.computed && node.property.type === 'Literal' && isLayout(node.object)) found.push(node);
    },
    VariableDeclarator(node) {
      if (node.id.type === 'ArrayPattern' && isLayout(node.init)) found.push(node);
    },
    Property(node) {
      const value = node.value.type === 'AssignmentPattern' ? node.value.left : node.value;
      if (value.type === 'ArrayPattern' && isLayout(node.key)) found.push(node);
    },
    CallExpression(node) {
      const { callee, arguments: args } = node;
      const method = nameOf(callee);
      const [subject, pattern] = searchOf(node);
      const literal = literalOf(resolve(pattern));
      const picksButton = method === 'at' && callee.type === 'MemberExpression' && isLayout(callee.object);
      const compares = ['includes', 'has', 'isDeepStrictEqual'].includes(method) && args.some(isOutput);
      const splitsLine = method === 'split' && literal === ' ' && nameOf(subject) === 'line';
      const parsesCommand = commandSyntax.test(literal) && !typedWords.test(nameOf(subject));
      // A file has a `text` too, and a list may have its own `replace`.
      const searchesOutput =
        isOutput(subject) &&
        nameOf(unwrap(subject)) !== 'text' &&
        pattern?.type !== 'ArrowFunctionExpression';
      if (picksButton || compares || splitsLine || parsesCommand || searchesOutput) found.push(node);
    },
    BinaryExpression(node) {
      const sides = [node.left, node.right];
      const namesLabel = sides.some((each) => nameOf(unwrap(each)) === 'label') && sides.some(literalOf);
      if (node.operator.endsWith('==') && (namesLabel || sides.every(isOutput))) found.push(node);
    },
  }).visit(parsed.program);
  return found.map(({ start, end }) => text.slice(start, end).replace(/\s+/g, ' '));
}

/** Returns what a call searches, and what it searches for. */
function searchOf({ callee, arguments: args }: CallExpression): readonly (Node | undefined)[] {
  if (callee.type !== 'MemberExpression') return [];
  const method = nameOf(callee);
  if (searches.has(method)) return [callee.object, args[0]];
  return ['test', 'exec'].includes(method) ? [args[0], callee.object] : [];
}

/** Looks through `a?.b`, `(a)` and `a ?? b`. */
function unwrap(node: Node | null | undefined): Node | undefined {
  if (node?.type === 'ChainExpression' || node?.type === 'ParenthesizedExpression')
    return unwrap(node.expression);
  return node?.type === 'LogicalExpression' ? unwrap(node.left) : (node ?? undefined);
}

function isLayout(node: Node | null | undefined): boolean {
  return layoutNames.test(nameOf(unwrap(node)));
}

function isRendered(wrapped: Node | undefined): boolean {
  const node = unwrap(wrapped);
  if (node?.type !== 'CallExpression')
    return (
      outputNames.test(nameOf(node)) || (node?.type === 'MemberExpression' && outputFields.test(nameOf(node)))
    );
  const name = nameOf(node.callee);
  return name === 'stringify' ? isRendered(node.arguments[0]) : outputRenderers.test(name);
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
