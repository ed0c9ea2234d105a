import * as fc from 'fast-check';
import { Document, Pair, Scalar, YAMLMap } from 'yaml';
import type { Selection } from '../../../../../src/core/ports/encrypter.ts';
import { anyCharacter } from '../../../../support/any-character.ts';
import type { Read, ReadMap } from './read-sops.ts';

/** One selection of each kind. */
export const selections: readonly Selection[] = [
  { by: 'unencrypted_suffix', pattern: '_unencrypted' },
  { by: 'encrypted_suffix', pattern: '_secret' },
  { by: 'encrypted_regex', pattern: '^(data|stringData)$' },
  { by: 'unencrypted_regex', pattern: '^(kind|metadata)|name' },
  { by: 'encrypted_comment_regex', pattern: 'seal this' },
  { by: 'unencrypted_comment_regex', pattern: 'leave this' },
];

/** The other settings of a rule. */
const shapesOf = (among: readonly Selection[]) =>
  fc.record({
    selection: fc.constantFrom(...among),
    macOnlyEncrypted: fc.boolean(),
    indent: fc.constantFrom(2, 3, 4, 8),
  });

/** A document and its content: the writer gets the text, and a reader must return the content. */
export interface Sample {
  readonly text: string;
  readonly content: ReadMap;
}

interface Drawn {
  readonly value: Read;
  readonly node: unknown;
}

/** Strings that readers tend to mistake for something else, and strings that break layouts. */
const trickyTexts = [
  '',
  ' ',
  'null',
  '~',
  'yes',
  'No',
  'on',
  'true',
  'FALSE',
  '123',
  '-1.5e3',
  '1_000',
  '0x1F',
  '0777',
  '.inf',
  '12:30:45',
  '2024-01-01',
  '2024-01-01T00:00:00Z',
  '<<',
  '=',
  '- a',
  'a: b',
  'a #b',
  '# c',
  '---',
  '...',
  '*a',
  '&a',
  '!a',
  '%a',
  '@a',
  '`a',
  '|',
  '>',
  "it's",
  '"quoted"',
  'back\\slash',
  'ENC[AES256_GCM,data:,iv:,tag:,type:str]',
  'line\nline',
  'line\n',
  'line\n\n',
  '\nline',
  '  line\n  line',
  'line \nline',
  'tab\tline\n\tline',
  'carriage\r\nreturn',
  'größer 漢字',
  '😀\u0301',
  '\u2028\u0085\ufeff\u00a0',
  '\u0001\u007f',
  '-----BEGIN X-----\nAAAA\n-----END X-----\n',
];

const texts = fc.oneof(
  fc.constantFrom(...trickyTexts),
  fc.string({ unit: anyCharacter, maxLength: 20 }).filter((text) => text.isWellFormed()),
  fc.string({ unit: 'grapheme', maxLength: 40 }),
);

const keys = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.constantFrom('data', 'stringData', 'metadata', 'name', 'a_secret', 'b_unencrypted'),
  },
  {
    weight: 2,
    arbitrary: fc.constantFrom('10', '9', '1.5', 'on', 'true', 'a:b', 'a b', '"q"', '#x', 'größe', '-', ''),
  },
  { weight: 1, arbitrary: fc.string({ maxLength: 12 }) },
);

const textLeaf = fc
  .tuple(texts, fc.constantFrom('QUOTE_DOUBLE', 'QUOTE_SINGLE', 'BLOCK_LITERAL', 'BLOCK_FOLDED'))
  .map(([text, style]): Drawn => {
    const node = new Scalar(text);
    // Strings that no other style can represent.
    node.type = /[^\x20-\x7e\n]/.test(text) || /\s$|^\s/.test(text) ? 'QUOTE_DOUBLE' : (style as Scalar.Type);
    return { value: text, node };
  });

const { map } = fc.letrec<{ tree: Drawn; map: Drawn }>((tie) => ({
  tree: fc.oneof({ maxDepth: 4, withCrossShrink: true }, textLeaf, tie('map')),
  map: fc
    .uniqueArray(fc.tuple(keys, tie('tree')), { maxLength: 5, selector: ([key]) => key })
    .map((entries): Drawn => {
      const node = new YAMLMap();
      node.items = entries.map(([key, { node: value }]) => new Pair(keyNode(key), value));
      return { value: { map: entries.map(([key, { value }]) => [key, value]) }, node };
    }),
}));

function keyNode(key: string): Scalar {
  const node = new Scalar(key);
  node.type = 'QUOTE_DOUBLE';
  return node;
}

/** Documents of maps and strings, as a Secret is. */
const samples: fc.Arbitrary<Sample> = map
  .filter(
    ({ value }) =>
      (value as ReadMap).map.length > 0 && (value as ReadMap).map.every(([key]) => key !== 'sops'),
  )
  .map(({ value, node }) => {
    const document = new Document(undefined, { schema: 'failsafe' });
    document.contents = node as typeof document.contents;
    return { text: document.toString({ lineWidth: 0 }), content: value as ReadMap };
  });

/** Documents, each with a rule. */
export const casesOf = (among: readonly Selection[]) => fc.tuple(samples, shapesOf(among));

export const cases = casesOf(selections);
