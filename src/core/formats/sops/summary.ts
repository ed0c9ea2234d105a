/** Reads what a SOPS file shows without its key. The result has names, dates and hashes, but none of the file's values. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { Namespace, ResourceName } from '../../names/names.ts';
import { isSkippedByFlux } from '../secret-overrides.ts';
import { describeYamlError, parseYaml } from '../yaml.ts';
import { type FlatPair, readPairs } from './flat.ts';
import { leavesOf, type SecretSection, type SopsLeaf, sectionOf } from './leaves.ts';
import { substituteAnnotation } from './substitution.ts';

export interface SopsFile {
  /** When any value was last encrypted, in ISO 8601. The others may be older. */
  readonly lastEncrypted: string | undefined;
  /** The age recipients of all key groups, as `recipientId` shortens them. */
  readonly recipients: readonly string[];
  /** The encrypted values. If it has any under `data` or `stringData`, only those. */
  readonly values: readonly SopsValue[];
  /** The values in plaintext. */
  readonly clear: readonly ValuePlace[];
  /** The Secrets whose kind and name are in plaintext. */
  readonly secrets: readonly SopsSecret[];
}

export interface ValuePlace {
  /** A Secret's key, or else the path to the value with dots. */
  readonly key: string;
  readonly section: SecretSection | undefined;
  readonly document: number;
}

export interface SopsValue extends ValuePlace {
  /** A hash of the ciphertext. The same hash means the same value, but another hash doesn't mean another value. */
  readonly digest: string;
}

export interface SopsSecret {
  readonly document: number;
  readonly name: ResourceName;
  readonly namespace: Namespace | undefined;
  /** Whether an annotation tells Flux not to update it. */
  readonly isSkipped: boolean;
  readonly allowsSubstitution: boolean;
  readonly isImmutable: boolean;
}

export interface DamagedFile {
  /** A clause that can follow "because". It never quotes the file. */
  readonly problem: string;
}

export const notEncrypted = 'the file is not encrypted with SOPS';

const incompleteMetadata = 'its SOPS metadata is missing or incomplete';

function incompleteValue(line: number): DamagedFile {
  return { problem: `the encrypted value on line ${line} is incomplete` };
}

export function readSopsFile(text: string): SopsFile | DamagedFile {
  const pairs = readPairs(text);
  if (typeof pairs === 'number') return { problem: `line ${pairs} is neither a key nor a comment` };
  return pairs === undefined ? readTreeFile(text) : readFlatFile(pairs);
}

/** Reads YAML or JSON. */
function readTreeFile(text: string): SopsFile | DamagedFile {
  const { documents, lineAt } = parseYaml(text);
  const problem = documents.find((each) => each.problem)?.problem;
  if (problem !== undefined) return { problem: describeYamlError(problem) };
  const metadata = documents.flatMap(({ value }) => Metadata.safeParse(value).data?.sops ?? []);
  const [first] = metadata;
  if (first === undefined) return { problem: text.includes('ENC[') ? incompleteMetadata : notEncrypted };
  // In a list, SOPS writes an encrypted comment as an item.
  const leaves = leavesOf(documents).filter(({ ciphertext }) => !ciphertext?.endsWith(',type:comment]'));
  const sealed = new Set(leaves.flatMap(({ ciphertext, document }) => (ciphertext ? document : [])));
  if (documents.some(({ value }, index) => sealed.has(index) && !Metadata.safeParse(value).success))
    return { problem: incompleteMetadata };
  const broken = leaves.find(({ ciphertext }) => ciphertext !== undefined && !wholeValue.test(ciphertext));
  if (broken !== undefined) return incompleteValue(lineAt(broken.node.range?.[0] ?? 0));
  const values = leaves.flatMap(({ ciphertext, ...leaf }) =>
    ciphertext === undefined ? [] : { ...placeOf(leaf), digest: digestOf(ciphertext) },
  );
  const ofSecrets = values.filter(({ section }) => section !== undefined);
  const groups = metadata.flatMap((each) => [each, ...(each.key_groups ?? [])]);
  return {
    lastEncrypted: dateOf(first.lastmodified),
    recipients: recipientsOf(groups.flatMap(({ age }) => age ?? []).map(({ recipient }) => recipient)),
    values: ofSecrets.length > 0 ? ofSecrets : values,
    clear: leaves.filter(({ ciphertext }) => ciphertext === undefined).map(placeOf),
    secrets: documents.flatMap(({ value }, document) => readSecret(value, document) ?? []),
  };
}

