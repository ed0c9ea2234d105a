import { spawnSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, type TestContext, test } from 'vitest';
import { commandByHand } from '../../../../src/changes/entry/command.ts';
import { parseShellCommand, renderShellCommand } from '../../../../src/core/cards/shell-command.ts';
import { looksLikeFile } from '../../../../src/core/products/private-keys.ts';
import { openHome, openTerminal } from './terminal.ts';

const at = (path: string, before: number, ...names: readonly string[]) => ({
  path,
  before,
  properties: names.map((name) => ({ name, ...(name.startsWith('smtp.') && { isNested: true }) })),
});
const commandFor = (...writes) => renderShellCommand(commandByHand('kv', writes));

const pem = '-----BEGIN CANARY-----\nCANARY1\nCANARY2\n-----END CANARY-----\n';
const awkward = ` CANARY 'b' "c" $d \\e @f !! %s ä * `;
const refusal = '. Press Ctrl-C.\r\n';

describe.concurrent('in a terminal', { timeout: 60_000 }, () => {
  const setups = (['bash', 'zsh', 'fish'] as const).flatMap((shell) =>
    [true, false].map((brackets) => ({ shell, brackets })),
  );

  test.for(setups)(
    '$shell, bracketed paste $brackets: Vault gets whole values',
    async ({ shell, brackets }, context) => {
      context.skip(spawnSync('jq', ['--version']).status !== 0, 'jq isn’t installed');
      const terminal = await openTerminal(context, shell, brackets);
      const long = 'CANARY'.repeat(1_500);
      terminal.write('my key', pem);
      terminal.run(commandFor(at('a', 0, 'token', 'tls.key'), at('b', 7, 'smtp.password')));
      await terminal.see('token: ');
      terminal.paste(`${long}\r\n`);
      await terminal.see('File with tls.key: ');
      terminal.type('~/my kya\x7f\x7fey\r');
      await terminal.see('smtp.password: ');
      terminal.paste(awkward);
      terminal.type('\r');
      const { screen, isRestored } = await terminal.close();
      expect(terminal.stored()).toEqual({
        'a.token': long,
        'a.tls.key': pem,
        b: `${JSON.stringify({ smtp: { password: awkward } })}\n`,
      });
      expect(terminal.read('arguments')).toMatch(
        /^kv put -cas=0 -mount=kv a token=- tls.key=@\S+\nkv patch -method=patch -cas=7 -mount=kv b -\n$/,
      );
      expect(screen).not.toContain('CANARY');
      expect(isRestored).toBe(true);
    },
  );

  async function expectNoTrace(terminal) {
    terminal.type('\x03');
    const { screen, isRestored } = await terminal.close();
    expect(terminal.stored()).toBeUndefined();
    expect(screen).not.toContain('CANARY');
    expect(isRestored).toBe(true);
  }

  test.for(setups)(
    '$shell, bracketed paste $brackets: several lines go nowhere',
    async ({ shell, brackets }, context) => {
      const terminal = await openTerminal(context, shell, brackets);
      terminal.run(commandFor(at('a', 7, 'token')));
      await terminal.see('token: ');
      terminal.paste(pem);
      await terminal.see(`several lines${refusal}`);
      await expectNoTrace(terminal);
    },
  );

  test.for([
    ['Enter alone', 'token', ['\r']],
    ['two lines without a final line break', 'token', ['CANARY1\rCANARY2']],
    ['CRLF', 'token', [pem.replaceAll('\n', '\r\n')]],
    ['a blank first line', 'token', [`\n${pem}`]],
    ['a slow paste that then stalls', 'token', ['CANARY1\r', 200, 'CANARY2\r', 2_500, 'CANARY3\r', 200]],
    ['an arrow key', 'token', ['CANARY\x1b[D\r']],
    ['a key in place of its file', 'ssh-privatekey', [pem]],
    ['a line in place of its file', 'ssh-privatekey', ['CANARY\r']],
  ] as const)('%s is refused', async ([, key, input], context) => {
    const terminal = await openTerminal(context, 'bash');
    terminal.run(commandFor(at('a', 7, key, 'other')));
    await terminal.see(`${key}: `);
    // The pauses are part of the input.
    for (const each of input)
      await (typeof each === 'number' ? pause(each) : Promise.resolve(terminal.paste(each)));
    await terminal.see(refusal);
    await expectNoTrace(terminal);
  });

  test.for(['bash', 'zsh', 'fish'] as const)(
    '%s: Ctrl-C at the second path writes neither',
    async (shell, context) => {
      const terminal = await openTerminal(context, shell);
      terminal.run(commandFor(at('a', 7, 'token'), at('b', 7, 'other')));
      await terminal.see('token: ');
      terminal.type('CANARY1\r');
      await terminal.see('other: ');
      terminal.type('CANARY2');
      await expectNoTrace(terminal);
    },
  );
});

describe('from a pipe', () => {
  function run(context: TestContext, keys: readonly string[], input: string, file: string | Buffer = '') {
    const home = openHome(context);
    home.write('file', file);
    const { status } = spawnSync('sh', ['-c', commandFor(at('a', 7, ...keys))], { ...home, input });
    expect(status).toBe(home.stored() === undefined ? 1 : 0);
    return home.stored();
  }

  test.for([
    ['1\n-\n', { 'a.one': '1', 'a.two': '-' }],
    ['1\n', undefined],
    ['1\n\n', undefined],
    ['1\n2\n3', undefined],
  ] as const)('%j for two keys writes %j', ([input, stored], context) => {
    expect(run(context, ['one', 'two'], input)).toEqual(stored);
  });

  test.for([
    ['one line', 'abc\n', 'abc'],
    ['CRLF', 'a\r\nb\r\n\n', 'a\r\nb\r\n\n'],
    ['no text', '\n', undefined],
    ['a NUL', 'a\0b', undefined],
    ['bytes that aren’t UTF-8', Buffer.from([97, 255, 98]), undefined],
  ] as const)('a file with %s', ([, content, value], context) => {
    expect(run(context, ['ca.crt'], 'file\n', content)?.['a.ca.crt']).toBe(value);
  });
});

test('a stored command is shown for HashiCorp Vault at every path', () => {
  const stored = parseShellCommand(commandFor(at('a', 0, 'one'), at('b', 7, 'smtp.password')));
  expect(renderShellCommand(stored, 'hashicorp').match(/\w+(?= kv )/g)).toEqual(['vault', 'vault']);
});

test('only a key that usually has several lines is read from a file', () => {
  const files = ['.dockerconfigjson', 'id_rsa', 'config.yaml', '.env', 'githubAppPrivateKey'];
  const lines = ['DATABASE_URL', 'SENTRY_DSN', 'api-key', 'NODE_ENV', 'PRIVATE_KEY_BASE64'];
  expect([...files, ...lines].filter(looksLikeFile)).toEqual(files);
});
