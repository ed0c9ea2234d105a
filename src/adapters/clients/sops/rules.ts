/** Selects the creation rule in `.sops.yaml` that applies to a file. */

import { Encrypter } from 'age-encryption';
import { RE2JS } from 're2js';
import { isSeq, type Node } from 'yaml';
import { z } from 'zod';
import { ChatelaineError, type ErrorCode } from '../../../core/errors.ts';
import { ageKeyRunbook } from '../../../core/formats/sops/summary.ts';
import { describeYamlProblem, parseYaml } from '../../../core/formats/yaml.ts';
import {
  type EncryptionRule,
  type Selection,
  type SopsRules,
  selectionKinds,
} from '../../../core/ports/encrypter.ts';

/**
 * Returns the first rule whose `path_regex` matches the path, taken relative to the directory of the rules file. Has
 * no side effects. Throws sops-rules-unreadable, sops-no-rule, sops-rule-unusable or age-key-exposed, as described in
 * the port.
 */
export function chooseRule(rules: SopsRules, path: string): EncryptionRule {
  assertNoPrivateKey(rules);
  const { file, texts } = readRules(rules);
  const found = findRule(rules, { all: file.creation_rules ?? [], texts }, path);
  const refuse = (problem: string): never => {
    throw sopsError('sops-rule-unusable', {
      activity: `encrypting ${oneLine(path)} with ${found.name}`,
      problem: `${problem}. The matching rule is: ${oneLine(found.text)}`,
      next: 'Encrypt this file with the sops CLI, or add a rule for it that has only age recipients.',
    });
  };
  return {
    name: found.name,
    recipients: readRecipients(found.rule, refuse),
    selection: readSelection(found.rule, refuse),
    macOnlyEncrypted: found.rule.mac_only_encrypted ?? false,
    indent: readIndent(rules, file.stores?.yaml?.indent ?? 0),
  };
}

function assertNoPrivateKey({ path, text }: SopsRules): void {
  if (!containsPrivateKey(text)) return;
  throw sopsError('age-key-exposed', {
    activity: `reading ${path}`,
    problem:
      '.sops.yaml contains an age private key, so anyone who can read the repository can decrypt its files',
    next: `Treat that key as compromised, and follow ${ageKeyRunbook}.`,
  });
}

/**
 * Whether a text contains an age private key of any kind: X25519, post-quantum or a plugin's. This includes
 * keys in lower case, and keys that a line break or a quote cuts off after their prefix.
 */
export function containsPrivateKey(text: string): boolean {
  return /AGE-(?:SECRET-KEY|PLUGIN)-/i.test(text.replace(/\p{Cf}/gu, ''));
}

/** Creates an error about a rule or document. All such errors are detected before anything is written. */
export function sopsError(
  code: ErrorCode,
  { activity, problem, next }: { readonly activity: string; readonly problem: string; readonly next: string },
): ChatelaineError {
  return new ChatelaineError({ code, activity, problem, state: 'Nothing was written.', next });
}

const RulesFile = z.object({
  creation_rules: z.array(z.unknown()).nullish(),
  stores: z.object({ yaml: z.object({ indent: z.int().nullish() }).nullish() }).nullish(),
});

/** Returns the parsed file and the source text of each rule. */
function readRules(rules: SopsRules): { file: z.infer<typeof RulesFile>; texts: readonly string[] } {
  // Like `sops`, read only the first document.
  const [document] = parseYaml(rules.text).documents;
  if (document?.problem !== undefined) throw unreadable(rules, describeYamlProblem(document.problem));
  const parsed = RulesFile.safeParse(document?.value ?? {});
  if (!parsed.success) throw unreadable(rules, `${issuePath(parsed.error)} has the wrong type`);
  const list = document?.tree.get('creation_rules');
  const items = isSeq<Node>(list) ? list.items : [];
  return { file: parsed.data, texts: items.map((item) => sourceText(rules.text, item)) };
}

function unreadable({ path }: SopsRules, problem: string): Error {
  return sopsError('sops-rules-unreadable', {
    activity: `reading ${path}`,
    problem,
    next: `Fix ${path}, then try again.`,
  });
}

