import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { git } from './servers/bare-repository.ts';
import type { ForgeRepository } from './servers/gitea.ts';

const root = join(import.meta.dirname, '..', '..');

/** A new user with the documentation, a clone of their cluster's repository, and a shell. */
export interface NewUser {
  readonly clone: string;
  /** Runs a command in that shell and returns its output. Throws the output if the command fails. */
  type(command: string, input?: string): Promise<string>;
  /** Like `type`, in a terminal. `reply` gets the first line of each question, and the output so far. */
  converse(command: string, reply: (question: string, output: string) => string): Promise<string>;
  /** Writes a file into the clone. */
  write(path: string, text: string): Promise<void>;
}

export interface NewUserOptions {
  /** The user's own directory, which is removed with the cluster. */
  readonly home: string;
  readonly repository: Pick<ForgeRepository, 'url'>;
  /** The credentials, as a credential helper would pass them to git. */
  readonly gitEnv: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
  /** The file that the `chatelaine` command runs. Default: the source, which starts more slowly than the bundle. */
  readonly program?: string | undefined;
}

/** Clones the repository and puts the `chatelaine` command on the PATH, as docs/install.md requires. */
export async function startNewUser(options: NewUserOptions): Promise<NewUser> {
  const { home, repository, gitEnv, env, program = join(root, 'src', 'main.ts') } = options;
  await mkdir(home);
  const bin = join(home, 'bin');
  await mkdir(bin);
  const launcher = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`;
  await writeFile(join(bin, 'chatelaine'), launcher, { mode: 0o755 });
  const clone = join(home, 'home-ops');
  await git(['clone', '--quiet', repository.url, clone], '', gitEnv);
  const all = {
    PATH: `${bin}:${process.env['PATH'] ?? ''}`,
    HOME: home,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    GIT_CONFIG_GLOBAL: '/dev/null',
    ...gitEnv,
    ...env,
  };
  async function run(
    command: string,
    feed: (stdin: Writable, output: () => string, stdout: Readable) => void,
  ) {
    const child = spawn('sh', ['-c', command], { cwd: clone, env: all });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (output += chunk.toString().replaceAll('\r', '')));
    child.stdin.on('error', () => undefined);
    feed(child.stdin, () => output, child.stdout);
    const [code] = await once(child, 'close');
    if (code !== 0) throw new Error(`${command} ended with ${code}:\n${output}`);
    return output;
  }
  return {
    clone,
    type: (command, input = '') => run(command, (stdin) => stdin.end(input)),
    converse: (command, reply) =>
      run(`script --quiet --return --command '${command}' /dev/null`, (stdin, output, stdout) =>
        stdout.on('data', () => {
          if (!output().endsWith('\n> ')) return;
          const asked = output().split('\n\n').at(-1) ?? '';
          // Ctrl-C ends a question that is repeated.
          stdin.write(
            asked.includes('\n  ✗') ? '\u0003' : `${reply(asked.split('\n')[0] ?? '', output())}\r`,
          );
        }),
      ),
    write: (path, text) => writeFile(join(clone, path), text),
  };
}

/** The commands and the sample answers in docs/install.md. */
export async function readInstallPage() {
  const page = await readFile(join(root, 'docs', 'install.md'), 'utf8');
  const find = (what: RegExp): string => {
    const found = what.exec(page)?.[1];
    if (found === undefined) throw new Error(`docs/install.md has nothing like ${what.source}`);
    return found;
  };
  return {
    commands: {
      withAnswers: find(/^(chatelaine init --yes --answers answers\.yaml)$/m),
      init: find(/^ +(chatelaine init)$/m),
      list: find(/`(\/secret list)`/),
      doctor: find(/`(\/vault doctor)`/),
      uses: find(/^ +(\/secret uses .*)$/m),
      rotate: find(/^ +(\/secret rotate .*)$/m),
      proven: find(/^ +(\/secret rotate git\/gitea .*)$/m),
      vault: find(/`(chatelaine init vault)`/),
    },
    answers: find(/```yaml\n(botToken:[^`]+)```/),
  };
}
