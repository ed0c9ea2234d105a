/** Finds the parts of an ExternalSecret that produce a different value on every sync. */

import { templateActions } from '../../core/formats/go-template.ts';
import type { GeneratedValue } from '../../core/ports/secret-sync.ts';
import { oneLine } from '../../core/sanitize.ts';
import { dayMs, parseDuration } from '../../core/time.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { findOtherAction } from './template/constructs.ts';

interface GeneratorRef {
  readonly kind?: string | undefined;
  readonly name: string;
}

/** The fields of an ExternalSecret's spec that can generate values. */
interface GeneratingSpec {
  readonly refreshPolicy: string;
  readonly refreshInterval: string;
  readonly dataFrom: readonly { readonly sourceRef?: { readonly generatorRef?: GeneratorRef | undefined } }[];
  readonly target: {
    readonly template?: {
      readonly data?: Readonly<Record<string, string>> | null;
      readonly templateFrom: readonly unknown[];
    };
  };
}

/**
 * The most generated values to list for one ExternalSecret. Threat: an object with thousands of generators fills the
 * cache of every bot pod. Cutting the list is safe, because one listed generator is enough to make the bot refuse a
 * forced sync.
 */
const maxListed = 20;

/**
 * Lists the values that a sync would replace with new ones. External Secrets runs every generator on every sync, and
 * stores the result only in the Secret. Generators of every kind are listed, including kinds that this code doesn't
 * know.
 */
export function generatedValuesOf(spec: GeneratingSpec): readonly GeneratedValue[] {
  const generators = spec.dataFrom.flatMap(({ sourceRef }): readonly GeneratedValue[] => {
    const ref = sourceRef?.generatorRef;
    return ref === undefined
      ? []
      : [{ by: 'generator', name: label(`${ref.kind ?? 'unknown'}/${ref.name}`) }];
  });
  const all = [...generators, ...randomFunctionsOf(spec), ...hiddenTemplatesOf(spec)];
  const unique = uniqueBy(all, (each) => each.name);
  if (unique.length <= maxListed) return unique;
  return [...unique.slice(0, maxListed), { by: 'generator', name: `and ${unique.length - maxListed} more` }];
}

function label(text: string): string {
  return oneLine(text.replaceAll('`', ''), 300);
}

/**
 * The Sprig functions that make random values, keys or certificates. `bcrypt`, `htpasswd` and `encryptAES` are not
 * listed: their output changes, but it always stands for the same input. `recover-values.sh` has a copy.
 */
export const randomFunction =
  /(?<![\w.$])(?:rand(?:AlphaNum|Alpha|Ascii|Numeric|Bytes|Int)|uuidv4|shuffle|gen(?:PrivateKey|(?:CA|SelfSignedCert|SignedCert)(?:WithKey)?))\b/g;

function randomFunctionsOf({ target: { template } }: GeneratingSpec): readonly GeneratedValue[] {
  const texts = templateTexts(template);
  // With other delimiters, any part of the text may be an action.
  const hasOtherDelimiters = texts.some((text) => findOtherAction(text) !== undefined);
  return texts
    .flatMap((text) => (hasOtherDelimiters ? text : templateActions(text).map(withoutStrings)))
    .flatMap((code) => code.match(randomFunction) ?? [])
    .map((name) => ({ by: 'template', name }));
}

function withoutStrings(action: string): string {
  return action.replace(/"[^"]*"|`[^`]*`/g, '');
}

/** The templates that are written in the ExternalSecret itself. */
export function templateTexts(template: GeneratingSpec['target']['template']): readonly string[] {
  return [...Object.values(template?.data ?? {}), ...(template?.templateFrom ?? []).flatMap(literalOf)];
}

function literalOf(source: unknown): readonly string[] {
  const literal = typeof source === 'object' && source !== null && 'literal' in source && source.literal;
  return typeof literal === 'string' ? [literal] : [];
}

/**
 * Treats a template in a ConfigMap or a Secret as a generated value, because the bot can't read the template and it
 * may call a random function. ExternalSecrets that refresh at least daily are exempt: nobody relies on a random value
 * that is replaced every day anyway.
 */
function hiddenTemplatesOf({
  target,
  refreshPolicy,
  refreshInterval,
}: GeneratingSpec): readonly GeneratedValue[] {
  const isHidden = target.template?.templateFrom.some((each) => literalOf(each).length === 0) === true;
  if (!isHidden || (refreshPolicy === 'Periodic' && parseDuration(refreshInterval) <= dayMs)) return [];
  return [{ by: 'hidden-template', name: 'templateFrom' }];
}