function issuePath(error: z.ZodError): string {
  return error.issues[0]?.path.join('.') || 'the file';
}

function sourceText(text: string, { range }: Node): string {
  return range ? text.slice(range[0], range[1]).trimEnd() : '';
}

interface FoundRule {
  readonly rule: CreationRule;
  readonly name: string;
  readonly text: string;
}

const Keys = z.union([z.string(), z.array(z.string())]).nullish();

const AnyValue = z.unknown().optional();

const nonAgeKeyFields = {
  kms: AnyValue,
  gcp_kms: AnyValue,
  hckms: AnyValue,
  azure_keyvault: AnyValue,
  hc_vault: AnyValue,
  hc_vault_transit_uri: AnyValue,
  pgp: AnyValue,
};

/** Any one key of a group can decrypt. */
interface KeyGroup {
  readonly age?: string | string[] | null | undefined;
  readonly merge?: KeyGroup[] | null | undefined;
  readonly [kind: string]: unknown;
}

const KeyGroup: z.ZodType<KeyGroup> = z.lazy(() =>
  z.object({ age: Keys, merge: z.array(KeyGroup).nullish(), ...nonAgeKeyFields }),
);

/**
 * The fields in which a rule lists its keys: directly, or in `key_groups`. If a rule has key groups, its directly
 * listed keys are ignored.
 */
export const KeyFields = z.object({ age: Keys, key_groups: z.array(KeyGroup).nullish(), ...nonAgeKeyFields });

/** The fields that `sops` reads. It ignores any others, and so do we. */
const CreationRule = KeyFields.extend({
  path_regex: z.string().nullish(),
  shamir_threshold: z.int().nullish(),
  mac_only_encrypted: z.boolean().nullish(),
  ...Object.fromEntries(selectionKinds.map((kind) => [kind, z.string().nullish()])),
});

type CreationRule = z.infer<typeof CreationRule>;

function findRule(
  rules: SopsRules,
  { all, texts }: { readonly all: readonly unknown[]; readonly texts: readonly string[] },
  path: string,
): FoundRule {
  const relative = relativeToRules(rules.path, path);
  for (const [index, each] of all.entries()) {
    const at = `creation_rules[${index}]`;
    const parsed = CreationRule.safeParse(each);
    if (!parsed.success) {
      throw unreadable(rules, `${at}.${issuePath(parsed.error)} has the wrong type`);
    }
    const pattern = parsed.data.path_regex ?? '';
    const name = `${at} in ${rules.path} (${pattern === '' ? 'for every path' : `path_regex “${oneLine(pattern)}”`})`;
    const matches =
      pattern === '' ||
      compilePattern(pattern, () => unreadable(rules, `${name} has an invalid regular expression`));
    if (matches === true || matches(relative)) return { rule: parsed.data, name, text: texts[index] ?? '' };
  }
  throw noRule(rules, relative, texts);
}

function relativeToRules(rulesPath: string, path: string): string {
  const folder = rulesPath.slice(0, rulesPath.lastIndexOf('/') + 1);
  return path.startsWith(folder) ? path.slice(folder.length) : path;
}

/** The maximum length of repository text shown on one line of a message. */
const maxShownLength = 200;

