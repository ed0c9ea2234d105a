/** Defines what a command is. */

import { z } from 'zod';
import type { Call } from '../core/call.ts';
import type { Answer, Card, Text } from '../core/card.ts';
import type { CommandNames } from '../core/command-names.ts';
import type { ChatelaineError, ErrorCode } from '../core/errors.ts';
import type { Actor, RoleName } from '../core/names.ts';
import { PropertyName, tidyName } from '../core/names.ts';
import { pastedKeyRefusal } from '../core/pasted-keys.ts';
import { closestMatch, quote } from '../core/text.ts';
import type { RequestContext } from '../engine/operation.ts';
import type { Freezes } from '../freeze/store.ts';
import type { Permission } from '../permissions/permissions.ts';
import type { DoctorCheck } from '../ports/doctor.ts';
import type { ReplyTarget, StoredRequest } from '../ports/surface.ts';
import type { ProposalServices } from '../proposals/services.ts';
import type { Recovery } from '../recovery/readiness.ts';
import type { MetadataInventory } from '../rotation/inventory.ts';
import type { ValueRequests } from '../secrets/value-request.ts';
import { findRenamedFlag } from './old-spellings.ts';

export interface CommandContext extends RequestContext {
  /** Absent if the configuration names no Git host. */
  readonly gitops?: ProposalServices;
  readonly rotations: MetadataInventory;
  readonly freezes: Freezes;
  /** Asks a user for values on a one-time web page. Absent if that page is not configured. */
  readonly valueRequests?: ValueRequests;
  /** The Vault role name of each person, by Slack user ID. */
  readonly peopleInVault: Readonly<Record<string, RoleName>>;
  readonly inspectors: readonly DoctorCheck[];
  readonly recovery: Recovery;
  /** Set in a terminal without a signing key. Every access to a stored record throws this error. */
  readonly noSigningKey?: ChatelaineError | undefined;
}

interface CommandDefinition<Args extends z.ZodObject>
  extends Omit<Command, 'args' | 'run' | 'positional' | 'keywordFlags'> {
  readonly args: Args;
  readonly positional: readonly (keyof z.infer<Args> & string)[];
  readonly keywordFlags?: readonly (keyof z.infer<Args> & string)[];
  readonly handler: (context: CommandContext, args: z.infer<Args>) => Promise<Answer>;
}

/**
 * A subcommand. Its file contains only its own logic. The dispatcher checks permissions, sets the deadline, logs,
 * ignores duplicate deliveries and turns errors into cards.
 */
export interface Command {
  /** The name that users type: `secret rotate`. */
  readonly name: string;
  /** Alternatives for the last word of the name, familiar from other tools: `ls`. */
  readonly aliases?: readonly string[];
  /** Returns the card title for a failure: `media/jellyfin was not rotated`. */
  readonly notDone: (target: string) => string;
  /** One line for the overview, without a full stop. */
  readonly summary: string;
  /** Additional text for the command's help. */
  readonly details?: string;
  /** Complete commands for the help. Every example must work. */
  readonly examples: readonly string[];
  /** The required permission. It is checked before anything is read, and again for the target. */
  readonly permission: Permission;
  /**
   * Whether the command changes something. If so, its card is posted in the channel. Otherwise only the requester
   * sees it.
   */
  readonly writes: boolean;
  /** Set if the command must not run again in another bot pod, and has no operation that guarantees this. */
  readonly runsOnce?: true;
  /** By default a freeze stops only commands that write. */
  readonly allowedWhileFrozen?: boolean;
  /**
   * Whether these arguments require a human, either to enter a value or to confirm something that the bot can't
   * check. A coding agent is refused, and is told which command its user has to type.
   */
  readonly needsPerson?: (given: RawArguments) => boolean;
  /** Defines the parser, the help, the modal, and the terminal's flags and completion. */
  readonly args: z.ZodObject;
  /** Positional arguments, in order; the last may be a list. All others are flags. */
  readonly positional: readonly string[];
  /** Flags that work without dashes after the first argument: `every 90d`. */
  readonly keywordFlags?: readonly string[];
  run(context: CommandContext, args: unknown): Promise<Answer>;
}

