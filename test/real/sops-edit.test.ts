import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createEncrypter } from '../../src/adapters/clients/sops/write-secret.ts';
import { plainText } from '../../src/core/cards/card.ts';
import { systemClock } from '../../src/core/clock.ts';
import { keysOf, readSopsFile } from '../../src/core/formats/sops/summary.ts';
import { SecretValue } from '../../src/core/secret-value.ts';
import { editCard } from '../../src/features/pull-requests/edit-cards.ts';
import { programPath } from './servers/locate.ts';
import { type AgeKey, makeAgeKey, runSops } from './servers/sops.ts';

/* Tests reading and editing files that the real sops has encrypted, and that it then decrypts. */

const encrypter = createEncrypter({ random: randomBytes, clock: systemClock });
let folder: string;
let key: AgeKey;
let second: AgeKey;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'sops-edit-'));
  [key, second] = await Promise.all([makeAgeKey(), makeAgeKey()]);
});
afterAll(() => rm(folder, { recursive: true }));

const head = 'apiVersion: v1\nkind: Secret\nmetadata:\n  name: app\n';
const one = `${head}stringData:\n  token: OLD\n`;
const usual = { encrypted_regex: '^(data|stringData)$' };
const macOnly = { ...usual, mac_only_encrypted: true };

async function encryptWithSops(plain: string, settings: object = usual, name = 'f.sops.yaml') {
  const rules = JSON.stringify({
    creation_rules: [{ age: `${key.recipient},${second.recipient}`, ...settings }],
  });
  await writeFile(join(folder, '.sops.yaml'), rules);
  await writeFile(join(folder, name), plain);
  const rule = () => encrypter.ruleFor({ path: '.sops.yaml', text: rules }, name);
  return { text: await runSops(folder, key, ['encrypt', name]), rule };
}

async function decrypted(text: string, by = key, name = 'f.sops.yaml'): Promise<string> {
  await writeFile(join(folder, name), text);
  return runSops(folder, by, ['decrypt', name]);
}

function replacement(value: string, keys = ['token'], substituted = false) {
  return { values: new Map(keys.map((each) => [each, new SecretValue(value)])), substituted };
}

