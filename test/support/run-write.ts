/** Runs `chatelaine write` in this process, as a person or a script would. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { runWrite } from '../../src/app/write/write.ts';
import { readCommandLine } from '../../src/interfaces/terminal/command-line.ts';
import { fastClock } from './fast-clock.ts';

export interface WriteShell {
  /** Such as VAULT_ADDR and VAULT_TOKEN. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The text of ~/.kube/config. */
  readonly kubeconfig?: string | undefined;
  /** Files in the working directory, by name. */
  readonly files?: Readonly<Record<string, string | Buffer>>;
  /** What the person types at each prompt, before pressing Ctrl-C. Without it, there is no terminal. */
  readonly types?: readonly (string | (() => string))[];
  /** What a script pipes in. */
  readonly piped?: string | Buffer;
  readonly keepsPipeOpen?: boolean;
  readonly mayWrite?: () => Promise<boolean>;
}

/** `line` may start with `chatelaine write`. `text` has both output streams. */
export async function runWriteLine(line: string, shell: WriteShell): Promise<{ code: number; text: string }> {
  const parsed = readCommandLine(line.replace(/^.*?\bwrite /, '').split(' '), {});
  if (parsed.kind === 'wrong') throw new Error(parsed.why);
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-write-'));
  const files = { ...shell.files, ...(shell.kubeconfig && { kubeconfig: shell.kubeconfig }) };
  for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content);
  const input = Object.assign(new PassThrough(), { isTTY: shell.types !== undefined });
  if (shell.piped !== undefined) input.write(shell.piped);
  if (!input.isTTY && !shell.keepsPipeOpen) input.end();
  const replies = [...(shell.types ?? [])];
  let text = '';
  const write = (more: string): void => {
    text += more;
    if (more !== '> ') return;
    const reply = replies.shift() ?? '\u0003';
    setImmediate(() => input.write(`${typeof reply === 'string' ? reply : reply()}\r`));
  };
  try {
    const code = await runWrite(
      {
        env: { HOME: folder, ...(shell.kubeconfig && { KUBECONFIG: 'kubeconfig' }), ...shell.env },
        folder,
        cluster: parsed.options.cluster,
        clock: fastClock(10),
        version: 'test',
        input,
        mayWrite: shell.mayWrite,
        write,
        writeError: write,
        style: { colours: false, width: 1000 },
        signal: new AbortController().signal,
      },
      parsed.options.words,
    );
    return { code, text };
  } finally {
    await rm(folder, { recursive: true });
  }
}