/** Defines a command whose handler's argument types are inferred from the schema. */
export function defineCommand<Args extends z.ZodObject>(definition: CommandDefinition<Args>): Command {
  const { handler, ...rest } = definition;
  return { ...rest, run: (context, args) => handler(context, args as z.infer<Args>) };
}

/** Whether the command is only a query. */
export function isReadOnly({ permission }: Command): boolean {
  return permission === 'read' || permission === 'inspect';
}

/**
 * Whether a request for the command is journaled on receipt. From then on, no other bot pod runs a duplicate of the
 * request.
 */
export function isJournaled({ writes, runsOnce }: Command): boolean {
  return writes && runsOnce !== true;
}

/** The schema of an argument that names a secret. The name is validated when the secret is looked up. */
export function secretTarget() {
  return typedName(1).meta({
    title: 'Secret',
    description: 'namespace/name of an ExternalSecret, or its name alone where that is unique',
    field: 'target',
  });
}

/** The schema of a typed name. It tolerates capitals, backticks and trailing slashes. */
export function typedName(minLength: number) {
  return z.string().max(320).overwrite(tidyName).min(minLength);
}

export function secretProperties() {
  return z.array(PropertyName).max(50).meta({
    title: 'Properties',
    description: 'which of its properties',
    field: 'property',
  });
}

export function reasonArgument(description = 'why, for the record', isFreeText = true) {
  return z.string().min(1).max(300).optional().meta({ title: 'Reason', description, isFreeText });
}

/** Arguments by name, before the schema has validated them. */
export type RawArguments = Readonly<Record<string, RawValue>>;

export type RawValue = string | number | boolean | readonly string[];

/** Arguments by field, and one line for each problem. */
export interface ParsedWords {
  readonly given: RawArguments;
  readonly faults: readonly string[];
}

/** Slack itself limits commands to 4,000 characters. */
const maxWords = 200;

/** Whether the word at an index was in quotes. */
export type IsQuoted = (index: number) => boolean;

/**
 * Parses positional arguments and flags: `--flag value`, `--flag=value`, and `--flag` or `--no-flag` for booleans.
 * After `--`, words that start with a dash are positional. A free-text flag (`--reason`) takes every word up to the
 * next flag, unless its value is quoted. Never throws. The schema checks the types later.
 */
export function parseWords(
  command: Command,
  words: readonly string[],
  isQuoted: IsQuoted = () => false,
): ParsedWords {
  if (words.length > maxWords) return { given: {}, faults: [`more than ${maxWords} words`] };
  const reader = new WordReader(command, (left) => isQuoted(words.length - left.length - 1));
  reader.read(words);
  return { given: reader.given(), faults: reader.faults };
}

class WordReader {
  readonly faults: string[] = [];
  readonly #commandName: string;
  readonly #fields: readonly FormField[];
  readonly #words: readonly string[];
  readonly #keywordFlags: readonly string[];
  readonly #values = new Map<string, RawValue>();
  /** Whether the word just before the remaining words was quoted. */
  readonly #wasQuoted: (left: readonly string[]) => boolean;
  #position = 0;

  constructor(command: Command, wasQuoted: (left: readonly string[]) => boolean) {
    this.#wasQuoted = wasQuoted;
    this.#commandName = command.name;
    this.#fields = fieldsOf(command);
    this.#words = command.positional;
    this.#keywordFlags = command.keywordFlags ?? [];
  }

