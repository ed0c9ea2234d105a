/** Takes the place of a custom issuer's container, so that a test can act between the calls of its command. */

import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

export interface CommandResult {
  readonly code?: number;
  readonly stdout?: string;
}

export type IssuerCommand = (verb: string, variables: Record<string, string>) => Promise<CommandResult>;

/** Answers the worker's requests in the directory until the signal aborts. */
export async function answerCalls(directory: string, command: IssuerCommand, signal: AbortSignal) {
  const answered = new Set<string>();
  for (; !signal.aborted; await setTimeout(5)) {
    const name = (await readdir(directory)).find((each) => each.endsWith('.request') && !answered.has(each));
    if (name === undefined) continue;
    answered.add(name);
    const file = (suffix: string) => join(directory, name.replace(/request$/, suffix));
    const [verb = '', ...lines] = (await readFile(file('request'), 'utf8')).trimEnd().split('\n');
    const { code = 0, stdout = '' } = await command(
      verb,
      Object.fromEntries(lines.map((line) => line.split(/=(.*)/))),
    );
    await writeFile(file('output'), stdout);
    await writeFile(file('status'), `${code}\n`);
  }
}
