/** Calls a custom issuer's command, which manifests/chart/files/serve-issuer.sh runs in the pod's other container. */

import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { poll } from '../../core/async/poll.ts';
import type { ReportedFailure } from '../../core/ports/worker-job.ts';
import { decodeIfText } from '../../core/utf8.ts';
import { WorkerError } from '../error.ts';
import type { IssuerContext } from './issuer.ts';

export interface CommandRequest {
  readonly verb: 'list' | 'test' | 'create' | 'disable' | 'enable' | 'delete';
  readonly variables: Readonly<Record<string, string>>;
}

const reasons: ReadonlyMap<string, ReportedFailure> = new Map([
  ['10', 'issuer-unreachable'],
  ['11', 'issuer-denied'],
  ['12', 'issuer-rate-limited'],
  ['13', 'key-limit'],
  ['14', 'invalid-settings'],
  ['15', 'admin-missing'],
  // The shell can't run the command, or can't find it.
  ['126', 'invalid-settings'],
  ['127', 'invalid-settings'],
]);

/** Returns the command's output, which may contain a secret. The size of the shared volume limits it. */
export async function callIssuerCommand(
  { clock, signal }: Pick<IssuerContext, 'clock' | 'signal'>,
  directory: string,
  { verb, variables }: CommandRequest,
): Promise<string> {
  const lines = [verb, ...Object.entries(variables).map(([name, value]) => `${name}=${value}`)];
  // Threat: with a line break in a stored secret, the bot could set any variable, such as the issuer's URL.
  if (lines.some((line) => /\p{Cc}/u.test(line))) throw new WorkerError('stored-invalid');
  if (signal.aborted) throw new WorkerError('issuer-unreachable');
  const call = join(directory, randomUUID());
  await writeFile(call, `${lines.join('\n')}\n`, { flag: 'wx' });
  await rename(call, `${call}.request`);
  const readStatus = async (): Promise<string | undefined> =>
    /^(\d+)\n$/.exec(await readAnswer(`${call}.status`).catch(() => ''))?.[1];
  try {
    const status = await poll({ clock, call: { signal } }, { intervalMs: 10 }, readStatus).catch(() => {
      throw new WorkerError('issuer-unreachable');
    });
    if (status !== '0') throw new WorkerError(reasons.get(status) ?? 'issuer-unexpected');
    return await readAnswer(`${call}.output`);
  } finally {
    await Promise.all(['request', 'output'].map((suffix) => rm(`${call}.${suffix}`, { force: true })));
  }
}

/** Threat: a symbolic link would be resolved in the worker's container, which has the token for Vault. */
async function readAnswer(file: string): Promise<string> {
  const text = decodeIfText(await readFile(file, { flag: constants.O_RDONLY | constants.O_NOFOLLOW }));
  if (text === undefined) throw new WorkerError('issuer-unexpected');
  return text;
}
