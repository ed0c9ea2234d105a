/** Encrypts a document tree in the SOPS file format. */

import { createCipheriv, createHash, type Hash } from 'node:crypto';
import { Encrypter as AgeEncrypter, armor } from 'age-encryption';
import type { Clock } from '../../../core/clock.ts';
import type { EncryptionRule, Selection, SelectionKind } from '../../../core/ports/encrypter.ts';
import type { Random } from '../../../core/secret-value.ts';
import { type Branch, branch, type Leaf, type Tree, text } from './document.ts';
import { emitYaml } from './emit-yaml.ts';
import { compilePattern, oneLine, sopsError } from './rules.ts';

export interface EncryptionContext {
  readonly random: Random;
  readonly clock: Clock;
}

/** The SOPS format version, which `sops` requires in every file. */
const formatVersion = '3.11.0';

/**
 * Returns the text of an encrypted file: the tree, followed by the metadata needed to decrypt it. The age library
 * always uses the system's randomness, not `random`.
 */
export async function buildEncryptedFile(
  tree: Branch,
  rule: EncryptionRule,
  { random, clock }: EncryptionContext,
): Promise<string> {
  const dataKey = random(32);
  try {
    const encryptText = createTextEncrypter(dataKey, random);
    const { tree: encrypted, digest } = encryptTree(tree, rule, encryptText);
    const lastModified = formatLastModified(clock);
    const age = await Promise.all(
      rule.recipients.map(async (recipient) =>
        branch({ enc: text(await wrapKey(dataKey, recipient)), recipient: text(recipient) }),
      ),
    );
    const sops = sortedBranch({
      age: { kind: 'list', items: age },
      [rule.selection.by]: text(rule.selection.pattern),
      lastmodified: text(lastModified),
      mac: text(encryptText('str', digest, lastModified)),
      mac_only_encrypted: rule.macOnlyEncrypted ? { kind: 'leaf', type: 'bool', text: 'True' } : undefined,
      version: text(formatVersion),
    });
    const entries = [...encrypted.entries, ...branch({ sops }).entries];
    return emitYaml({ kind: 'branch', entries }, rule.indent);
  } finally {
    dataKey.fill(0);
  }
}

export function formatLastModified(clock: Clock): string {
  return `${new Date(clock.now()).toISOString().slice(0, 19)}Z`;
}

/** Encrypts one value, bound to its path in the file. */
export type EncryptText = (type: Leaf['type'], text: string, location: string) => string;

/** The SOPS format uses a 32-byte IV, although 12 bytes is usual for GCM. */
const ivSize = 32;

/**
 * Encrypts with AES-256-GCM and a new IV for each value. The path is authenticated too, so a value that is moved to
 * another key doesn't decrypt. The format leaves empty strings empty.
 */
export function createTextEncrypter(key: Uint8Array, random: Random): EncryptText {
  return (type, text, location) => {
    if (text === '') return '';
    const iv = Buffer.from(random(ivSize));
    if (iv.length !== ivSize) throw new Error('the random source returned the wrong number of bytes');
    const cipher = createCipheriv('aes-256-gcm', key, iv);
    cipher.setAAD(Buffer.from(location, 'utf8'));
    const data = Buffer.concat([cipher.update(text, 'utf8'), cipher.final()]);
    const parts = [data, iv, cipher.getAuthTag()].map((part) => part.toString('base64'));
    return `ENC[AES256_GCM,data:${parts[0]},iv:${parts[1]},tag:${parts[2]},type:${type}]`;
  };
}

export interface Encrypted {
  readonly tree: Branch;
  /** SHA-512 over the plaintexts of the leaves, in order, as upper-case hex. */
  readonly digest: string;
}

/**
 * Hashed first if the MAC covers only the encrypted values (`mac_only_encrypted`), so that such a digest never equals
 * a digest of all values.
 */
const onlyEncryptedPrefix = createHash('sha256').update('sops').digest();