export function keysOf({ values }: Pick<SopsFile, 'values'>): readonly string[] {
  return [...new Set(values.map(({ key }) => key))];
}

/** A post-quantum recipient has about 2,000 characters. Its start identifies it, and any other recipient stays whole. */
export function recipientId(recipient: string): string {
  return recipient.slice(0, 62);
}

export function isAgeRecipient(text: string): boolean {
  return /^age1[0-9a-z]{58,}$/.test(text);
}

const wholeValue = /^ENC\[AES256_GCM,data:[\w+/=]*,iv:[\w+/=]+,tag:[\w+/=]+,type:\w+\]$/;

const KeyGroup = z.object({ age: z.array(z.object({ recipient: z.string() })).nullish() });

const Metadata = z.object({
  sops: KeyGroup.extend({
    mac: z.string().regex(wholeValue),
    lastmodified: z.string().optional().catch(undefined),
    key_groups: z.array(KeyGroup).nullish(),
  }),
});

const Secret = z.object({
  kind: z.literal('Secret'),
  immutable: z.unknown().optional(),
  metadata: z.object({
    name: ResourceName,
    namespace: Namespace.optional().catch(undefined),
    labels: z.record(z.string(), z.unknown()).catch({}),
    annotations: z.record(z.string(), z.unknown()).catch({}),
  }),
});

function readSecret(value: unknown, document: number): SopsSecret | undefined {
  const secret = Secret.safeParse(value).data;
  if (secret === undefined) return undefined;
  const { name, namespace, labels, annotations } = secret.metadata;
  return {
    document,
    name: copyOf(name),
    namespace: namespace && copyOf(namespace),
    isSkipped: isSkippedByFlux(labels, annotations),
    allowsSubstitution: [labels, annotations].every((each) => each[substituteAnnotation] !== 'disabled'),
    isImmutable: secret.immutable === true,
  };
}

function readFlatFile(pairs: readonly FlatPair[]): SopsFile | DamagedFile {
  const metadata = new Map(pairs.flatMap(({ isMetadata, key, value }) => (isMetadata ? [[key, value]] : [])));
  if (!wholeValue.test(metadata.get('mac') ?? '')) return { problem: incompleteMetadata };
  const own = pairs.filter(({ isMetadata, value }) => !isMetadata && value !== '');
  const { sealed = [], clear = [] } = Object.groupBy(own, ({ value }) =>
    value.startsWith('ENC[') ? 'sealed' : 'clear',
  );
  const broken = sealed.find(({ value }) => !wholeValue.test(value));
  if (broken !== undefined) return incompleteValue(broken.line);
  const place = ({ key }: FlatPair): ValuePlace => placeOf({ path: [key], document: 0 });
  return {
    lastEncrypted: dateOf(metadata.get('lastmodified')),
    recipients: recipientsOf(
      [...metadata].flatMap(([key, value]) => (key.endsWith('_recipient') ? value : [])),
    ),
    values: sealed.map((each) => ({ ...place(each), digest: digestOf(each.value) })),
    clear: clear.map(place),
    secrets: [],
  };
}

/** Threat: a key has markup or look-alike letters. They are encoded as in a URL, so that two keys stay apart. */
function placeOf({ path, document }: Pick<SopsLeaf, 'path' | 'document'>): ValuePlace {
  const section = sectionOf(path);
  const key = (section === undefined ? path : path.slice(1)).join('.').slice(0, 253);
  const shown = key.replace(/[^\w./ -]+/g, (other) =>
    Buffer.from(other).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
  return { key: copyOf(shown.slice(0, 253)), section, document };
}

function recipientsOf(all: readonly string[]): readonly string[] {
  return [
    ...new Set(
      all
        .map((each) => each.trim())
        .filter(isAgeRecipient)
        .map(recipientId),
    ),
  ].map(copyOf);
}

function digestOf(ciphertext: string): string {
  return createHash('sha256').update(ciphertext).digest('base64url').slice(0, 16);
}

function dateOf(text: string | undefined): string | undefined {
  const time = Date.parse(text ?? '');
  return Number.isNaN(time) ? undefined : new Date(time).toISOString();
}

/** Threat: V8 keeps a whole string alive for as long as a slice of it, so a cached summary would hold the file. */
function copyOf<Text extends string>(text: Text): Text {
  return Buffer.from(text).toString() as Text;
}

export const ageKeyRunbook = 'docs/runbooks/age-key.md';
