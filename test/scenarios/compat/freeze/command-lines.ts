/* Generates command lines that together use every command, alias, argument and choice. */
import { type CommandArgument, type CommandSyntax, listCommands, parseLine } from '../support/product.ts';
import type { CommandSample, Samples } from '../support/releases.ts';

/** Valid values for the arguments that don't accept just any word. */
const sampleValues: Readonly<Record<string, readonly string[]>> = {
  target: ['media/app'],
  length: ['32'],
  version: ['1'],
  before: ['2026-01-01T00:00:00Z'],
  every: ['90d', '12w', 'never'],
  since: ['12h', '7d'],
  cancel: ['0123abcd'],
  answer: ['0123abcd-cancel'],
  by: ['U0ADA0001'],
  for: ['1h'],
  role: ['database/readonly'],
  dns: ['web.example.org'],
  properties: ['one two'],
  reason: ['two words'],
  plan: ['0123456789ab'],
  provide: ['0123456789ab'],
  source: ['one=enter', 'one=hex:64'],
  from: ['2'],
  expires: ['2099-01-01', '90d', 'never'],
  renewUrl: ['https://example.org/tokens', 'none'],
  pullRequest: ['42'],
  commit: ['0123456789abcdef0123456789abcdef01234567'],
  workload: ['deployment/web'],
  set: ['kv/media/app/user=not-secret'],
};

/** Throws if the current code refuses one of the lines. */
export function sampleCommands(): Samples['commands'] {
  const lines = listCommands().flatMap(linesOf);
  const refused = lines.filter((line) => parseLine(line) === undefined);
  if (refused.length > 0) throw new Error(`Add valid values to sampleValues for:\n${refused.join('\n')}`);
  return Object.fromEntries(lines.map((line) => [line, parseLine(line) as CommandSample]));
}

function linesOf(command: CommandSyntax): readonly string[] {
  const shortest = lineWith(command, {});
  const family = command.name.split(' ')[0];
  return [
    shortest,
    ...command.aliases.map((alias) => shortest.replace(command.name, `${family} ${alias}`)),
    ...command.args.flatMap((argument) =>
      valuesOf(argument).flatMap((value) => {
        const line = lineWith(command, { ...prerequisitesOf(argument), [argument.key]: value });
        const hasKeyword = command.keywords.includes(argument.key);
        return hasKeyword ? [line, line.replace(`--${argument.flag}`, argument.flag)] : [line];
      }),
    ),
  ];
}

function valuesOf({ key, isSwitch, choices }: CommandArgument): readonly string[] {
  if (isSwitch) return ['yes', 'no'];
  return choices.length > 0 ? choices : (sampleValues[key] ?? ['word']);
}

function prerequisitesOf({ onlyWith }: CommandArgument): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(Object.entries(onlyWith).map(([key, values]) => [key, values[0]]));
}

function lineWith(command: CommandSyntax, chosen: Readonly<Record<string, string | undefined>>): string {
  const values: Readonly<Record<string, string | undefined>> = {
    ...dependentArguments(command.name, chosen),
    ...Object.fromEntries(
      command.args.filter((each) => each.isRequired).map((each) => [each.key, valuesOf(each)[0]]),
    ),
    ...chosen,
  };
  const flags = command.args.flatMap(({ key, flag, isSwitch }) => {
    const value = values[key];
    if (value === undefined || command.positional.includes(key)) return [];
    return isSwitch ? `--${value === 'no' ? 'no-' : ''}${flag}` : `--${flag} ${value}`;
  });
  return [command.name, ...command.positional.flatMap((key) => values[key] ?? []), ...flags].join(' ');
}

/** Arguments that a command needs although its schema calls them optional. */
function dependentArguments(
  command: string,
  {
    category,
    sharedDatabase,
    reopen,
    ownValue,
    rereads,
    forgetAnswers,
    workload,
    variable,
  }: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string>> {
  if (command === 'secret policy' && (rereads !== undefined || forgetAnswers === 'yes')) return {};
  if (command === 'secret policy' && (ownValue ?? workload ?? variable) !== undefined)
    return { ownValue: 'yes', workload: 'deployment/web', variable: 'word' };
  if (command === 'secret policy')
    return { properties: 'one', every: '30d', ...(sharedDatabase && { location: 'vault-only' }) };
  if (command === 'secret dismiss') return reopen === 'yes' ? {} : { reason: 'word' };
  if (command !== 'secret new') return {};
  return category === 'certificate' ? { dns: 'web.example.org' } : { properties: 'one' };
}