  read(words: readonly string[]): void {
    const left = [...words];
    let flags = true;
    for (let word = left.shift(); word !== undefined; word = left.shift()) {
      if (flags && word === '--') flags = false;
      else if (flags && word.startsWith('--')) this.#flag(word.slice(2), left);
      else if (this.#isKeywordFlag(word, left)) this.#flag(word, left);
      else this.#positional(word);
    }
  }

  given(): RawArguments {
    return Object.fromEntries(this.#values);
  }

  #flag(text: string, left: string[]): void {
    const at = text.indexOf('=');
    const name = at < 0 ? text : text.slice(0, at);
    const renamed = findRenamedFlag(this.#commandName, name);
    const yes = this.#fields.find((each) => each.flag === (renamed?.name ?? name));
    const no = this.#fields.find((each) => each.kind === 'flag' && `no-${each.flag}` === name);
    const field = yes ?? no;
    if (field === undefined || field.isPositional) {
      const likely = closestMatch(
        name,
        this.#fields.flatMap((each) => each.flag ?? []),
      );
      this.faults.push(
        `there is no flag ${quote(`--${name}`)}${likely === undefined ? '' : `; did you mean --${likely}`}`,
      );
    } else if (field.kind === 'flag') {
      if (at >= 0) this.faults.push(`--${name} takes no value`);
      else this.#set(field, yes !== undefined);
    } else {
      this.#flagWithValue(field, name, { inline: at < 0 ? undefined : text.slice(at + 1), left });
    }
  }

  #flagWithValue(
    field: FormField,
    name: string,
    { inline, left }: { readonly inline: string | undefined; readonly left: string[] },
  ): void {
    const value = inline ?? left.shift();
    if (value === undefined) this.faults.push(`--${name} needs a value`);
    else if (field.isFreeText) this.#set(field, this.#freeText(value, left));
    else this.#set(field, findRenamedFlag(this.#commandName, name)?.values.get(value) ?? value);
  }

  /**
   * Joins the words up to the next flag.
   * Threat: if the second word of `freeze --reason moving vault` became the scope, everything else would stay
   * unfrozen.
   */
  #freeText(first: string, left: string[]): string {
    const words = [first];
    if (this.#wasQuoted(left)) return first;
    // A bare `--` is part of the text. Phones turn two dashes into a long dash, so the tokenizer turns every long
    // dash into two.
    while (left[0] !== undefined && !/^--\p{L}/u.test(left[0])) words.push(left.shift() ?? '');
    return words.join(' ');
  }

  /** A keyword counts as a flag only if a value follows it, and never as the first argument. */
  #isKeywordFlag(word: string, left: readonly string[]): boolean {
    const field = this.#fields.find((each) => each.flag === word && this.#keywordFlags.includes(each.key));
    return field !== undefined && this.#values.size > 0 && left.length > 0;
  }

  #positional(word: string): void {
    const key = this.#words[this.#position];
    const field = this.#fields.find((each) => each.key === key);
    if (field === undefined) {
      this.faults.push(`${quote(word)} is one word too many`);
      return;
    }
    if (!field.isList) this.#position += 1;
    this.#set(field, word);
  }

  #set(field: FormField, value: string | boolean): void {
    const before = this.#values.get(field.key);
    if (field.isList) {
      const list = Array.isArray(before) ? (before as readonly string[]) : [];
      this.#values.set(field.key, [...list, String(value)]);
    } else if (before !== undefined) {
      this.faults.push(`${argumentName(field)} is given twice`);
    } else {
      this.#values.set(field.key, typeof value === 'string' ? parseNumber(field, value) : value);
    }
  }
}

/**
 * Describes one argument for the parser, the help, the modal and the terminal. It is derived from the command's
 * schema.
 */
export interface FormField {
  /** The schema's key: `restart`. */
  readonly key: string;
  /** In kebab case without dashes: `max-age`. */
  readonly flag: string;
  readonly label: string;
  readonly hint: string;
  /** The choices for `target` and `property` come from the cluster. */
  readonly kind: 'target' | 'property' | 'choice' | 'number' | 'flag' | 'text';
  readonly required: boolean;
  /** Optional in the schema, but required whenever the other arguments make it applicable. */
  readonly requiredIfApplicable: boolean;
  readonly isList: boolean;
  readonly isPositional: boolean;
  /** Takes every word up to the next flag. */
  readonly isFreeText: boolean;
  /** Left out of forms. A card asks for this argument in the rare cases that need it. */
  readonly isAskedLater: boolean;
  readonly choices: readonly string[];
  /** Explanations of choices, one line each. */
  readonly meanings: Readonly<Record<string, string>>;
  readonly defaultChoice?: string;
  /** Whether other fields apply only with certain values of this field. */
  readonly hasDependents: boolean;
  /** This field applies only if each of the listed fields has one of the listed values. */
  readonly onlyWith: Readonly<Record<string, readonly string[]>>;
  readonly min?: number;
  readonly max?: number;
}

const knownFields = new WeakMap<Command, readonly FormField[]>();

