import { describe, expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { print, runCli } from '../../../../src/interfaces/terminal/cli.ts';
import { readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';
import { answerWithoutConfiguration, findHelp } from '../../../../src/interfaces/terminal/help.ts';
import { exitCodes } from '../../../../src/interfaces/terminal/result.ts';
import { fault } from '../../../support/fake-vault.ts';
import { type Harness, openHarness } from '../../../support/harness.ts';

async function run(harness: Harness, line: string, output: 'text' | 'json' = 'text') {
  const written: string[] = [];
  const code = await runCli(
    {
      dispatcher: harness.dispatcher,
      style: { colours: false, width: 80 },
      output,
      signal: new AbortController().signal,
      write: (text) => void written.push(text),
    },
    line.split(' ').filter(Boolean),
  );
  return { code, text: written.join('') };
}

describe('the command line', () => {
  test.each<[readonly string[], object]>([
    [['secret', 'list'], { config: 'chatelaine.yaml', output: 'text', words: ['secret', 'list'] }],
    [['--config', 'a.yaml', 'secret', 'list'], { config: 'a.yaml', words: ['secret', 'list'] }],
    [
      ['secret', 'list', '--config=b.yaml', '--output=json'],
      { config: 'b.yaml', output: 'json', words: ['secret', 'list'] },
    ],
    [['secret', 'rotate', 'x', '--', '--config'], { words: ['secret', 'rotate', 'x', '--', '--config'] }],
    [['--bogus'], { words: ['--bogus'] }],
    [[], { words: [] }],
  ])('%j', (argv, options) => {
    expect(readCommandLine(argv, {})).toMatchObject({ kind: 'run', options });
  });

  test.each<[readonly string[], string]>([
    [['--output'], '--output requires a value'],
    [['secret', 'list', '--config'], '--config requires a value'],
    [['--output', 'yaml'], '--output must be text or json, or csv for secret list'],
    [['--output='], '--output must be text or json, or csv for secret list'],
  ])('%j is wrong: %s', (argv, why) => {
    expect(readCommandLine(argv, {})).toEqual({ kind: 'wrong', why });
  });

  test('the environment can name the file, but the flag takes precedence', () => {
    const env = { CHATELAINE_CONFIG: 'env.yaml' };
    expect(readCommandLine([], env)).toMatchObject({ options: { config: 'env.yaml' } });
    expect(readCommandLine(['--config', 'flag.yaml'], env)).toMatchObject({
      options: { config: 'flag.yaml' },
    });
  });
});

describe('exit codes', () => {
  test.each<[string, keyof typeof exitCodes]>([
    ['secret list', 'done'],
    ['secret status security/dex', 'done'],
    ['secret rotate media/jellyfin', 'done'],
    ['secret policy media/sonarr token --location external', 'done'],
    ['help', 'done'],
    ['secret', 'done'],
    ['secret rotate --help', 'done'],
    ['', 'done'],
    ['secret rotate home/paperless db-password', 'failed'],
    ['secret status media/nothing', 'failed'],
    ['secret rotate media/sonarr', 'failed'],
    ['secret rotate', 'usage'],
    ['secret rotate sonarr', 'usage'],
    ['secret list --bogus', 'usage'],
    ['secret rotate media/jellyfin --length none', 'usage'],
    ['nothing', 'usage'],
    ['--bogus', 'usage'],
  ])('%j: %s', async (line, code) => {
    const { code: seen, text } = await run(openHarness(), line);
    expect(seen).toBe(exitCodes[code]);
    if (line !== 'secret rotate media/jellyfin') expect(text).not.toBe('');
  });

  test('partly finished work is 3, and an internal error is 1', async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('home/homarr', { state: 'late', reason: { code: 'not-synced-yet' } });
    expect((await run(harness, 'secret rotate media/jellyfin')).code).toBe(exitCodes.partial);
    harness.vault.fails.set('metadata', new Error('down'));
    expect((await run(harness, 'secret rotate media/jellyfin')).code).toBe(exitCodes.failed);
  });

  test('the terminal has only the permissions from its grants', async () => {
    const harness = openHarness();
    await run(harness, 'secret rotate media/jellyfin');
    expect(harness.log.filter(({ actor }) => actor === 'terminal').length).toBeGreaterThan(0);
    expect(harness.messages[0]?.at(-1)?.askedBy).toMatchObject({ id: 'terminal', surface: 'terminal' });
  });
});

describe('the output', () => {
  test('doesn’t repeat the card that an operation has shown', async () => {
    expect((await run(openHarness(), 'secret rotate media/jellyfin')).text).toBe('');
  });

  test.each([
    'secret list',
    'secret rotate media/jellyfin',
    'secret rotate',
    'help',
    'secret status media/nothing',
  ])('as JSON `%s` is one card', async (line) => {
    const { text } = await run(openHarness(), line, 'json');
    const card = JSON.parse(text) as Card;
    expect(['success', 'warning', 'failure', 'info']).toContain(card.state);
    expect(card.title).not.toBe('');
  });

  test('JSON escapes the characters that a terminal would act on', () => {
    const title = 'a\u009b31m\u202eb\u{e0041}é';
    let text = '';
    print(
      { output: 'json', style: { colours: false, width: 80 }, write: (each) => void (text += each) },
      { state: 'info', title },
    );
    expect(text).toContain(String.raw`a\u009b31m\u202eb\udb40\udc41é`);
    expect(JSON.parse(text).title).toBe(title);
  });

  test('ends a refusal with the usage and the current state', async () => {
    const { text } = await run(openHarness(), 'secret list --bogus');
    expect(text).toBe(
      [
        '✗ `/secret list` was not run: unknown flag “--bogus”',
        '  Usage: /secret list [NAMESPACE] [flags]',
        '  Example: /secret list',
        '  Nothing was changed. For help, run /secret list --help',
        '',
      ].join('\n'),
    );
  });

  test('prints a client’s own error message', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed'));
    expect((await run(harness, 'secret rotate media/jellyfin')).text).toContain(
      '✗ media/jellyfin was not rotated\n  Vault is sealed.',
    );
  });
});

