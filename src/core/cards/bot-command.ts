/** Defines the bot's own commands as data, for buttons and for messages that suggest a command. */

import { quoteWord } from '../sanitize.ts';

/**
 * The input type of each command's schema, by command name. Every file in commands/ adds its own entry, so the
 * compiler checks a suggestion against the schema although this directory can't import it.
 */
export interface CommandArguments {
  'secret help': { readonly all?: boolean };
  'vault help': object;
}

/** The commands of a feature that other code suggests. That code must also compile without the feature. */
type FeatureCommand =
  'secret adopt' | 'secret classify' | 'secret remove' | 'vault readiness' | 'vault snapshot';

export type CommandName = keyof CommandArguments | FeatureCommand;

type ArgumentsOf<Name> = Name extends keyof CommandArguments ? CommandArguments[Name] : Arguments;

/** The arguments that are written without a flag, in the order in which they appear on a command line. */
export const positionalArguments = [
  'target',
  'scope',
  'scopes',
  'namespace',
  'replica',
  'item',
  'property',
  'properties',
] as const;

type ArgumentValue = string | number | boolean | readonly string[] | undefined;

type Arguments = Readonly<Record<string, ArgumentValue>>;

/** A word in capitals stands for something that the user fills in: `--version N`. */
type Suggested<Value> = Value extends boolean | undefined
  ? Value
  : Value extends readonly unknown[]
    ? readonly string[]
    : Value | Uppercase<string>;

/** Any argument can be left out, because Slack asks for a missing one in a form. */
export type SuggestedArguments<Name extends CommandName> = {
  readonly [Key in keyof ArgumentsOf<Name>]?: Suggested<ArgumentsOf<Name>[Key]>;
} & { readonly help?: true; readonly dryRun?: boolean };

/** A command with its slash, under its default name, which may differ from its name in Slack. */
export type CommandLine = `/${string}` & { readonly brand: 'CommandLine' };

/** One of the bot's commands with its arguments. It can be a part of a text, or the command of a button. */
export class BotCommand {
  /** The only field that is stored with a text. */
  readonly command: CommandLine;
  readonly #start: string;
  readonly #args: Arguments;

  /** `start` is a command's name, or a whole line if only that is known. */
  constructor(start: string, args: Arguments = {}) {
    this.#start = start;
    this.#args = args;
    this.command = `/${[start, ...wordsOf(args)].join(' ')}` as CommandLine;
  }

  /** Such as `secret status`. */
  get name(): string {
    return this.#start.split(' ', 2).join(' ');
  }

  get args(): Arguments {
    return this.#args;
  }

  /** The command without its slash, as a button stores it. It never contains a secret value. */
  get line(): string {
    return this.command.slice(1);
  }

  /** Sets arguments that many commands share. */
  with(args: {
    target?: string;
    vault?: string;
    plan?: string;
    dryRun?: boolean;
    ownLogin?: true;
    rollback?: false;
  }): BotCommand {
    return new BotCommand(this.#start, { ...this.#args, ...args });
  }
}

export function botCommand<Name extends CommandName>(
  name: Name,
  args?: NoInfer<SuggestedArguments<Name>>,
): BotCommand {
  return new BotCommand(name, args);
}

/** For a line that only exists as text, such as one from a record, a pressed button or the help. */
export function commandFromLine(line: string): BotCommand {
  return new BotCommand(line);
}

/** Returns the flag for a schema's key, without its dashes: `dry-run`. */
export function flagName(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function wordsOf(args: Arguments): readonly string[] {
  const words = (value: ArgumentValue): readonly string[] =>
    [value ?? []].flat().map((each) => quoteWord(String(each)));
  const flags = Object.entries(args).flatMap(([key, value]) => {
    if (positionalArguments.some((each) => each === key)) return [];
    if (typeof value === 'boolean') return [`--${value ? '' : 'no-'}${flagName(key)}`];
    return words(value).map((word) => `--${flagName(key)} ${word}`);
  });
  return [...positionalArguments.flatMap((key) => words(args[key])), ...flags];
}