export function fieldsOf(command: Command): readonly FormField[] {
  const fields = knownFields.get(command) ?? deriveFields(command);
  knownFields.set(command, fields);
  return fields;
}

function deriveFields(command: Command): readonly FormField[] {
  const shape = Object.entries(command.args.shape).map(
    ([key, type]) => [key, unwrap(type as z.core.$ZodType)] as const,
  );
  const leading = new Set(shape.flatMap(([, { meta }]) => Object.keys(meta.onlyWith ?? {})));
  return shape.map(([key, { inner, required, isList, defaultValue, meta }]) => {
    return {
      key,
      flag: kebab(key),
      label: meta.title ?? key,
      hint: meta.description ?? '',
      kind: kindOf(inner, meta),
      required,
      requiredIfApplicable: meta.requiredIfApplicable ?? false,
      isList,
      isPositional: command.positional.includes(key),
      isFreeText: meta.isFreeText ?? false,
      isAskedLater: meta.isAskedLater ?? false,
      meanings: meta.meanings ?? {},
      hasDependents: leading.has(key),
      onlyWith: meta.onlyWith ?? {},
      ...choicesOf(inner, defaultValue),
      ...boundsOf(inner),
    };
  });
}

interface Unwrapped {
  readonly inner: z.core.$ZodType;
  readonly required: boolean;
  readonly isList: boolean;
  readonly defaultValue: unknown;
  readonly meta: FieldMeta;
}

/** The metadata that `.meta()` adds to an argument's schema. */
interface FieldMeta {
  readonly title?: string | undefined;
  readonly description?: string | undefined;
  readonly field?: 'target' | 'property' | undefined;
  readonly requiredIfApplicable?: boolean | undefined;
  readonly isFreeText?: boolean | undefined;
  readonly isAskedLater?: boolean | undefined;
  readonly meanings?: Readonly<Record<string, string>> | undefined;
  readonly onlyWith?: Readonly<Record<string, readonly string[]>> | undefined;
}

/**
 * Unwraps optionals, defaults, arrays and pipes. It also collects the metadata of inner layers, which `.default()`
 * hides.
 */
function unwrap(type: z.core.$ZodType): Unwrapped {
  let inner = type;
  let required = true;
  let isList = false;
  let defaultValue: unknown;
  let meta: FieldMeta = {};
  for (;;) {
    meta = { ...(inner as z.ZodType).meta(), ...meta };
    if (inner instanceof z.ZodOptional || inner instanceof z.ZodDefault) {
      required = false;
      if (inner instanceof z.ZodDefault) defaultValue = inner.def.defaultValue;
      inner = inner.unwrap();
    } else if (inner instanceof z.ZodArray) {
      isList = true;
      inner = inner.element;
    } else if (inner instanceof z.ZodPipe) {
      inner = inner.in;
    } else {
      return { inner, required, isList, defaultValue, meta };
    }
  }
}

