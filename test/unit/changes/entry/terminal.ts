/** An interactive shell in a pseudo-terminal, with a Vault CLI that saves its input. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'vitest';

const bao = `#!/bin/sh
mkdir -p vault; echo "$*" >>arguments
for each; do
  case $each in
    *=@*) cat "\${each#*=@}" >"vault/$name.\${each%%=*}" ;;
    *=-) cat >"vault/$name.\${each%%=*}" ;;
    -) cat >"vault/$name" ;;
    *) name=$each ;;
  esac
done
`;

export function openHome({ onTestFinished }: TestContext) {
  const cwd = mkdtempSync(join(tmpdir(), 'chatelaine-typed-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true, maxRetries: 5 }));
  writeFileSync(join(cwd, 'bao'), bao, { mode: 0o755 });
  const read = (file: string): string => readFileSync(join(cwd, file), 'utf8');
  return {
    cwd,
    env: { PATH: `${cwd}:${process.env['PATH']}`, HOME: cwd, LANG: 'C.UTF-8', TERM: 'xterm' },
    read,
    write: (file: string, content: string | Buffer) => writeFileSync(join(cwd, file), content),
    /** By `PATH.KEY`. Undefined if the CLI wasn't called. */
    stored: () =>
      existsSync(join(cwd, 'vault'))
        ? Object.fromEntries(readdirSync(join(cwd, 'vault')).map((name) => [name, read(`vault/${name}`)]))
        : undefined,
  };
}

const shells = {
  bash: `env PS1=READY bash --norc -i`,
  zsh: `env PS1=READY zsh -f -i`,
  fish: `fish -f no-query-term -i -C 'function fish_prompt; printf READY; end'`,
};

export async function openTerminal(context: TestContext, shell: keyof typeof shells, brackets = false) {
  const isMissing = [shell, 'script'].some((each) => spawnSync(each, ['--version']).status !== 0);
  context.skip(isMissing, `${shell} or the script of util-linux isn’t installed`);
  const home = openHome(context);
  // Otherwise fish starts to index the manual pages.
  for (const each of ['.local/share', '.cache'])
    mkdirSync(join(home.cwd, each, 'fish/generated_completions'), { recursive: true });
  const child = spawn('script', ['-qfc', `stty cols 200 rows 50; exec ${shells[shell]}`, '/dev/null'], home);
  context.onTestFinished(() => void child.kill('SIGKILL'));
  let [screen, seen] = ['', 0];
  child.stdout.on('data', (chunk) => (screen += chunk));
  const type = (keys: string) => void child.stdin.write(keys);
  const see = async (text: string) => {
    await context.expect.poll(() => screen.slice(seen), { timeout: 30_000 }).toContain(text);
    seen = screen.indexOf(text, seen) + text.length;
  };
  /** A terminal only marks a paste while a program has asked for that. */
  const paste = (text: string) => {
    const isAsked = screen.lastIndexOf('\x1b[?2004h') > screen.lastIndexOf('\x1b[?2004l');
    type(brackets && isAsked ? `\x1b[200~${text}\x1b[201~` : text);
  };
  await see('READY');
  if (brackets) await context.expect.poll(() => screen, { timeout: 30_000 }).toContain('\x1b[?2004h');
  return {
    ...home,
    type,
    see,
    paste,
    run(command: string) {
      paste(`stty -g >before; ${command}`);
      type('\r');
    },
    /** Waits for the shell's prompt. The returned screen ends with the history. */
    async close() {
      await see('READY');
      type('stty -g >after; history | cat; exit\r');
      await once(child, 'close');
      return { screen, isRestored: home.read('after') === home.read('before') };
    },
  };
}
