/** Fills in the Flux variables of an installation's values, for reading only. The file keeps them as they are. */

import type { Configuration } from '../../config/schema/schema.ts';
import { listInProse } from '../../core/text.ts';
import { isRecord, type PlainMap, valueAt } from '../../proposals/manifests/yaml.ts';
import { completeConfiguration, parseConfiguration } from '../configuration.ts';
import type { Prompt } from '../interview/prompt.ts';
import type { Installation } from '../site/installations.ts';

export interface Variables {
  /** The variables that `init` needs, and has no value for. */
  readonly unknown: readonly string[];
  /** Whether the settings that decide the Vault policies and the worker's entries are known. */
  readonly isVaultKnown: boolean;
  /** False if `complete` leaves out a section, because it isn't valid without a variable's value. */
  readonly isComplete: boolean;
  fill<Value>(value: Value): Value;
  /** Puts the variables whose values are known back in new settings. */
  hide<Value>(value: Value): Value;
  /**
   * Like `hide`, for a setting that `init` has discovered. It first asks for the remaining values. If the setting may
   * still contain one, it says that it skips `what`, and returns undefined.
   */
  hideOrSkip<Value>(value: Value, what: string): Promise<Value | undefined>;
  /** Returns the configuration that the bot will run with. Throws config-invalid. */
  complete(configuration: PlainMap): Configuration;
}

/** Matches `${NAME}`, and forms with an operator such as `${NAME:=default}`. `$${NAME}` is an escape. */
const variable = /(?<!\$)\$\{([A-Za-z_]\w{0,99})([^\w{}][^{}]{0,200})?\}/g;

const vaultSections = ['vault', 'vaults', 'worker'];

/** The fields of those sections that no Vault policy or role depends on. */
const incidentalFields = new Set([
  'address',
  'knownAs',
  'replicas',
  'people',
  'caFile',
  'url',
  'user',
  'options',
  'tokenFile',
  'identity',
  'initialId',
  'caCertificates',
  'image',
  'command',
  'request',
  'change',
  'accepted',
  'refused',
]);

function variablesIn(value: unknown, ignoredFields?: ReadonlySet<string>): readonly string[] {
  const text = JSON.stringify(value ?? null, (key, each: unknown) =>
    ignoredFields?.has(key) ? undefined : each,
  );
  return [...new Set([...text.matchAll(variable)].map(([, name]) => `\${${name}}`))];
}

export function hasVariables(value: unknown): boolean {
  return variablesIn(value).length > 0;
}

/** Asks a person for the values that `init` needs, and says what it skips without them. */
export async function resolveVariables(
  prompt: Prompt,
  installation: Installation | undefined,
): Promise<Variables> {
  const isFlux = installation?.deployer === 'Flux';
  const written = isFlux ? (installation.configuration ?? installation.fromOtherValues ?? {}) : {};
  const needed = variablesIn([...vaultSections, ...findUnreadSections(written)].map((each) => written[each]));
  const values = new Map(await askValues(prompt, needed));
  const fill = <Value>(value: Value): Value => mapText(value, (text) => fillText(text, values));
  const filled = fill(written);
  const unread = findUnreadSections(filled);
  // A variable in place of the worker's switch or lists decides which entries there are.
  const worker = isFlux ? installation.values['worker'] : undefined;
  const switches = [worker, ...['enabled', 'checks', 'issuers'].map((key) => valueAt(worker, key))];
  const inSwitches = variablesIn(switches.flat().filter((each) => typeof each === 'string'));
  const isVaultKnown =
    inSwitches.length === 0 &&
    vaultSections.every(
      (each) => !unread.includes(each) && variablesIn(filled[each], incidentalFields).length === 0,
    );
  const unknown = [
    ...new Set([
      ...needed.filter((each) => !values.has(each) || variablesIn(filled).includes(each)),
      ...inSwitches,
    ]),
  ];
  prompt.say(...describeSkipped(prompt, { unknown, unread, isVaultKnown }));
  return {
    unknown,
    isVaultKnown,
    isComplete: unread.length === 0,
    fill,
    ...hiding(prompt, isFlux ? installation.values : {}, { values, asked: needed }),
    complete: (configuration) =>
      completeConfiguration(
        Object.fromEntries(Object.entries(fill(configuration)).filter(([key]) => !unread.includes(key))),
      ),
  };
}

/** `written` has all the chart values. Later answers are added to `values`. */
function hiding(
  prompt: Prompt,
  written: PlainMap,
  { values, asked }: { readonly values: Map<string, string>; readonly asked: readonly string[] },
): Pick<Variables, 'hide' | 'hideOrSkip'> {
  // These two sections only have Slack IDs, which `init` doesn't discover.
  const config = isRecord(written['config']) && { ...written['config'], groups: null, alerts: null };
  const names = variablesIn({ ...written, ...(config && { config }) });
  const unasked = names.filter((name) => !asked.includes(name));
  const hide = <Value>(value: Value): Value => {
    const spellings = new Map([...values].map(([name, text]) => [text, spellingOf(name, written)]));
    return mapText(value, (text, key) => (['name', 'type'].includes(key) ? text : hideText(text, spellings)));
  };
  return {
    hide,
    async hideOrSkip(value, what) {
      for (const [name, text] of await askValues(prompt, unasked.splice(0))) values.set(name, text);
      const hidden = hide(value);
      const exposed = names.filter((name) => mayContain(hidden, values.get(name)));
      if (exposed.length === 0) return hidden;
      const next = prompt.hasPerson
        ? 'Add it yourself'
        : 'Add it yourself, or run init in a terminal, without --yes';
      prompt.say(`▲ Skipped ${what}, because it may contain the value of ${listInProse(exposed)}. ${next}.`);
      return undefined;
    },
  };
}

