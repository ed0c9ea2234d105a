/** Runs the completion scripts in the real shells. A shell that isn't installed is skipped. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { completionScript } from '../../../../src/interfaces/terminal/completion/script.ts';

const home = mkdtempSync(join(tmpdir(), 'chatelaine-completion-'));
writeFileSync(join(home, 'settings.yaml'), '');
writeFileSync(join(home, '_chatelaine'), completionScript(commands, 'zsh') ?? '');
writeFileSync(join(home, 'chatelaine.fish'), completionScript(commands, 'fish') ?? '');
writeFileSync(join(home, 'chatelaine.bash'), completionScript(commands, 'bash') ?? '');

/** Stands in for the CLI. It suggests a name only if the shell passes the words as they were typed. */
const cli = `#!/bin/sh
case "$*" in
  '__complete -- --config=a.yaml secret rotate media/je' | '__complete -- secret history ') echo media/jellyfin ;;
  '__complete -- secret status staging:me') echo staging:media/plex ;;
  '__complete -- secret ls -n me' | '__complete -- secret ls --namespace=me') echo media ;;
  __complete*) echo 'no configuration' >&2; exit 1 ;;
  *) echo "RESULT:$*" ;;
esac`;
writeFileSync(join(home, 'chatelaine'), cli, { mode: 0o755 });

afterAll(() => rmSync(home, { recursive: true }));

function run(shell: string, script: string, env: Readonly<Record<string, string>>): string {
  const options = {
    cwd: home,
    env: { PATH: `${home}:${process.env['PATH']}`, HOME: home, ...env },
    timeout: 30_000,
  };
  return execFileSync(shell, ['-c', script], { ...options, encoding: 'utf8' });
}

/** zsh and bash complete only in a terminal, so this types the line and a tab into one, and prints the resulting line. */
const typeInZsh = `
zmodload zsh/zpty
zpty shell $START
zpty -w shell "$SETUP; echo READY:\\$((1+1))"
zpty -r shell output '*READY:2*'
zpty -w shell "chatelaine $LINE"$'\\t'
zpty -r shell output '*RESULT:*'$'\\n'
zpty -d shell
print -r -- \${output##*RESULT:}`;

const inZsh =
  (SETUP: string, START = 'zsh -f -i') =>
  (LINE: string) =>
    run('zsh', typeInZsh, { START, SETUP, LINE, TERM: 'dumb' }).trim().split(' ').at(-1);

const inFish = (LINE: string) =>
  run('fish', 'source chatelaine.fish; complete -C "chatelaine $LINE"', { LINE }).replace(/\t.*/g, '').trim();

describe.for([
  ['zsh', 'with a sourced script', inZsh('autoload compinit; compinit -u; source ./_chatelaine')],
  ['zsh', 'with the script in $fpath', inZsh('fpath=($HOME $fpath); autoload compinit; compinit -u')],
  ['zsh', 'as a terminal for bash', inZsh('source ./chatelaine.bash', 'bash --norc -i')],
  ['fish', 'with a sourced script', inFish],
] as const)('%s %s', ([shell, , complete]) => {
  test.skipIf(spawnSync(shell, ['--version']).status !== 0).each([
    ['sec', 'secret'],
    ['--config a.yaml secret rot', 'rotate'],
    ['secret ls --exit', '--exit-code'],
    ['secret rotate x --kind he', 'hex'],
    ['secret rotate x --kind=he', '--kind=hex'],
    ['secret list -o js', 'json'],
    ['--config setti', 'settings.yaml'],
    ['completion fi', 'fish'],
    ['--config=a.yaml secret rotate media/je', 'media/jellyfin'],
    ['secret history ', 'media/jellyfin'],
    ['secret status staging:me', 'staging:media/plex'],
    ['secret ls -n me', 'media'],
    ['secret ls --namespace=me', '--namespace=media'],
  ])('completes %s', (line, expected) => {
    expect(complete(line)).toBe(expected);
  });
});
