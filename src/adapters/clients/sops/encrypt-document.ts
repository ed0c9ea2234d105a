/** Encrypts a document tree in the SOPS file format. */

import { createCipheriv, createHash, type Hash } from 'node:crypto';
import { Encrypter as AgeEncrypter, armor } from 'age-encryption';
import type { Clock } from '../../../core/clock.ts';
import type { EncryptionRule, Selection, SelectionKind } from '../../../core/ports/encrypter.ts';
import type { Random } from '../../../core/secret-value.ts';
import {
  type Branch,
  branch,
  type Comment,
  type Leaf,
  type LeafType,
  type List,
  type Tree,
  text,
} from './document.ts';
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
    const lastModified = `${new Date(clock.now()).toISOString().slice(0, 19)}Z`;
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

/** Encrypts one value, bound to its path in the file. */
export type EncryptText = (
  type: Exclude<LeafType, 'null'> | 'comment',
  text: string,
  location: string,
) => string;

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

interface Walk {
  readonly rule: EncryptionRule;
  readonly select: Select;
  readonly encryptText: EncryptText;
  readonly hash: Hash;
}

/** Decides whether to encrypt the value or comment at a location. */
export type Select = (location: Location) => boolean;

export interface Location {
  /** The keys leading to the location, without list indexes. */
  readonly path: readonly string[];
  /**
   * The comments directly above each level, outermost first. If the location is a comment, that comment is the last
   * entry.
   */
  readonly comments: readonly (readonly string[])[];
  readonly isComment: boolean;
}

/** Encrypts what the rule selects. Throws sops-left-clear if a secret leaf would stay unencrypted. */
export function encryptTree(tree: Branch, rule: EncryptionRule, encryptText: EncryptText): Encrypted {
  const hash = createHash('sha512');
  if (rule.macOnlyEncrypted) hash.update(onlyEncryptedPrefix);
  const walk: Walk = { rule, select: createSelector(rule.selection), encryptText, hash };
  const encrypted = encryptBranch(walk, tree, { path: [], comments: [] });
  return { tree: encrypted, digest: hash.digest('hex').toUpperCase() };
}

/** Selects as `sops` does: one matching key in the path, or one matching comment above, is enough. */
export function createSelector({ by, pattern }: Selection): Select {
  const find = by.endsWith('_regex') ? compilePattern(pattern, () => invalidPattern(by)) : undefined;
  const inKey = find ?? ((key: string) => key.endsWith(pattern));
  const selectsMatches = !by.startsWith('un');
  if (!by.endsWith('comment_regex')) return ({ path }) => path.some(inKey) === selectsMatches;
  return (location) => commentsAbove(location, selectsMatches).some(inKey) === selectsMatches;
}

function invalidPattern(by: SelectionKind): Error {
  return sopsError('sops-rule-unusable', {
    activity: 'encrypting a file',
    problem: `the ${by} setting in .sops.yaml is not a valid regular expression`,
    next: 'Fix the rule in .sops.yaml, then try again.',
  });
}

/**
 * Returns the comments that decide whether a location is encrypted. A comment that turns encryption on doesn't apply
 * to itself, and a comment that turns encryption off does, so that both stay readable.
 */
function commentsAbove({ comments, isComment }: Location, selectsMatches: boolean): readonly string[] {
  const all = comments.flat();
  return selectsMatches && isComment ? all.slice(0, -1) : all;
}

type Position = Omit<Location, 'isComment'>;

function encryptBranch(walk: Walk, { entries }: Branch, position: Position): Branch {
  assertNoTrailingComment(walk.rule, entries);
  const level = new Level(walk, position);
  return {
    kind: 'branch',
    entries: entries.map((entry) =>
      entry.kind === 'comment'
        ? level.comment(entry)
        : { ...entry, value: level.value(entry.value, [...position.path, entry.key]) },
    ),
  };
}

/**
 * Parsers sometimes attach a comment at the end of a map or list to the entry that follows. If the rule selects by
 * comment, the wrong leaves could then be encrypted, so such documents are rejected.
 */
function assertNoTrailingComment(
  { name, selection }: EncryptionRule,
  entries: readonly { readonly kind: string }[],
): void {
  if (!selection.by.endsWith('comment_regex') || entries.at(-1)?.kind !== 'comment') return;
  throw sopsError('sops-document', {
    activity: `encrypting with ${name}`,
    problem: `a YAML map or list ends with a comment, so Chatelaine can’t tell which values the ${selection.by} setting applies to`,
    next: 'Move the comment above an entry.',
  });
}

/** Tracks the comments within one map or list. A comment applies to the next entry and all its descendants. */
class Level {
  readonly #walk: Walk;
  readonly #position: Position;
  #above: readonly string[] = [];

  constructor(walk: Walk, position: Position) {
    this.#walk = walk;
    this.#position = position;
  }

  comment(comment: Comment): Comment {
    const { path, comments } = this.#position;
    this.#above = [...this.#above, comment.text];
    return encryptComment(this.#walk, comment, { path, comments: [...comments, this.#above] });
  }

  value(value: Tree, path: readonly string[]): Tree {
    const comments = [...this.#position.comments, this.#above];
    this.#above = [];
    return encryptValue(this.#walk, value, { path, comments });
  }
}

function encryptComment({ rule, select, encryptText }: Walk, comment: Comment, position: Position): Comment {
  if (!select({ ...position, isComment: true })) return comment;
  const encrypted = encryptText('comment', comment.text, authenticatedPath(position));
  const { by, pattern } = rule.selection;
  // Refuse a pattern that matches the comment's ciphertext. When decrypting, `sops` tests the pattern against the
  // encrypted comment, and would wrongly treat it as plaintext.
  if (by === 'unencrypted_comment_regex' && compilePattern(pattern, Error)(encrypted))
    throw patternMatchesCiphertext(rule);
  return { kind: 'comment', text: encrypted };
}

function authenticatedPath({ path }: Position): string {
  return `${path.join(':')}:`;
}

function patternMatchesCiphertext(rule: EncryptionRule): Error {
  return sopsError('sops-rule-unusable', {
    activity: `encrypting with ${rule.name}`,
    problem:
      'the rule’s unencrypted_comment_regex also matches encrypted comments, so sops couldn’t decrypt the file',
    next: 'Use a pattern that doesn’t match ENC[…] text.',
  });
}

function encryptValue(walk: Walk, tree: Tree, position: Position): Tree {
  if (tree.kind === 'branch') return encryptBranch(walk, tree, position);
  return tree.kind === 'list' ? encryptList(walk, tree, position) : encryptLeaf(walk, tree, position);
}

function encryptList(walk: Walk, { items }: List, position: Position): List {
  assertNoTrailingComment(walk.rule, items);
  const level = new Level(walk, position);
  return {
    kind: 'list',
    items: items.map((item) =>
      item.kind === 'comment' ? level.comment(item) : level.value(item, position.path),
    ),
  };
}

function encryptLeaf({ rule, select, encryptText, hash }: Walk, leaf: Leaf, position: Position): Leaf {
  if (leaf.type === 'null') return leaf;
  const selected = select({ ...position, isComment: false });
  if (selected || !rule.macOnlyEncrypted) hash.update(leaf.text, 'utf8');
  if (selected) return text(encryptText(leaf.type, leaf.text, authenticatedPath(position)));
  if (leaf.secret) throw plaintextValueError(rule, position);
  return leaf;
}

function plaintextValueError(rule: EncryptionRule, { path }: Position): Error {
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
