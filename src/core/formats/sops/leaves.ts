/** Lists the values of a SOPS file in YAML or JSON, in the order in which its MAC covers them. */

import { isMap, isScalar, isSeq, type Scalar } from 'yaml';
import type { ParsedDocument } from '../yaml.ts';

export interface SopsLeaf {
  /** The index of its YAML document. */
  readonly document: number;
  /** The keys that lead to it. SOPS leaves out the indexes of lists. */
  readonly path: readonly string[];
  readonly node: Scalar;
  /** Absent if the value is in plaintext. */
  readonly ciphertext: string | undefined;
}

/** Leaves out the `sops` metadata, and values that are null or empty, which SOPS never encrypts. */
export function leavesOf(documents: readonly ParsedDocument[]): readonly SopsLeaf[] {
  return documents.flatMap(({ tree }, document) => leavesIn(tree.contents, document, []));
}

function leavesIn(node: unknown, document: number, path: readonly string[]): readonly SopsLeaf[] {
  if (isSeq(node)) return node.items.flatMap((item) => leavesIn(item, document, path));
  if (isMap(node))
    return node.items.flatMap(({ key, value }) => {
      const name = isScalar(key) ? (key.source ?? '') : '';
      return path.length === 0 && name === 'sops' ? [] : leavesIn(value, document, [...path, name]);
    });
  if (!isScalar(node) || node.value === null || node.value === '') return [];
  const { value } = node;
  const ciphertext = typeof value === 'string' && value.startsWith('ENC[') ? value : undefined;
  return [{ document, path, node, ciphertext }];
}

export const secretSections = ['data', 'stringData'] as const;

export type SecretSection = (typeof secretSections)[number];

/** Returns undefined unless the path is that of a Secret's value. */
export function sectionOf(path: readonly string[]): SecretSection | undefined {
  return path.length === 2 ? secretSections.find((each) => each === path[0]) : undefined;
}
