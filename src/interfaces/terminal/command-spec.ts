/** Describes commands and flags as the CLI presents them. The help and the shell completions are built from this. */

import { capitalise, plainText } from '../../core/cards/card.ts';
import { withShownName } from '../../core/cards/command-names.ts';
import { renderBotCommands } from '../../core/cards/commands.ts';
import { type FormField, fieldsOf } from '../dispatcher/arguments/fields.ts';
import { subjectOf } from '../dispatcher/arguments/namespace-flag.ts';
import type { Command } from '../dispatcher/command.ts';
import {
  aliasesOf,
  hasExplainedChoices,
  helpParagraphs,
  rareFlags,
  summariseField,
} from '../dispatcher/help.ts';
import { outputFormats } from './command-line.ts';
import { supportsExitCodeFlag } from './exit-code-flag.ts';
import { worksWithOwnLogin } from './own-login.ts';
import { worksReadOnly } from './read-only-commands.ts';

export interface CommandSpec {
  /** The name without the program: `secret rotate`. */
  readonly name: string;
  /** Alternatives for the last word of the name. */
  readonly aliases?: readonly string[];
  readonly summary: string;
  /** Paragraphs for the command's help. */
  readonly details?: readonly string[];
  readonly arguments?: readonly ArgumentSpec[];
  readonly flags: readonly FlagSpec[];
  readonly valueTables?: readonly ValueTable[];
  /** Complete shell commands. */
  readonly examples?: readonly string[];
}

/** Explains each value that an argument or flag accepts. */
interface ValueTable {
  /** `CHECK` or `--kind`. */
  readonly name: string;
  readonly rows: readonly (readonly [value: string, meaning: string])[];
}

export interface ArgumentSpec {
  /** The placeholder: `SECRET`. */
  readonly name: string;
  readonly description: string;
  readonly required: boolean;
  readonly isList?: boolean;
  readonly choices?: readonly string[];
}

export interface FlagSpec {
  /** The long name without dashes. */
  readonly name: string;
  readonly short?: string;
  readonly description: string;
  /** The placeholder for the value. Absent for a switch. `FILE` and `DIRECTORY` are completed as paths. */
  readonly value?: string;
  readonly choices?: readonly string[];
  readonly required?: boolean;
  /** Whether the switch also has a `--no-` form. */
  readonly isNegatable?: boolean;
  /** Whether the help only explains the flag with `--all`. */
  readonly isRare?: boolean;
  /** Whether the shells complete names from the cluster, for its value and for the arguments of its command. */
  readonly completesNames?: boolean;
}

export const helpFlag: FlagSpec = { name: 'help', short: 'h', description: 'Show help' };

export const configFlag: FlagSpec = {
  name: 'config',
  value: 'FILE',
  description: 'Configuration file (default: $CHATELAINE_CONFIG, or ./chatelaine.yaml)',
};

const clusterFlagSpecs: readonly FlagSpec[] = [
  {
    name: 'kubeconfig',
    value: 'FILE',
    description: 'Kubeconfig to use if there is no configuration file (default: as for kubectl)',
  },
  {
    name: 'context',
    value: 'NAME',
    description: 'Context to use if there is no configuration file (default: the current one)',
  },
];

const ownLoginFlagSpecs: readonly FlagSpec[] = [
  {
    name: 'own-login',
    description:
      'Use your own kubeconfig and Vault token, if there is no configuration file. Same as CHATELAINE_OWN_LOGIN=1',
  },
  {
    name: 'yes',
    description: 'Run the plan without a confirmation. A finding still needs an answer, or --plan',
  },
  {
    name: 'store-address',
    value: 'URL',
    description:
      'With --own-login and no configuration file, the store’s URL for the Vault at VAULT_ADDR. Needs --context if the kubeconfig has several clusters',
  },
];

const keepNewValueFlag: FlagSpec = {
  name: 'no-rollback',
  description: 'With --own-login and no configuration file, don’t offer the old value if the app fails',
};

const firstValueFileFlag: FlagSpec = {
  name: 'from-file',
  value: 'KEY=FILE',
  description:
    'With --own-login and no configuration file, the file that has a key’s first value. Can be repeated',
};