/** Also finds other spellings, such as `example-org` for `Example.org`. A short value only counts as a whole word. */
function mayContain(setting: unknown, value: string | undefined): boolean {
  if (value === undefined) return true;
  const wordsOf = (text: string): string =>
    ` ${text
      .toLowerCase()
      .replace(/[^\p{L}\p{N}]+/gu, ' ')
      .trim()} `;
  const texts: string[] = [];
  mapText(setting, (text, key) => key === 'type' || texts.push(wordsOf(text.replace(variable, ' '))));
  const words = wordsOf(value);
  return texts.some((text) => text.includes(words.trim().length < 6 ? words : words.trim()));
}

async function askValues(prompt: Prompt, names: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const values = new Map<string, string>();
  for (const [at, name] of (prompt.hasPerson ? names : []).entries()) {
    const value = await prompt.ask<string>({
      ask: `What is the value of the Flux variable ${name}?`,
      hint: 'It is only used to read your settings and to keep it out of new ones, and isn’t written to any file. Press Enter to skip.',
      default: '',
      followUps: names.length - at - 1,
      read: (answer) => ({ answer }),
    });
    if (value !== '') values.set(name, value);
  }
  return values;
}

function describeSkipped(
  { hasPerson }: Prompt,
  {
    unknown,
    unread,
    isVaultKnown,
  }: Pick<Variables, 'unknown' | 'isVaultKnown'> & { readonly unread: readonly string[] },
): readonly string[] {
  if (unknown.length === 0) return [];
  return [
    '',
    `▲ Keeping ${listInProse(unknown)} for Flux to fill in.${hasPerson ? '' : ' To enter a value, run init in a terminal, without --yes.'}`,
    ...(unread.length === 0
      ? []
      : [`  Skipped checking these settings, and adding any that depend on them: ${unread.join(', ')}.`]),
    ...(isVaultKnown ? [] : ['  Skipped looking for login checks and issuers, and setting up Vault.']),
  ];
}

/** Returns the sections in which a variable is in place of a valid value. */
function findUnreadSections(configuration: PlainMap): readonly string[] {
  if (!hasVariables(configuration)) return [];
  const at = (path: readonly PropertyKey[]): unknown =>
    path.reduce<unknown>(
      (value, key) => (value as Record<PropertyKey, unknown> | undefined)?.[key],
      configuration,
    );
  const issues = (parseConfiguration(configuration).error?.issues ?? []).filter(
    ({ code, path }) => code !== 'unrecognized_keys' && path.length > 0 && hasVariables([path, at(path)]),
  );
  return [...new Set(issues.map(({ path }) => String(path[0])))];
}

/** Flux substitutes before the YAML is parsed, so a variable can also stand for a number or a boolean. */
function fillText(text: string, values: ReadonlyMap<string, string>): unknown {
  const filled = text.replace(variable, (whole, name: string, operator = '') =>
    /^(?:$|:?[=-])/.test(operator) ? (values.get(`\${${name}}`) ?? whole) : whole,
  );
  return filled !== text && /^(?:true|false|0|[1-9]\d{0,14})$/.test(filled) ? JSON.parse(filled) : filled;
}

/** Keeps a default such as `${NAME:=default}`. The variable may be unset, and would be empty without it. */
function spellingOf(name: string, written: PlainMap): string {
  const uses = [...JSON.stringify(written).matchAll(variable)];
  const found = uses.find(([, each, operator = '']) => `\${${each}}` === name && /^:?[=-]/.test(operator));
  return found?.[0] ?? name;
}

/** `names` has the variable for each value. */
function hideText(text: string, names: ReadonlyMap<string, string>): string {
  if (names.size === 0) return text;
  const patterns = [...names.keys()]
    .toSorted((one, other) => other.length - one.length)
    .map((value) => value.replace(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`));
  return text.replace(
    new RegExp(`(?<!\\w)(?:${patterns.join('|')})(?!\\w)`, 'g'),
    (value) => names.get(value) ?? value,
  );
}

/** Changes every string, and every key that isn't a field's name. */
function mapText<Value>(value: Value, change: (text: string, key: string) => unknown, key = ''): Value {
  if (typeof value === 'string') return change(value, key) as Value;
  if (Array.isArray(value)) return value.map((each) => mapText(each, change, key)) as Value;
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).map(([name, each]) => [
    /^[a-z]\w*$/.test(name) ? name : change(name, ''),
    mapText(each, change, name),
  ]);
  return Object.fromEntries(entries) as Value;
}