/** The lines that an edit must leave as they are. */
const kept = (text: string) =>
  text.split('\n').filter((line) => !/ENC\[|lastmodified|AGE ENCRYPTED|^ +[\w+/=]+\r?$/.test(line));

describe('only the replaced values differ', () => {
  test.each([
    ['one value', one],
    ['mac_only_encrypted', one, macOnly],
    [
      'labels and annotations',
      `${head}  labels:\n    a: "1"\n  annotations:\n    note: |\n      two\n      lines é\nstringData:\n  token: OLD\n`,
    ],
    [
      'booleans, numbers, lists and null',
      `${head}  generation: 3\n  finalizers: [a, b]\n  creationTimestamp: null\nimmutable: false\nstringData:\n  token: OLD\n`,
    ],
    ['a date', `${head}  annotations:\n    made: 2024-01-02\nstringData:\n  token: OLD\n`],
    ['a float outside the MAC', `${head}  x: 1.50\nstringData:\n  token: OLD\n`, macOnly],
    ['data', `${head}data:\n  token: T0xE\n`],
    [
      'comments',
      `# yaml-language-server: $schema=x\n${head}  # why\n  namespace: media\nstringData:\n  token: OLD\n`,
    ],
    ['an empty key', `${one}  other: ""\n`],
    ['a second document', `${one}---\napiVersion: v1\nkind: Namespace\nmetadata:\n  name: media\n`],
    ['a narrow rule', `${one}  user: clear\n`, { encrypted_regex: '^token$' }],
    ['an unencrypted_regex', one, { unencrypted_regex: '^(apiVersion|kind|metadata)$' }],
    ['two keys', `${one}  '10': OLD\n`, usual, ['10', 'token']],
    ['two Secrets', `${one}---\n${head}data:\n  other: T0xE\n`, usual, ['token', 'other']],
  ])('with %s', async (_name, plain, settings = usual, keys = ['token']) => {
    const { text, rule } = await encryptWithSops(plain, settings);
    const edited = await encrypter.replaceValues(text, replacement('NEW', keys), rule());
    const wanted = (await decrypted(text)).replaceAll('OLD', 'NEW').replaceAll('T0xE', 'TkVX');
    expect(await decrypted(edited)).toBe(wanted);
    expect(await decrypted(edited, second)).toBe(wanted);
    expect(kept(edited)).toEqual(kept(text));
  });

  test.each([
    ['CRLF', (text: string) => text.replaceAll('\n', '\r\n')],
    ['no final line break', (text: string) => text.trimEnd()],
    ['document markers', (text: string) => `---\n${text}...\n`],
    ['a quoted value', (text: string) => text.replace(/token: (.*)/, "token: '$1' # rotate yearly")],
  ])('after the file got %s', async (_name, change) => {
    const { text, rule } = await encryptWithSops(one);
    const edited = await encrypter.replaceValues(change(text), replacement('NEW'), rule());
    expect(await decrypted(edited)).toBe((await decrypted(change(text))).replace('OLD', 'NEW'));
  });

  test('in JSON, for a value with several lines', async () => {
    const [name, value] = ['f.sops.json', '-----BEGIN\n "é" $HOME \\n\n'];
    const plain = { kind: 'Secret', metadata: { name: 'app' }, stringData: { token: 'OLD' } };
    const { text, rule } = await encryptWithSops(JSON.stringify(plain), usual, name);
    const edited = await encrypter.replaceValues(text, replacement(value), rule());
    expect(JSON.parse(await decrypted(edited, key, name))).toEqual({
      ...plain,
      stringData: { token: value },
    });
  });
});

describe('a file is left to a person', () => {
  const same = (text: string) => text;
  test.each([
    ['other-values', `${one}  other: b\n`, usual, same],
    ['other-values', one, {}, same],
    ['other-values', `${one}---\n${one}`, usual, same],
    ['encrypted-comments', `${head}stringData:\n  # from the dashboard\n  token: OLD\n`, usual, same],
    ['other-keys', one, usual, (text) => text.replace('\nsops:\n', '\nsops:\n    pgp: [{fp: A}]\n')],
    ['key-groups', one, usual, (text) => text.replace('\nsops:\n', '\nsops:\n    key_groups: [{}, {}]\n')],
    ['recipients-differ', one, usual, (text) => text.replace(second.recipient, key.recipient)],
    ['format', `${head}  x: 1.50\nstringData:\n  token: OLD\n`, usual, same],
    ['format', one, usual, (text) => text.replace('name: app', 'name: &a app\n    other: *a')],
    ['format', one, usual, (text) => text.replace('\nsops:', '\n    added: in-clear\nsops:')],
  ])('because of %s (%#)', async (obstacle, plain, settings, change) => {
    const { text, rule } = await encryptWithSops(plain, settings);
    expect(encrypter.findObstacle(change(text), ['token'], rule())).toBe(obstacle);
  });

  const line = ' 0123 "a" \\n $HOME';
  const lines = `${line}\n\ntouch ran-in-the-shell\n`;
  const long = 'x'.repeat(5_000);

  test.each([
    ['bash', 'stringData', 'one line', line, line],
    ['bash', 'data', 'a line and Enter, twice', `${line}\r\r`, line],
    ['bash', 'stringData', 'several lines', lines.replaceAll('\n', '\r'), lines],
    ['bash', 'stringData', 'more than a terminal’s line', long, long],
    ['bash', 'stringData', 'lines with CRLF', lines.replaceAll('\n', '\r\n'), lines],
    ['zsh', 'stringData', 'lines with CRLF', lines.replaceAll('\n', '\r\n'), lines],
    ['bash', 'stringData', 'a line and a second Ctrl-D', `${line}\u0004`, line],
    ['bash', 'stringData', 'a value that Flux would change', 'r7$$Qz', 'T0xE'],
    ['bash', 'data', 'a value with two dollar signs', 'r7$$Qz', 'r7$$Qz'],
    ['bash', 'stringData', 'nothing', '\r', 'T0xE'],
    ['bash', 'stringData', 'a typo and Backspace', `${line}x\u007F`, 'T0xE'],
    ['zsh', 'data', 'several lines', lines.replaceAll('\n', '\r'), lines],
    ['zsh', 'stringData', 'more than a terminal’s line', long, long],
  ])('whose command sets a key in %s under %s, from %s', async (shell, section, _what, typed, value) => {
    const { text } = await encryptWithSops(`${head}${section}:\n  token: T0xE\n  other: T0xE\n`);
    await writeFile(join(folder, 'f.sops.yaml'), text);
    const progress = { change: 'edit', target: 'media/app', properties: ['token'], notes: [] };
    const edit = {
      base: 'main',
      url: '',
      values: [{ key: 'token', section }],
      renewsDataKey: true,
      isSubstituted: true,
    };
    const card = editCard({ branch: 'b', edit, progress, object: { path: 'f.sops.yaml' } });
    const commands = card.lines.map(plainText).filter((each) => /^(?:sops|\(printf|git commit) /.test(each));
    // The prompt appears just before the echo is turned off, which only a program could notice.
    const whenHidden = `(until stty -a </dev/tty | grep -q -- '-icanon.* -echo '; do :; done; echo hidden) &`;
    const git = 'git() { echo "ran git $1"; }';
    await writeFile(join(folder, 'steps'), [whenHidden, git, ...commands, 'stty -a'].join('\n'));
    const PATH = `${dirname(await programPath('sops'))}:${process.env['PATH']}`;
    const running = promisify(execFile)('script', ['-qc', `${shell} steps`, '/dev/null'], {
      cwd: folder,
      env: { PATH, HOME: folder, SOPS_AGE_KEY: key.identity },
    });
    running.child.stdout.on('data', (shown) => {
      if (shown.includes('hidden')) running.child.stdin.write(`${typed}\u0004`);
    });
    const { stdout } = await running;
    expect(stdout).not.toMatch(/0123|xxx|touch/);
    expect(stdout).toMatch(/ icrnl [^]* icanon .* echo /);
    expect(stdout.includes('ran git commit')).toBe(value !== 'T0xE');
    const edited = await readFile(join(folder, 'f.sops.yaml'), 'utf8');
    const read = (name: string) =>
      runSops(folder, key, ['decrypt', '--extract', `["${section}"]["${name}"]`, 'f.sops.yaml']);
    expect(await read('token')).toBe(section === 'data' ? Buffer.from(value).toString('base64') : value);
    expect(await read('other')).toBe('T0xE');
    // A new data key changes every ciphertext.
    expect(edited).not.toContain(/other: (.*)/.exec(text)[1]);
  });
});

test('a value that Flux would substitute is refused', async () => {
  const { text, rule } = await encryptWithSops(one);
  await expect(encrypter.replaceValues(text, replacement('a$$b', ['token'], true), rule())).rejects.toThrow(
    'dollar sign',
  );
});

test.each([
  ['f.sops.env', 'TOKEN=OLD\n', ['TOKEN']],
  ['f.sops.ini', '[app]\ntoken = OLD\n', ['token']],
  ['f.sops.yaml', one, ['token']],
  ['f.sops.bin', 'OLD', ['data']],
])('the summary of a wholly encrypted %s has its keys and recipients', async (name, plain, keys) => {
  const file = readSopsFile((await encryptWithSops(plain, {}, name)).text);
  expect(file).toMatchObject({
    recipients: [key.recipient, second.recipient],
    secrets: [],
    lastEncrypted: expect.any(String),
  });
  expect(keysOf(file)).toEqual(keys);
});

test('a file that is cut short anywhere before its MAC ends is damaged, and the problem quotes none of it', async () => {
  const { text } = await encryptWithSops(one);
  const end = text.indexOf(']', text.indexOf('mac: ENC['));
  const results = Array.from({ length: end }, (_, length) => readSopsFile(text.slice(0, length)));
  expect(results.filter((each) => !('problem' in each) || /ENC\[|age1/.test(each.problem))).toEqual([]);
});