export const outputFlags: readonly FlagSpec[] = [
  {
    name: 'output',
    short: 'o',
    value: 'FORMAT',
    choices: outputFormats,
    description: 'Output format: text, json, or csv for secret list (default: text)',
  },
  { name: 'json', description: 'Same as --output json' },
];

const namespaceFlag: FlagSpec = {
  name: 'namespace',
  short: 'n',
  value: 'NAME',
  description: 'Namespace, as an alternative to namespace/name',
  completesNames: true,
};

const exitCodeFlag: FlagSpec = {
  name: 'exit-code',
  description: 'Exit with a non-zero code if anything is failing or could not be checked',
};

/** The terminal's help also has the CLI's own flags, so it leaves out more than Slack's. */
const rareInTerminal: ReadonlySet<string> = new Set([
  ...[...rareFlags].filter((name) => name !== 'own-login'),
  'checked',
  'comment',
  'directory',
  'independent',
  'into',
  'needs',
  'overlap',
  'provide',
  'rereads',
  'store',
  'config',
  'kubeconfig',
  'store-address',
]);

/** A flag that one of the command's examples uses is an everyday flag there. */
function markRare(flag: FlagSpec, examples: readonly string[]): FlagSpec {
  const used = examples.flatMap((example) => example.replaceAll('--no-', '--').split(' '));
  return rareInTerminal.has(flag.name) && !used.includes(`--${flag.name}`) ? { ...flag, isRare: true } : flag;
}

/** Derives the description of a bot command from its schema. */
export function specOf(command: Command, formatExample: (line: string) => string): CommandSpec {
  const { name, summary, permission, examples } = command;
  const fields = fieldsOf(command);
  const describe = (field: FormField): string => capitalise(summariseField(field, fields));
  const withShellCommands = (text: string): string =>
    plainText(renderBotCommands(text, (line) => `\`${formatExample(line)}\``));
  return {
    name: withShownName(name),
    aliases: aliasesOf(command),
    summary,
    details: [
      ...helpParagraphs(command).map(withShellCommands),
      `Requires the \`${permission}\` permission.`,
    ],
    arguments: command.positional
      .flatMap((key) => fields.filter((field) => field.key === key))
      .map((field) => ({
        name: placeholderOf(field),
        description: describe(field),
        required: field.required,
        isList: field.isList,
        choices: field.choices,
      })),
    flags: [
      ...fields.filter((field) => !field.isPositional).map((field) => flagOf(field, describe(field))),
      ...(subjectOf(command) === undefined ? [] : [namespaceFlag]),
      ...(supportsExitCodeFlag(name) ? [exitCodeFlag] : []),
      configFlag,
      ...(worksWithOwnLogin(name) ? ownLoginFlagSpecs : []).filter((each) =>
        fields.every(({ flag }) => flag !== each.name),
      ),
      ...(name === 'secret new' ? [firstValueFileFlag] : []),
      ...(name === 'secret set' ? [keepNewValueFlag] : []),
      ...(worksReadOnly(name, true) || worksWithOwnLogin(name) ? clusterFlagSpecs : []),
      ...outputFlags,
      { name: 'verbose', description: 'Also show the details of each message in a terminal' },
      helpFlag,
    ].map((flag) => markRare(flag, examples)),
    valueTables: fields.filter(hasExplainedChoices).map((field) => ({
      name: field.isPositional ? placeholderOf(field) : `--${field.flag}`,
      rows: field.choices.map((each) => [each, capitalise(field.meanings[each] ?? '')]),
    })),
    examples: examples.map((example) => formatExample(`/${example}`)),
  };
}

function placeholderOf({ label }: FormField): string {
  return label.toUpperCase().replaceAll(' ', '-');
}

function flagOf({ flag: name, kind, choices, required }: FormField, description: string): FlagSpec {
  if (kind === 'flag') return { name, description, isNegatable: true };
  const value = { choice: name.toUpperCase(), number: 'N', target: 'SECRET', property: 'KEY', text: 'TEXT' };
  return { name, description, required, choices, value: value[kind] };
}

/** Returns the command's name and the names that its aliases give it. */
export function namesOf({ name, aliases = [] }: CommandSpec): readonly string[] {
  return [name, ...aliases.map((alias) => name.replace(/\S+$/, alias))];
}
