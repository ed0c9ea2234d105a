/** Encrypts YAML that consists of maps and strings, so that tests can compare the encrypter with `sops`. */

import { parse } from 'yaml';
import { type Branch, text } from '../../src/adapters/clients/sops/document.ts';
import {
  buildEncryptedFile,
  type EncryptionContext,
} from '../../src/adapters/clients/sops/encrypt-document.ts';
import type { EncryptionRule } from '../../src/core/ports/encrypter.ts';

type Texts = ReadonlyMap<string, Texts | string>;

/** Values that the rule doesn't select stay in plaintext. */
export function encryptDocument(
  document: string,
  rule: EncryptionRule,
  context: EncryptionContext,
): Promise<string> {
  const texts = parse(document, { schema: 'failsafe', mapAsMap: true }) as Texts;
  return buildEncryptedFile(toBranch(texts), rule, context);
}

function toBranch(texts: Texts): Branch {
  return {
    kind: 'branch',
    entries: [...texts].map(([key, value]) => ({
      kind: 'pair',
      key,
      value: typeof value === 'string' ? text(value) : toBranch(value),
    })),
  };
}
