/** Parses any YAML into the tree that SOPS encrypts, so that tests can compare the encrypter with `sops`. */

import {
  isAlias,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Node,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
  type Pair as YamlPair,
} from 'yaml';
import {
  type Branch,
  type Comment,
  type Leaf,
  type List,
  type Pair,
  resolvePlain,
  type Tree,
} from '../../src/adapters/clients/sops/document.ts';
import {
  buildEncryptedFile,
  type EncryptionContext,
} from '../../src/adapters/clients/sops/encrypt-document.ts';
import { sopsError } from '../../src/adapters/clients/sops/rules.ts';
import { type ParsedYaml, parseYaml } from '../../src/core/formats/yaml.ts';
import type { EncryptionRule } from '../../src/core/ports/encrypter.ts';

/**
 * Encrypts any YAML document. Values that the rule doesn't select stay in plaintext, as the rule's author intended.
 * Throws sops-document if an encrypted file can't represent the document.
 */
export async function encryptDocument(
  document: string,
  rule: EncryptionRule,
  context: EncryptionContext,
): Promise<string> {
  return buildEncryptedFile(readDocument(document), rule, context);
}

/**
 * Parses one YAML document, keeping its order and comments. Like `sops`, it moves inline comments above their value
 * and drops empty lines. Throws sops-document, with the line number, for anything that an encrypted file can't
 * represent or that parsers disagree about: anchors, tags, multiple documents and non-decimal numbers.
 */
export function readDocument(text: string): Branch {
  return new Reader(text).read();
}

const taggedMessage = 'YAML tags aren’t supported in an encrypted file';

/** YAML parsers only look this far for the colon of a key. */
const maxKeyLength = 1000;

class Reader {
  readonly #parsed: ParsedYaml;

  constructor(text: string) {
    this.#parsed = parseYaml(text, { schema: 'failsafe' });
  }

  read(): Branch {
    const [first, ...others] = this.#parsed.documents;
    if (first === undefined) return this.#refuse('the document is empty');
    if (others.length > 0)
      return this.#refuse('the file contains several YAML documents, but only one is supported');
    const { tree: document, problem, warning } = first;
    if (problem !== undefined) return this.#refuse(`invalid YAML: ${problem.cause} (line ${problem.line})`);
    if (warning !== undefined) return this.#refuse(`${taggedMessage} (line ${warning.line})`);
    const { contents } = document;
    if (!isMap(contents)) return this.#refuse('the top level of the document must be a map');
    const branch = this.#branch(contents);
    const entries = [
      ...commentsOf(document.commentBefore),
      ...branch.entries,
      ...commentsOf(document.comment),
    ];
    const own = entries.some((entry) => entry.kind === 'pair' && entry.key === 'sops');
    return own ? this.#refuse('the document is already encrypted with SOPS') : { kind: 'branch', entries };
  }

  #tree(node: unknown): Tree {
    if (!isNode(node)) return { kind: 'leaf', type: 'null', text: '' };
    if (isAlias(node) || node.anchor !== undefined) {
      return this.#refuse('anchors and aliases aren’t supported in an encrypted file', offsetOf(node));
    }
    if (isCollection(node)) return isSeq(node) ? this.#list(node) : this.#branch(node);
    return this.#leaf(node);
  }

  #branch(map: YAMLMap): Branch {
    const entries = map.items.flatMap((item) => this.#pair(item));
    return {
      kind: 'branch',
      entries: [...commentsOf(map.commentBefore), ...entries, ...commentsOf(map.comment)],
    };
  }

  #pair({ key, value }: YamlPair): readonly (Pair | Comment)[] {
    if (!isScalar(key))
      return this.#refuse(
        'the YAML contains a key that is not a string',
        isNode(key) ? offsetOf(key) : undefined,
      );
    this.#assertUntagged(key);
    const name = this.#keyName(key);
    return [
      ...commentsOf(key.commentBefore),
      ...commentsOf(key.comment),
      ...scalarComments(value),
      { kind: 'pair', key: name, value: this.#tree(value) },
    ];
  }

  /** Returns a map key as a string. A key that looks like a number or a boolean keeps its text, as in Kubernetes. */
  #keyName(key: Scalar): string {
    const name = String(key.value);
    const plain = key.type === 'PLAIN';
    if (plain && (name === '<<' || resolvePlain(name)?.type === 'null')) {
      return this.#refuse('the YAML contains a key that is not a string', offsetOf(key));
    }
    if (name.length > maxKeyLength)
      return this.#refuse(`a key has more than ${maxKeyLength} characters`, offsetOf(key));
    return this.#wellFormed(name, key);
  }

  #list({ items, commentBefore, comment }: YAMLSeq): List {
    return {
      kind: 'list',
      items: [
        ...commentsOf(commentBefore),
        ...items.flatMap((item) => hoistComments(item, this.#tree(item))),
        ...commentsOf(comment),
      ],
    };
  }

  #leaf(scalar: Scalar): Leaf {
    this.#assertUntagged(scalar);
    const value = this.#wellFormed(String(scalar.value), scalar);
    if (scalar.type !== 'PLAIN') return { kind: 'leaf', type: 'str', text: value };
    const leaf = resolvePlain(value);
    if (leaf !== undefined) return leaf;
    return this.#refuse('a number must be written in decimal notation or put in quotes', offsetOf(scalar));
  }

  #assertUntagged(node: Node): void {
    if (node.tag !== undefined) this.#refuse(taggedMessage, offsetOf(node));
  }

  #wellFormed(text: string, node: Node): string {
    return text.isWellFormed()
      ? text
      : this.#refuse('the YAML contains a string that is not valid Unicode', offsetOf(node));
  }

  /** Throws sops-document. The message never quotes the document, which may contain secrets. */
  #refuse(wrong: string, offset?: number): never {
    const line = offset === undefined ? '' : ` (line ${this.#parsed.lineAt(offset)})`;
    throw sopsError('sops-document', {
      activity: 'encrypting a document',
      problem: `${wrong}${line}`,
      next: 'Fix the YAML, then try again.',
    });
  }
}

function commentsOf(text: string | null | undefined): readonly Comment[] {
  return (text ?? '')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => ({ kind: 'comment', text: line }));
}

function offsetOf({ range }: Node): number | undefined {
  return range?.[0];
}

/** Returns the comments on a value's line, and those between the key and the value. */
function scalarComments(value: unknown): readonly Comment[] {
  if (!isScalar(value)) return [];
  return [...commentsOf(value.commentBefore), ...commentsOf(value.comment)];
}

/*
 * Plain scalars must get the same types as in Go's YAML library, which `sops` uses to decrypt. A different type
 * breaks the MAC.
 */

/**
 * Moves the comments at the start of a list item to just above the item, because YAML parsers can't tell those two
 * positions apart.
 */
function hoistComments(node: unknown, tree: Tree): readonly (Tree | Comment)[] {
  if (tree.kind === 'leaf') return [...scalarComments(node), tree];
  const within: readonly (Tree | Comment | Pair)[] = tree.kind === 'list' ? tree.items : tree.entries;
  const first = within.findIndex(({ kind }) => kind !== 'comment');
  const head = within.slice(0, first < 0 ? within.length : first) as Comment[];
  if (head.length === 0) return [tree];
  const rest =
    tree.kind === 'list'
      ? { ...tree, items: tree.items.slice(head.length) }
      : { ...tree, entries: tree.entries.slice(head.length) };
  return [...head, rest];
}
