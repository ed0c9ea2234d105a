import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { EncryptionRule } from '../../../../../src/core/ports/encrypter.ts';
import { encryptDocument } from '../../../../support/sops-document.ts';
import { cases } from './arbitrary-document.ts';
import { byValue } from './compare-documents.ts';
import { makeKey, makeRule } from './make-rule.ts';
import { type Read, type ReadFile, readSops } from './read-sops.ts';

const key = await makeKey();

function encrypt(document: string, changes: Partial<EncryptionRule> = {}): Promise<string> {
  const surroundings = { random: randomBytes, clock: systemClock };
  return encryptDocument(document, makeRule([key.recipient], changes), surroundings);
}

async function roundTrip(document: string, changes: Partial<EncryptionRule> = {}): Promise<ReadFile> {
  return readSops(await encrypt(document, changes), key.identity);
}

const all = { selection: { by: 'unencrypted_suffix', pattern: '_unencrypted' } } as const;

function leavesOf(read: Read, path: readonly string[] = []): readonly (readonly string[])[] {
  if (Array.isArray(read)) return read.flatMap((each) => leavesOf(each, path));
  if (read !== null && typeof read === 'object' && 'map' in read) {
    return read.map.flatMap(([name, value]) => leavesOf(value, [...path, name]));
  }
  return read === null || read === '' ? [] : [path];
}

describe('any document', () => {
  test('decrypts to its original content, in order and with a valid MAC', async () => {
    await fc.assert(
      fc.property(cases, async ([{ text, content }, shape]) => {
        const read = await roundTrip(text, shape);
        expect(byValue(read.content)).toEqual(byValue(content));
        expect(read.macHolds).toBe(true);
      }),
    );
  });

  test('is encrypted only at the selected keys', async () => {
    const byKeys: Record<string, (path: readonly string[]) => boolean> = {
      encrypted_comment_regex: () => false,
      unencrypted_comment_regex: () => true,
      unencrypted_suffix: (path) => !path.some((name) => name.endsWith('_unencrypted')),
      encrypted_suffix: (path) => path.some((name) => name.endsWith('_secret')),
      encrypted_regex: (path) => path.some((name) => name === 'data' || name === 'stringData'),
      unencrypted_regex: (path) =>
        !path.some((name) => name.startsWith('kind') || name.startsWith('metadata') || name.includes('name')),
    };
    await fc.assert(
      fc.property(cases, async ([{ text, content }, shape]) => {
        const selected = byKeys[shape.selection.by];
        const { encrypted } = await roundTrip(text, shape);
        const expected = leavesOf(content).filter((path) => selected?.(path));
        expect(encrypted).toEqual(expected.map((path) => path.join('.')));
      }),
    );
  });

  test('keeps the order of keys that look like numbers', async () => {
    const { content, macHolds } = await roundTrip('10: a\n9: b\nx: c\n1: d\n', all);
    expect(content.map.map(([name]) => name)).toEqual(['10', '9', 'x', '1']);
    expect(macHolds).toBe(true);
  });
});
