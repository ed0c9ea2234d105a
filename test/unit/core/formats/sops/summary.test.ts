import { expect, test } from 'vitest';
import { keysOf, readSopsFile } from '../../../../../src/core/formats/sops/summary.ts';

const sealed = (type = 'str') => `ENC[AES256_GCM,data:eA==,iv:eA==,tag:eA==,type:${type}]`;
const dotenv = (...lines) => [...lines, `sops_mac=${sealed()}`, 'sops_version=3.13.1', ''].join('\n');
const ini = (...lines) => [...lines, '[sops]', `mac = ${sealed()}`, 'version = 3.13.1', ''].join('\n');
const yaml = (text) => `${text}\nsops:\n  mac: ${sealed()}\n`;

test.each([
  ['SONARR__AUTH__APIKEY'],
  ['export API_KEY'],
  ['  API_KEY', 'API_KEY'],
  ['\uFEFFAPI_KEY', 'API_KEY'],
  ['Auth:Key', 'Auth%3AKey'],
  ['version'],
  ['mac'],
])('the dotenv key %j is read, whether it is encrypted or not', (written, key = written) => {
  expect(keysOf(readSopsFile(dotenv(`${written}=${sealed()}`)))).toEqual([key]);
  expect(readSopsFile(dotenv(`${written}=a=b`)).clear).toMatchObject([{ key }]);
});

test.each([
  ['dotenv', dotenv(`#${sealed('comment')}`, '# a=b', '', 'EMPTY=', `version=${sealed()}\r`)],
  ['INI', ini(`; ${sealed('comment')}`, '[app]', `version = ${sealed()}`)],
  ['YAML', yaml(`version: ${sealed()}\nlist:\n  - ${sealed('comment')}`)],
])('comments and metadata in %s are neither keys nor damage', (_format, text) => {
  expect(readSopsFile(text)).toMatchObject({ values: [{ key: 'version' }], clear: [] });
});

test('a plaintext INI value can have several lines', () => {
  expect(readSopsFile(ini('a_unencrypted = """one', 'two"""')).clear).toHaveLength(1);
});

test.each([
  ['a conflict marker', dotenv('<<<<<<< HEAD', `A=${sealed()}`)],
  ['a value that is cut short', dotenv('A=ENC[AES256_GCM,data:eA')],
  ['a MAC that is cut short', `A=${sealed()}\nsops_mac=ENC[AES`],
  ['a document without metadata', `${yaml(`a: ${sealed()}`)}---\nb: ${sealed()}\n`],
])('a file with %s is damaged', (_what, text) => {
  expect(readSopsFile(text)).toEqual({ problem: expect.any(String) });
});

test('two keys of one length with other letters stay apart', () => {
  expect(keysOf(readSopsFile(yaml(`ä: ${sealed()}\nö: ${sealed()}`)))).toEqual(['%C3%A4', '%C3%B6']);
});
