/** Formats the CLI's help pages. */

import { describeOtherGroups, everydayCommands } from '../dispatcher/help.ts';
import { type ArgumentSpec, type CommandSpec, type FlagSpec, namesOf } from './command-spec.ts';
import { type CommandTree, childrenOf } from './command-tree.ts';

const width = 80;

const ownLoginHint =
  'To change a secret without the bot, add --own-login or set CHATELAINE_OWN_LOGIN=1. This uses your own kubeconfig and Vault token.';

type Row = readonly [term: string, description: string];

/** Returns the page of `chatelaine --help`. */
export function everydayHelp({ root, commands }: CommandTree): string {
  const everyday = everydayCommands.flatMap((name) => commands.filter((each) => each.name === name));
  return page([
    wrap(`${root.summary}.`),
    ['Usage:', '  chatelaine COMMAND [flags]'],
    table('Everyday commands', everyday.map(commandRow)),
    table('Get started', [
      ['chatelaine playground', 'Try the bot against simulated servers'],
      ['chatelaine secret list', 'Look at your own cluster, without installing'],
      ['chatelaine try', 'Try the bot in your own Slack, without installing'],
      ['chatelaine init', 'Install the bot'],
    ]),
    wrap(ownLoginHint),
    wrap(describeOtherGroups()),
    [
      'Run "chatelaine help --all" for all commands, tools and exit codes.',
      'Run "chatelaine COMMAND --help" for details on a command.',
    ],
  ]);
}

/** Returns the page of `chatelaine help --all`. */
export function fullHelp(tree: CommandTree): string {
  const grouped = tree.groups.map((group) => [group.summary, childrenOf(tree, group.name)] as const);
  const others = tree.commands.filter((each) => !grouped.some(([, members]) => members.includes(each)));
  return page([
    wrap(`${tree.root.summary}.`),
    ['Usage:', '  chatelaine COMMAND [flags]', '  chatelaine [--config FILE]    Run the bot'],
    ...grouped.map(([title, members]) => table(title, members.map(commandRow))),
    table('Setup and tools', others.map(commandRow)),
    table('Flags', tree.root.flags.map(flagRow)),
    wrap(ownLoginHint),
    list('Examples', tree.root.examples),
    table('Exit codes', [
      ['0', 'Success'],
      ['1', 'The command failed or was refused'],
      ['2', 'Invalid arguments'],
      ['3', 'The command partly succeeded, or its result couldn’t be verified'],
    ]),
    ['Run "chatelaine COMMAND --help" for details on a command.'],
  ]);
}

/** Returns the page of a group, such as `chatelaine vault --help`. */
export function groupHelp(tree: CommandTree, { name, summary }: CommandSpec): string {
  return page([
    [`${summary}.`],
    ['Usage:', `  chatelaine ${name} COMMAND [flags]`],
    table('Commands', childrenOf(tree, name).map(commandRow)),
    [`Run "chatelaine ${name} COMMAND --help" for details on a command.`],
  ]);
}

export function commandHelp(spec: CommandSpec): string {
  const { summary, details = [], arguments: args = [], flags, valueTables = [], examples } = spec;
  const aliases = namesOf(spec).slice(1);
  return page([
    ...[`${summary}.`, ...details].map((paragraph) => wrap(paragraph)),
    ['Usage:', `  ${usageLine(spec)}`],
    list(
      'Aliases',
      aliases.map((alias) => `chatelaine ${alias}`),
    ),
    table(
      'Arguments',
      args.map(({ name, description }) => [name, description]),
    ),
    table('Flags', flags.map(flagRow)),
    ...valueTables.map(({ name, rows }) => table(`Values for ${name}`, rows)),
    list('Examples', examples),
  ]);
}

/** Explains a command's everyday flags, and only names the others. */
export function shortHelp(spec: CommandSpec): string {
  const rare = spec.flags.filter(({ isRare }) => isRare).map(({ name }) => `--${name}`);
  if (rare.length === 0) return commandHelp(spec);
  const flags = spec.flags.filter(({ isRare }) => !isRare);
  const valueTables = spec.valueTables?.filter(({ name }) => !rare.includes(name));
  return page([
    [commandHelp({ ...spec, flags, valueTables }).trimEnd()],
    [...wrap(`More flags: ${rare.join(', ')}.`), `Run "chatelaine help ${spec.name} --all" for details.`],
  ]);
}

function usageLine({ name, arguments: args = [], flags }: CommandSpec): string {
  const required = flags.filter((flag) => flag.required === true).map(longForm);
  return ['chatelaine', name, ...args.map(placeholder), ...required, '[flags]'].join(' ');
}

function placeholder({ name, isList, required }: ArgumentSpec): string {
  const text = isList === true ? `${name}...` : name;
  return required ? text : `[${text}]`;
}

function commandRow({ name, summary }: CommandSpec): Row {
  return [name, summary];
}

function flagRow(flag: FlagSpec): Row {
  return [`${flag.short === undefined ? '    ' : `-${flag.short}, `}${longForm(flag)}`, flag.description];
}

function longForm({ name, value, isNegatable }: FlagSpec): string {
  return `--${isNegatable === true ? '[no-]' : ''}${name}${value === undefined ? '' : ` ${value}`}`;
}

/** Joins the sections that aren't empty. */
function page(sections: readonly (readonly string[])[]): string {
  const texts = sections.filter((lines) => lines.length > 0).map((lines) => lines.join('\n'));
  return `${texts.join('\n\n')}\n`;
}

/** Formats a titled list. Long items aren't wrapped, so that they can be pasted into a shell. */
function list(title: string, items: readonly string[] = []): readonly string[] {
  return items.length === 0 ? [] : [`${title}:`, ...items.map((item) => `  ${item}`)];
}

function table(title: string, rows: readonly Row[]): readonly string[] {
  const indent = Math.max(0, ...rows.map(([term]) => term.length)) + 3;
  const lines = rows.flatMap(([term, description]) =>
    wrap(description, width - indent - 2).map((line, index) =>
      `${(index === 0 ? term : '').padEnd(indent)}${line}`.trimEnd(),
    ),
  );
  return list(title, lines);
}

export function wrap(text: string, maxLength = width): readonly string[] {
  const [first = '', ...words] = text.split(' ');
  const lines = [first];
  for (const word of words) {
    const joined = `${lines.at(-1)} ${word}`;
    if (joined.length > maxLength) lines.push(word);
    else lines[lines.length - 1] = joined;
  }
  return lines;
}
