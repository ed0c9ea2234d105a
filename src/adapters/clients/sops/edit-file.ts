/**
 * Replaces all encrypted values of a SOPS file without its key. With no ciphertext left to keep, the file can get a new
 * data key. Only the values, the MAC, the date and the wrapped keys change in its text.
 */

import { isNode, isScalar, Scalar, visit } from 'yaml';
import { z } from 'zod';
import { leavesOf, type SopsLeaf, sectionOf } from '../../../core/formats/sops/leaves.ts';
import { isEmptyDocument, type ParsedDocument, parseYaml } from '../../../core/formats/yaml.ts';
import { type EditObstacle, type EncryptionRule, selectionKinds } from '../../../core/ports/encrypter.ts';
import { isPlainText } from './document.ts';
import {
  createSelector,
  createTextEncrypter,
  type EncryptionContext,
  formatLastModified,
  startDigest,
  wrapKey,
} from './encrypt-document.ts';
import { defaultSelection, nonAgeKeyKinds } from './rules.ts';

const Metadata = z.looseObject({
  age: z.array(z.object({ recipient: z.string(), enc: z.string() })).nullish(),
  key_groups: z.array(z.unknown()).nullish(),
  mac: z.string(),
  lastmodified: z.string(),
  mac_only_encrypted: z.boolean().nullish(),
});

type Metadata = z.infer<typeof Metadata>;

interface OpenFile {
  readonly documents: readonly ParsedDocument[];
  readonly leaves: readonly SopsLeaf[];
  readonly metadata: Metadata;
}

/** Returns the file if `editFile` can replace exactly these keys in it, and otherwise why not. */
export function openForEdit(
  text: string,
  keys: readonly string[],
  { recipients }: Pick<EncryptionRule, 'recipients'>,
): OpenFile | EditObstacle {
  const documents = parseYaml(text).documents.filter(({ tree }) => !isEmptyDocument(tree));
  const all = documents.map(({ value }) => z.object({ sops: Metadata }).safeParse(value).data?.sops);
  const [metadata] = all;
  if (metadata === undefined || all.some((each) => each?.mac !== metadata.mac)) return 'format';
  const otherKeys = findOtherKeys(metadata);
  if (otherKeys !== undefined) return otherKeys;
  if (text.includes(',type:comment]')) return 'encrypted-comments';
  const leaves = leavesOf(documents);
  const encrypted = leaves.filter(({ ciphertext }) => ciphertext !== undefined);
  const names = encrypted.map(({ path }) => sectionOf(path) && path[1]);
  if (!isSameList(names, keys)) return 'other-values';
  const listed = (metadata.age ?? []).map(({ recipient }) => recipient);
  if (!isSameList([...new Set(listed)], recipients)) return 'recipients-differ';
  const file = { documents, leaves, metadata };
  return isUnderstood(file) ? file : 'format';
}

function findOtherKeys(metadata: OpenFile['metadata']): EditObstacle | undefined {
  if ((metadata.key_groups ?? []).length > 0) return 'key-groups';
  return nonAgeKeyKinds({ ...metadata, age: undefined }).length > 0 ? 'other-keys' : undefined;
}

function isSameList(found: readonly (string | undefined)[], wanted: readonly string[]): boolean {
  return found.length === wanted.length && wanted.every((each) => found.includes(each));
}

/** Threat: `sops` reads some value differently, so that the MAC doesn't match and nobody can decrypt the file. */
function isUnderstood({ documents, leaves, metadata }: OpenFile): boolean {
  const [selection = defaultSelection, another] = selectionKinds.flatMap((by) => {
    const pattern = metadata[by];
    return typeof pattern === 'string' && pattern !== '' ? { by, pattern } : [];
  });
  if (another !== undefined || selection.by.endsWith('comment_regex') || documents.some(hasIndirection))
    return false;
  const isSelected = createSelector(selection);
  return leaves.every(({ path, node, ciphertext }) =>
    ciphertext === undefined
      ? !isSelected(path) && (metadata.mac_only_encrypted === true || textInMac(node) !== undefined)
      : isSelected(path),
  );
}

/** Whether it has an alias, an anchor or a tag. */
function hasIndirection({ tree }: ParsedDocument): boolean {
  let isFound = false;
  visit(tree, (_key, node) => {
    isFound ||= isNode(node) && (node.tag !== undefined || ('anchor' in node && node.anchor !== undefined));
  });
  return isFound;
}

/** The integers and times that Go prints as they are written. */
const canonical = /^(?:0|-?[1-9]\d{0,14}|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)$/;

/** The text with which a plaintext value enters the MAC. Undefined if that isn't certain. */
function textInMac({ type, value, source = '' }: Scalar): string | undefined {
  if (type !== Scalar.PLAIN) return String(value);
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  return isPlainText(source) || canonical.test(source) ? source : undefined;
}

type Edit = readonly [node: unknown, value: string];

/** `plaintextOf` returns the new value of an encrypted leaf. */
export async function editFile(
  text: string,
  { documents, leaves, metadata }: OpenFile,
  plaintextOf: (leaf: SopsLeaf) => string,
  { random, clock }: EncryptionContext,
): Promise<string> {
  const dataKey = random(32);
  try {
    const encrypt = createTextEncrypter(dataKey, random);
    const coversAll = metadata.mac_only_encrypted !== true;
    const hash = startDigest(!coversAll);
    const edits: Edit[] = [];
    for (const leaf of leaves) {
      if (leaf.ciphertext !== undefined) {
        const value = plaintextOf(leaf);
        hash.update(value);
        edits.push([leaf.node, encrypt('str', value, `${leaf.path.join(':')}:`)]);
      } else if (coversAll) hash.update(textInMac(leaf.node) ?? '');
    }
    const now = formatLastModified(clock);
    const mac = encrypt('str', hash.digest('hex').toUpperCase(), now);
    const wrapped = await Promise.all((metadata.age ?? []).map((each) => wrapKey(dataKey, each.recipient)));
    const ofMetadata = documents.flatMap(({ tree }): readonly Edit[] => [
      [tree.getIn(['sops', 'mac'], true), mac],
      [tree.getIn(['sops', 'lastmodified'], true), now],
      ...wrapped.map((key, index): Edit => [tree.getIn(['sops', 'age', index, 'enc'], true), key]),
    ]);
    return withEdits(text, [...edits, ...ofMetadata]);
  } finally {
    dataKey.fill(0);
  }
}

function withEdits(text: string, edits: readonly Edit[]): string {
  return edits
    .map(([node, value]) => {
      if (!isScalar(node) || node.range == null) throw new Error('a SOPS file lacks a part of its metadata');
      const [start, end] = node.range;
      return { start, end, written: inStyleOf(node, text.slice(start, end), value) };
    })
    .toSorted((a, b) => b.start - a.start)
    .reduce((edited, { start, end, written }) => edited.slice(0, start) + written + edited.slice(end), text);
}

/** Writes a value as the old one was written. Double quotes suit every other case, including JSON. */
function inStyleOf({ type }: Scalar, old: string, value: string): string {
  if (type === Scalar.PLAIN && value.startsWith('ENC[')) return value;
  if (type !== Scalar.BLOCK_LITERAL && type !== Scalar.BLOCK_FOLDED) return JSON.stringify(value);
  const [newLine = '\n'] = /\r?\n +/.exec(old) ?? [];
  const header = value.endsWith('\n') ? '|' : '|-';
  return [header, ...value.trimEnd().split('\n')].join(newLine) + old.slice(old.trimEnd().length);
}