export function startDigest(macOnlyEncrypted: boolean): Hash {
  const hash = createHash('sha512');
  return macOnlyEncrypted ? hash.update(onlyEncryptedPrefix) : hash;
}

interface Walk {
  readonly rule: EncryptionRule;
  readonly select: Select;
  readonly encryptText: EncryptText;
  readonly hash: Hash;
}

/** The keys leading to a value, without list indexes. */
type Path = readonly string[];

/** Decides whether to encrypt the value at a path. */
type Select = (path: Path) => boolean;

/** Encrypts what the rule selects. Throws sops-left-clear if a secret leaf would stay unencrypted. */
export function encryptTree(tree: Branch, rule: EncryptionRule, encryptText: EncryptText): Encrypted {
  const hash = startDigest(rule.macOnlyEncrypted);
  const walk: Walk = { rule, select: createSelector(rule.selection), encryptText, hash };
  const encrypted = encryptBranch(walk, tree, []);
  return { tree: encrypted, digest: hash.digest('hex').toUpperCase() };
}

/** Selects as `sops` does: one matching key in the path is enough. */
export function createSelector({ by, pattern }: Selection): Select {
  const find = by.endsWith('_regex') ? compilePattern(pattern, () => invalidPattern(by)) : undefined;
  const inKey = find ?? ((key: string) => key.endsWith(pattern));
  const selectsMatches = !by.startsWith('un');
  // The bot writes no comments, so a pattern for them matches nothing.
  if (by.endsWith('comment_regex')) return () => !selectsMatches;
  return (path) => path.some(inKey) === selectsMatches;
}

function invalidPattern(by: SelectionKind): Error {
  return sopsError('sops-rule-unusable', {
    activity: 'encrypting a file',
    problem: `the ${by} setting in .sops.yaml is not a valid regular expression`,
    next: 'Fix the rule in .sops.yaml, then try again.',
  });
}

function encryptBranch(walk: Walk, { entries }: Branch, path: Path): Branch {
  return {
    kind: 'branch',
    entries: entries.map((entry) => ({
      ...entry,
      value: encryptValue(walk, entry.value, [...path, entry.key]),
    })),
  };
}

function encryptValue(walk: Walk, tree: Tree, path: Path): Tree {
  if (tree.kind === 'branch') return encryptBranch(walk, tree, path);
  if (tree.kind === 'leaf') return encryptLeaf(walk, tree, path);
  return { kind: 'list', items: tree.items.map((item) => encryptBranch(walk, item, path)) };
}

function encryptLeaf({ rule, select, encryptText, hash }: Walk, leaf: Leaf, path: Path): Leaf {
  const selected = select(path);
  if (selected || !rule.macOnlyEncrypted) hash.update(leaf.text, 'utf8');
  if (selected) return text(encryptText(leaf.type, leaf.text, `${path.join(':')}:`));
  if (leaf.secret) throw plaintextValueError(rule, path);
  return leaf;
}

function plaintextValueError(rule: EncryptionRule, path: Path): Error {
  return sopsError('sops-left-clear', {
    activity: `encrypting with ${rule.name}`,
    problem: `the ${rule.selection.by} setting in .sops.yaml (${oneLine(rule.selection.pattern)}) would leave ${oneLine(path.join('.'))} in plaintext`,
    next: 'Change the rule to encrypt stringData, for example with encrypted_regex: ^(data|stringData)$.',
  });
}

/** Encrypts the data key for one recipient, as an armored age file. */
export async function wrapKey(dataKey: Uint8Array, recipient: string): Promise<string> {
  const encrypter = new AgeEncrypter();
  encrypter.addRecipient(recipient);
  return armor.encode(await encrypter.encrypt(dataKey));
}

/** Sorted by key, as `sops` sorts its metadata. */
function sortedBranch(entries: Parameters<typeof branch>[0]): Branch {
  return branch(Object.fromEntries(Object.entries(entries).toSorted(([a], [b]) => (a < b ? -1 : 1))));
}