function kebab(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function kindOf(inner: z.core.$ZodType, meta: FieldMeta): FormField['kind'] {
  if (meta.field !== undefined) return meta.field;
  if (inner instanceof z.ZodEnum) return 'choice';
  if (inner instanceof z.ZodNumber) return 'number';
  return inner instanceof z.ZodBoolean ? 'flag' : 'text';
}

function choicesOf(
  inner: z.core.$ZodType,
  defaultValue: unknown,
): Pick<FormField, 'choices' | 'defaultChoice'> {
  if (!(inner instanceof z.ZodEnum)) return { choices: [] };
  return {
    choices: inner.options.map(String),
    defaultChoice: typeof defaultValue === 'string' ? defaultValue : undefined,
  };
}

function boundsOf(inner: z.core.$ZodType): Pick<FormField, 'min' | 'max'> {
  if (!(inner instanceof z.ZodNumber)) return {};
  const { minValue: min, maxValue: max } = inner;
  return {
    ...(min !== null && Number.isFinite(min) ? { min } : {}),
    ...(max !== null && Number.isFinite(max) ? { max } : {}),
  };
}

/** Returns `--length` for a flag, or the label for a positional argument. */
export function argumentName(field: FormField): string {
  return field.isPositional ? field.label : `--${field.flag}`;
}

function parseNumber(field: FormField, text: string): RawValue {
  return field.kind === 'number' && /^-?\d{1,15}(\.\d{1,6})?$/.test(text) ? Number(text) : text;
}

/** How to name a field: by its flag in a typed command, by its label in a form. */
export type FieldNaming = (field: FormField) => string;

/** Problems by field; `missing` has the required fields that weren't given. */
export interface CheckedArguments {
  readonly args?: unknown;
  readonly problems: Readonly<Record<string, string>>;
  readonly missing: readonly string[];
}

/** Checks arguments against the command's schema, and whether each is applicable. */
export function checkArguments(
  command: Command,
  given: RawArguments,
  naming?: FieldNaming,
): CheckedArguments {
  const result = command.args.safeParse(given);
  const problems: Record<string, string> = {};
  const missing: string[] = [];
  for (const issue of result.error?.issues ?? []) {
    const key = String(issue.path[0] ?? '');
    if (given[key] === undefined) missing.push(key);
    else problems[key] ??= describeIssue(command, key, issue);
  }
  const uses = checkApplicability(command, given, naming);
  missing.push(...uses.missing);
  const all = { ...uses.problems, ...problems };
  const good = missing.length === 0 && Object.keys(all).length === 0;
  return { ...(result.success && good ? { args: result.data } : {}), problems: all, missing };
}

function describeIssue(command: Command, key: string, issue: z.core.$ZodIssue): string {
  const field = fieldsOf(command).find((each) => each.key === key);
  if (field === undefined) return 'is not an argument of this command';
  if (issue.code === 'custom') return issue.message;
  if (field.kind === 'choice') return `must be one of ${field.choices.join(', ')}`;
  if (field.kind === 'number') return `must be a whole number${rangeOf(field)}`;
  return field.kind === 'flag' ? 'is yes or no' : describeSize(field, issue);
}

function rangeOf({ min, max }: FormField): string {
  if (min !== undefined && max !== undefined) return ` from ${min} to ${max}`;
  return max === undefined ? '' : ` up to ${max}`;
}

function describeSize({ isList: many }: FormField, issue: z.core.$ZodIssue): string {
  if (issue.code === 'too_big')
    return many ? `are more than ${issue.maximum}` : `is longer than ${issue.maximum} characters`;
  return many ? 'are missing' : 'is empty';
}

/** Finds arguments that don't apply, and missing ones that the others require. */
function checkApplicability(
  command: Command,
  given: RawArguments,
  naming: FieldNaming = argumentName,
): Pick<CheckedArguments, 'problems' | 'missing'> {
  const fields = fieldsOf(command);
  const problems: Record<string, string> = {};
  const missing: string[] = [];
  for (const field of fields) {
    const use = applicabilityOf(field, given, fields);
    const isGiven = given[field.key] !== undefined;
    if (isGiven && use.kind === 'not-applicable')
      problems[field.key] = `has no meaning where ${naming(use.because)} is ${String(use.is)}`;
    else if (!isGiven && field.requiredIfApplicable && use.kind === 'fits') missing.push(field.key);
  }
  return { problems, missing };
}

/**
 * `open` means that it isn't known yet whether the field applies. `because` is the field whose value excludes this
 * field.
 */
export type Applicability =
  | { readonly kind: 'fits' | 'open' }
  | { readonly kind: 'not-applicable'; readonly because: FormField; readonly is: RawValue };

/**
 * Decides whether a field applies, given the other arguments. A field doesn't apply if a field that it depends on
 * doesn't.
 */
export function applicabilityOf(
  field: FormField,
  given: RawArguments,
  fields: readonly FormField[],
): Applicability {
  let open = false;
  for (const [key, choices] of Object.entries(field.onlyWith)) {
    const because = fields.find((each) => each.key === key);
    if (because === undefined) continue;
    const above = applicabilityOf(because, given, fields);
    if (above.kind === 'not-applicable') return above;
    const is = given[key] ?? because.defaultChoice;
    if (is !== undefined && !choices.includes(String(is))) return { kind: 'not-applicable', because, is };
    open ||= above.kind === 'open' || is === undefined;
  }
  return { kind: open ? 'open' : 'fits' };
}

export function refusalForPastedKeys(given: RawArguments): Card | undefined {
  for (const value of Object.values(given)) {
    const refusal = pastedKeyRefusal([value].flat().join(' '));
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** The interface between the commands and the surfaces. Slack and the terminal only collect input and show cards. */
export interface Dispatcher {
  readonly commands: readonly Command[];
  /** Parses words such as `secret rotate media/jellyfin`. Makes no request: it answers from caches. */
  parse(
    words: readonly string[],
    actor: Actor,
    isQuoted?: (index: number) => boolean,
    commandNames?: CommandNames,
  ): ParseResult;
  /** Like `parse`, for the fields of a submitted form. */
  parseFields(command: Command, given: RawArguments, actor: Actor): ParseResult;
  /**
   * Saves a request that will change something, before the request is acknowledged. Resolves with undefined if a bot
   * pod has already received it. Throws if it can't be saved, in which case it is not run.
   */
  receive(request: DispatchRequest): Promise<StoredRequest | undefined>;
  /**
   * Prevents every bot pod from running a request that this pod can't handle. Returns false if another pod has
   * already received the request and will answer it. Throws if the Lease can't be accessed.
   */
  refuse(request: Pick<DispatchRequest, 'actor' | 'replyTo' | 'deliveryId'>): Promise<boolean>;
  /** Like `run`, for a request that another bot pod received. */
  resume(request: StoredRequest, signal: AbortSignal): Promise<Answer>;
  /**
   * Runs a request. Never throws, because errors become cards. Resolves with the card for the requester, or with an
   * empty answer if the same request has already run.
   */
  run(request: DispatchRequest): Promise<Answer>;
  /** Returns the suggestions for a field that match the typed text, limited to what the actor may see. */
  choices(request: ChoicesRequest): Promise<readonly Choice[]>;
  /** Returns the only secret that a text names, such as `media/sonarr`, if the actor may see it. */
  secretNamedIn(text: string, actor: Actor): string | undefined;
  readonly homes: Homes;
}

/** The personal home page of each user. */
export interface Homes {
  /**
   * Builds the page: the user's tasks, failing secrets and the Vault status. Throws not-permitted if the user may not
   * read anything. A section that can't be loaded becomes a warning card.
   */
  cards(actor: Actor, call: Call): Promise<readonly Card[]>;
  /** Records that a user opened their home page. Throws if the Lease can't be accessed. */
  opened(person: string, call: Call): Promise<void>;
  /**
   * Lists the users who recently opened their home page through any bot pod, and when. Throws if the Lease can't be
   * accessed.
   */
  seenLately(call: Call): Promise<readonly { readonly person: string; readonly since: string }[]>;
}

export type ParseResult =
  | { readonly kind: 'ready'; readonly command: Command; readonly given: RawArguments }
  /**
   * An argument is missing or ambiguous. Slack shows a form with the other arguments filled in, and a terminal shows
   * the card.
   */
  | {
      readonly kind: 'ask';
      readonly command: Command;
      readonly given: RawArguments;
      /** One line above the form. */
      readonly why: Text;
      /** Problems by field. */
      readonly problems: Readonly<Record<string, string>>;
      readonly card: Card;
      /** Default: bad-argument. */
      readonly code?: ErrorCode;
    }
  /** Help, or an error that a form can't fix. */
  | { readonly kind: 'answer'; readonly card: Card; readonly code?: ErrorCode };

export interface DispatchRequest {
  readonly command: Command;
  readonly given: RawArguments;
  readonly actor: Actor;
  readonly replyTo: ReplyTarget;
  /**
   * Unique for each user action, and unchanged if the request is delivered again. For Slack it is derived from the
   * trigger ID.
   */
  readonly deliveryId: string;
  /** Ends the work when the process stops. */
  readonly signal: AbortSignal;
  /** Called just before an operation starts. If it returns false, the operation doesn't start. */
  readonly beforeStart?: () => Promise<boolean>;
}

export interface ChoicesRequest {
  readonly command: Command;
  readonly field: string;
  readonly given: RawArguments;
  readonly typed: string;
  readonly actor: Actor;
  readonly limit: number;
  readonly call: Call;
}

export interface Choice {
  readonly value: string;
  readonly label: string;
}