/** Puts text from the repository on one line, with invisible characters escaped. */
export function oneLine(text: string): string {
  const line = text
    .split('\n')
    .map((each) => each.trim())
    .filter((each) => each !== '')
    .join(' · ')
    .replace(
      /[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]/gu,
      (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`,
    );
  return line.length > maxShownLength ? `${line.slice(0, maxShownLength - 1)}…` : line;
}

/** Compiles an unanchored RE2 pattern, as Go does. Throws the given error if the pattern is invalid. */
export function compilePattern(pattern: string, fault: () => Error): (text: string) => boolean {
  let compiled: RE2JS;
  try {
    compiled = RE2JS.compile(pattern);
  } catch {
    throw fault();
  }
  return (text) => compiled.matcher(text).find();
}

function noRule(rules: SopsRules, path: string, texts: readonly string[]): Error {
  const list = texts.map((text, index) => `creation_rules[${index}]: ${oneLine(text)}`).join('; ');
  return sopsError('sops-no-rule', {
    activity: `finding the rule for ${oneLine(path)}`,
    problem:
      list === ''
        ? `${rules.path} has no creation_rules`
        : `no rule in ${rules.path} matches the file’s path. The rules are: ${list}`,
    next: `Use a path that matches a rule, or add a rule to ${rules.path}.`,
  });
}

type Refuse = (problem: string) => never;

/**
 * The age recipients of a rule, without duplicates. Calls `refuse` if the rule needs other kinds of keys, or
 * several keys at once.
 */
export function readRecipients(rule: CreationRule, refuse: Refuse): readonly string[] {
  const groups = rule.key_groups ?? [];
  if (groups.length > 1) {
    refuse(`the rule in .sops.yaml has ${groups.length} key groups, but Chatelaine supports only one`);
  }
  const group: KeyGroup = groups[0] ?? rule;
  if ((rule.shamir_threshold ?? 0) > 1)
    refuse('the shamir_threshold in .sops.yaml is higher than the number of key groups');
  const others = nonAgeKeyKinds(group);
  const recipients = [...new Set(ageRecipients(group))];
  if (others.length > 0) {
    refuse(
      `the rule in .sops.yaml lists ${others.join(' and ')} keys, but Chatelaine can only encrypt with age`,
    );
  }
  if (recipients.length === 0) refuse('the rule in .sops.yaml has no age recipient');
  for (const each of recipients) assertRecipient(each, refuse);
  return recipients;
}

export function nonAgeKeyKinds(group: KeyGroup): readonly string[] {
  const own = Object.keys(nonAgeKeyFields).filter((kind) => {
    const value = group[kind];
    return (
      value !== undefined && value !== null && value !== '' && !(Array.isArray(value) && value.length === 0)
    );
  });
  return [...new Set([...own, ...(group.merge ?? []).flatMap(nonAgeKeyKinds)])];
}

function ageRecipients(group: KeyGroup): readonly string[] {
  const own = [group.age ?? []].flat().flatMap((text) => text.split(','));
  const merged = (group.merge ?? []).flatMap(ageRecipients);
  return [...merged, ...own.map((each) => each.trim()).filter((each) => each !== '')];
}

/** Validates a recipient with the age library. Errors show only its first characters. */
function assertRecipient(recipient: string, refuse: Refuse): void {
  const shown = recipient.slice(0, 12).replace(/[^\w-]/g, '?');
  if (recipient.startsWith('ssh-'))
    refuse(
      `the recipient “${shown}…” is an SSH key, but Chatelaine supports only native age recipients, which start with age1`,
    );
  try {
    new Encrypter().addRecipient(recipient);
  } catch {
    refuse(`“${shown}…” is not a valid age public key`);
  }
}

/** The default of `sops`: everything is encrypted except keys with this suffix. */
export const defaultSelection: Selection = { by: 'unencrypted_suffix', pattern: '_unencrypted' };

function readSelection(rule: CreationRule, refuse: (problem: string) => never): Selection {
  const given = selectionKinds.flatMap((by): Selection[] => {
    const pattern = (rule as Readonly<Record<string, unknown>>)[by];
    return typeof pattern === 'string' && pattern !== '' ? [{ by, pattern }] : [];
  });
  if (given.length > 1) {
    return refuse(
      `the rule in .sops.yaml sets ${given.map(({ by }) => by).join(' and ')}, but sops allows only one of them`,
    );
  }
  const selection = given[0] ?? defaultSelection;
  if (selection.by.endsWith('_regex')) {
    // Reject an invalid pattern. `sops` itself would treat it as one that matches nothing, and leave values
    // unencrypted.
    compilePattern(selection.pattern, () =>
      refuse(`the ${selection.by} setting in .sops.yaml is not a valid regular expression`),
    );
  }
  return selection;
}

const defaultIndent = 4;

/** Follows `sops`: 0 selects the default, and unsupported values become 2. */
function readIndent(rules: SopsRules, indent: number): number {
  if (indent < 0) throw unreadable(rules, 'the indent setting under stores.yaml must not be negative');
  if (indent === 0) return defaultIndent;
  return indent < 2 || indent > 9 ? 2 : indent;
}
