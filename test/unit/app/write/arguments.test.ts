import { expect, test } from 'vitest';
import { readWriteArguments } from '../../../../src/app/write/arguments.ts';
import { lineWords } from '../../../../src/changes/entry/line.ts';

const id = '--request 1e5d55c6-3f9a7c21b04e';
const read = (line: string) => readWriteArguments(line.split(' '));

test.each([
  `kv/apps/web SMTP_PASSWORD --after 3 ${id}`,
  'kv/apps/web smtp/password tls.key --after 3 --fingerprint xxxxxx21b04e',
  `team/kv/web A --generate B=hex:64 --generate C=password:32:symbols --after 0 --and team/kv/db A --after 2 --mount team/kv ${id}`,
  `kv/web --after 0 --from-secret web --for shop/web ${id}`,
  `kv/web password=DB_PASSWORD store:base64 --all-of web:base64url --after 0 --from-secret web --except A,B --for shop/web ${id}`,
  `kv/web A=one/A A=two/B --all-of two --after 0 --from-secret one --from-secret two --except two/C --for shop/a --for shop/b ${id}`,
  `kv/new --after 0 --and kv/other A --after 1 --from kv/old --from-version 3 ${id}`,
  'kv/web A --after 4 --from kv/web --from-version 2 --repair --fingerprint 3f9a7c21b04e',
])('reads the line that the bot prints: %s', (text) => {
  expect(lineWords(read(text).line).join(' ')).toBe(text);
});

test('a slash nests a key, and a dot doesn’t', () => {
  expect(read('kv/web smtp/password tls.key --after 3').line.writes[0]?.keys).toEqual([
    { name: 'smtp.password', isNested: true },
    { name: 'tls.key' },
  ]);
});

test.each([
  ['kv/web A', '--after is missing'],
  ['kv/web A --after 1 --after 2', '--after is given twice'],
  ['kv/web --after 1', 'names no key'],
  ['kv/web A A --after 1', 'a key is given twice'],
  ['kv/web a a/b --after 1', 'a key is given twice'],
  ['kv/web A --after 1 --and kv/web B --after 1', 'a path is given twice'],
  ['kv/web A --after 1 --and sys/policy B --after 1', 'must start with the mount'],
  ['kv/../sys/x A --after 1', 'must start with the mount'],
  ['kv/web A --after 1 --address https://hunter2.example.org', 'unknown flag'],
  ['kv/web A=hunter2 --after 1', 'a value can’t be an argument'],
  ['kv/web A --after 1 --request 1e5d55c6', 'the fingerprint'],
  ['kv/web --generate A=digits:4 --after 1', 'bits of entropy'],
  ['kv/web --generate A=hex:1000000 --after 1', 'too long'],
  ['kv/web A --after 1 --repair', '--repair needs a source'],
  ['kv/web A --after 1 --from-file B=hunter2', 'exactly one of the entered keys'],
  ['kv/web --after 0 --from-secret kube-system/hunter2 --for shop/web', 'the name in --from-secret'],
  ['kv/web --after 0 --from-secret web', 'of one namespace'],
  ['kv/web --after 0 --from-secret web --for shop/web --for other/web', 'of one namespace'],
  ['kv/web A=three/A --after 0 --from-secret one --from-secret two --for shop/web', 'a Secret’s key'],
  ['kv/web --after 0 --from other/old --from-version 1', 'must start with the mount'],
  ['kv/web --after 0 --from kv/old --from-version 0', '--from-version'],
])('refuses %s', (text, problem) => {
  expect(() => read(text)).toThrow(problem);
  expect(() => read(text)).not.toThrow('hunter2');
});