describe('without a configuration', () => {
  test.each([
    'help',
    '--help',
    'secret',
    'secret help',
    'secret --help',
    'secret rotate --help',
    'help secret rotate',
  ])('“%s” is answered with help', (line) => {
    expect(answerWithoutConfiguration(commands, line.split(' '))?.title).toMatch(
      /^(?:\w+ commands$|`\/secret rotate`:)/,
    );
  });

  test.each(['--help', 'help', 'secret'])('“%s” shows only the everyday commands', (word) => {
    const rows = findHelp(commands, [word])?.match(/(?<=^ {2}secret )\w+/gm);
    expect(rows).toEqual(['list', 'todo', 'status', 'rotate', 'set', 'new', 'undo', 'leaked']);
  });

  test.each(['--plan TEXT', '--from N'])('a command’s help only lists %s with --all', (flag) => {
    expect(findHelp(commands, ['secret', 'undo', '--help'])).not.toContain(flag);
    expect(findHelp(commands, ['secret', 'undo', '--help', '--all'])).toContain(flag);
  });

  test('a command’s help explains its everyday flags, and only names the others', () => {
    const help = findHelp(commands, ['secret', 'rotate', '--help']);
    expect(help).toMatch(/^ +--\[no-\]dry-run /m);
    expect(help).toMatch(/^ +--own-login /m);
    expect(help).not.toMatch(/^ +--(?:\[no-\])?(?:rereads|overlap|regenerate|before|path) /m);
    expect(help).toMatch(/More flags: .*--overlap.*"chatelaine help secret rotate --all"/s);
    expect(findHelp(commands, ['help', 'secret', 'rotate', '--all'])).toMatch(/^ +--\[no-\]overlap /m);
  });

  test('a flag that an example uses is an everyday flag of that command', () => {
    expect(findHelp(commands, ['secret', 'adopt', '--help'])).toMatch(/^ +--\[no-\]overlap /m);
  });

  test('the full help also lists the commands that exist only in a terminal', () => {
    for (const name of ['secret rotate', 'secret mark-revoked', 'init', 'doctor', 'mcp'])
      expect(findHelp(commands, ['help', '--all'])).toContain(`\n  ${name} `);
  });

  test.each(['help nonsense', 'nonsense', 'secret nonsense', 'secret list --nonsense'])(
    '“%s” is refused',
    (line) => {
      expect(answerWithoutConfiguration(commands, line.split(' '))?.state).toBe('failure');
    },
  );

  test.each(['secret rotate media/help', 'secret list', 'secret uses media/jellyfin help', 'secret rotate'])(
    '“%s” is not answered',
    (line) => {
      expect(answerWithoutConfiguration(commands, line.split(' '))).toBeUndefined();
    },
  );

  test('starts the bot if there are no arguments', () => {
    expect(answerWithoutConfiguration(commands, [])).toBeUndefined();
  });
});
