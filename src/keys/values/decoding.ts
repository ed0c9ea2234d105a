/** Makes sure that a new value reaches the Secret intact when an ExternalSecret decodes what it reads. */

import { formatObjectName, KeyName, type VaultPath } from '../../core/names/names.ts';
import {
  anyName,
  type Decoding,
  extractedAs,
  type SecretRead,
  type SyncedSecret,
} from '../../core/ports/secret-sync.ts';
import type { KeyTree } from '../../core/ports/vault.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { Refusal } from '../refusals/refusal.ts';
import { RefusalError } from '../refusals/refusal-error.ts';
import { isNestedKey } from '../selection/nested.ts';
import type { Recipe } from './generate.ts';
import type { KeyPairKind } from './key-pairs.ts';

/** One way in which an ExternalSecret decodes a key. */
export interface KeyDecoding {
  readonly reader: SyncedSecret;
  readonly key: KeyName;
  readonly decoding: Decoding | 'None';
}

/**
 * Lists how each ExternalSecret decodes a key. `find` and reads of a whole secret or object yield JSON, in which
 * values are never decoded. Without `tree`, the key is assumed to be top-level.
 */
export function decodingsOf(
  readers: readonly SyncedSecret[],
  path: VaultPath,
  key: KeyName,
  tree: KeyTree = new Map(),
): readonly KeyDecoding[] {
  const isNested = isNestedKey(tree, key);
  return readers.flatMap((reader) =>
    reader.reads
      .filter((read) => read.path === path && read.version === undefined && readsKey(read, key, isNested))
      .map((read) => {
        const [name = key] = read.secretKey === undefined ? extractedAs(read, key) : [read.secretKey];
        const inTemplate =
          reader.decodedInTemplate?.some((each) => each === name || each === anyName) === true;
        return { reader, key, decoding: combine(read.decoding, inTemplate ? reader : undefined) };
      }),
  );
}

/**
 * Whether this entry of an ExternalSecret fetches the key as a value of its own, instead of inside a JSON object.
 * `dataFrom.extract` does so only for the direct children of the object that it selects.
 */
function readsKey({ how, property, selector }: SecretRead, key: KeyName, isNested: boolean): boolean {
  // A backslash escapes a dot that belongs to a key's name, and `|` descends like a dot.
  const selected = selector?.replaceAll('\\', '').replaceAll('|', '.');
  if (how !== 'extract') return how === 'data' && (property ?? selected) === key;
  if (selected === undefined) return !isNested;
  // The selector is a more complex expression than a key name, so assume that it selects the key.
  if (!KeyName.safeParse(selected).success) return true;
  return key.startsWith(`${selected}.`) && !key.slice(selected.length + 1).includes('.');
}

function combine(
  strategy: Decoding | undefined,
  template: Pick<SyncedSecret, 'templateDecoding'> | undefined,
): KeyDecoding['decoding'] {
  if (template === undefined) return strategy ?? 'None';
  return strategy === undefined ? (template.templateDecoding ?? 'Base64') : 'unknown';
}

/**
 * Returns a recipe (the format of a generated value) whose values reach the Secret unchanged, or throws
 * not-rotatable.
 *
 * With `decodingStrategy: Auto`, External Secrets decodes anything that is valid base64, and a password of 32 letters
 * and digits is. Go's decoders reject any length that isn’t a multiple of four. So the password gets one more
 * character to prevent decoding, unless the user chose its length.
 */
export function fitRecipeToDecoding<Format extends Recipe>(
  recipe: Format,
  decodings: readonly KeyDecoding[],
  { activity, isLengthChosen }: { readonly activity: string; readonly isLengthChosen: boolean },
): Format {
  // An ExternalSecret that decodes base64 expects encoded random bytes, which is what the `base64` kind generates.
  const isBinary = recipe.kind === 'base64' && decodings.some(({ decoding }) => decoding === 'Base64');
  const harmless = ['None', 'Auto', ...(isBinary ? ['Base64'] : [])];
  const strict = decodings.find(({ decoding }) => !harmless.includes(decoding));
  if (strict !== undefined) throw notIntact(activity, strict, 'format');
  const auto = decodings.find(({ decoding }) => decoding === 'Auto');
  if (auto === undefined || isBinary || recipe.length % 4 !== 0) return recipe;
  if (recipe.kind === 'password' && !isLengthChosen) return { ...recipe, length: recipe.length + 1 };
  throw notIntact(activity, auto, 'length');
}

/**
 * The kinds that `decodingStrategy: Auto` would decode. A WireGuard key is base64, and the 32-character password of
 * an htpasswd pair is valid base64 too.
 */
const pairsThatLookEncoded: readonly KeyPairKind[] = ['wireguard', 'htpasswd'];

/** Throws not-rotatable if an ExternalSecret would decode either half of a key pair. */
export function assertKeyPairArrives(
  kind: KeyPairKind,
  decodings: readonly KeyDecoding[],
  activity: string,
): void {
  const found = decodings.find(
    ({ decoding }) => decoding !== 'None' && (decoding !== 'Auto' || pairsThatLookEncoded.includes(kind)),
  );
  if (found !== undefined) throw notIntact(activity, found, 'key-pair');
}

/**
 * Throws not-rotatable if an ExternalSecret would fail to decode a value that a person entered, or would corrupt it.
 */
export function assertValueArrives(
  value: SecretValue,
  decodings: readonly KeyDecoding[],
  activity: string,
): void {
  const [standard, urlSafe] = [value.decodesAs('base64'), value.decodesAs('base64url')];
  const automatic = standard ?? urlSafe;
  const isEncoded = decodings.some(({ decoding }) => decoding === 'Base64' || decoding === 'Base64URL');
  const arrives: Record<KeyDecoding['decoding'], boolean> = {
    None: true,
    Base64: standard !== undefined,
    Base64URL: urlSafe !== undefined,
    // Refuse a value that `Auto` would decode to binary data, because it is probably a token that merely looks like
    // base64. Accept it if it decodes to text, or if another ExternalSecret expects base64: it was then encoded on
    // purpose.
    Auto: automatic !== 'bytes' || isEncoded,
    unknown: false,
  };
  const found = decodings.find(({ decoding }) => !arrives[decoding]);
  if (found !== undefined) throw notIntact(activity, found, 'entered');
}

/** Tells the person who is about to enter a value that it will be decoded. */
export function decodingWarnings(decodings: readonly KeyDecoding[]): readonly string[] {
  const warnings = decodings.flatMap(({ key, decoding }) => {
    if (decoding === 'None') return [];
    return decoding === 'Auto'
      ? `External Secrets decodes ${key} if it looks like base64. If your value could be mistaken for base64, enter it base64-encoded.`
      : `External Secrets decodes ${key}, so enter it base64-encoded.`;
  });
  return [...new Set(warnings)];
}

function notIntact(
  activity: string,
  { reader, key, decoding }: KeyDecoding,
  value: Refusal<'value-decoded'>['value'],
): RefusalError {
  return new RefusalError(
    { code: 'value-decoded', reader: formatObjectName(reader), key, decoding, value },
    activity,
  );
}

/** Whether the app gets the bytes that the value encodes, and so another format than the generated one. */
export function isDecoded(decodings: readonly KeyDecoding[]): boolean {
  return decodings.some(({ decoding }) => decoding === 'Base64');
}
