/** Runs the script of a workflow's step on this machine. */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';

interface Workflow {
  readonly defaults?: { readonly run: { readonly shell: string } };
  readonly jobs: Readonly<Record<string, { readonly steps?: readonly { readonly run?: string }[] }>>;
}

interface Runner {
  readonly cwd: string;
  /** Shell functions that replace programs. */
  readonly stubs?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface StepResult {
  readonly code: number;
  readonly output: string;
}

/** Runs the first step that contains `command`, with the shell options that GitHub would use. */
export async function runStep(
  file: string,
  command: string,
  { cwd, stubs = '', env }: Runner,
): Promise<StepResult> {
  const text = await readFile(join(import.meta.dirname, '../../.github/workflows', file), 'utf8');
  const { defaults, jobs }: Workflow = parse(text);
  const step = Object.values(jobs)
    .flatMap(({ steps = [] }) => steps)
    .find(({ run }) => run?.includes(command));
  if (step === undefined) throw new Error(`${file} doesn't run ${command}`);
  const flags = defaults?.run.shell === 'bash' ? ['-eo', 'pipefail'] : ['-e'];
  const options = { cwd, env: { PATH: process.env['PATH'], HOME: cwd, ...env } };
  return new Promise((resolve) => {
    execFile('bash', ['--norc', ...flags, '-c', `${stubs}\n${step.run}`], options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), output: stdout + stderr }),
    );
  });
}

/** Writes the tarball of a release to `folder`. Unlike that of a plain `npm pack`, it installs without a registry. */
export async function packRelease(cwd: string, folder: string, user: Runner['env']): Promise<void> {
  const github = { GITHUB_SERVER_URL: 'https://github.com', GITHUB_REPOSITORY: 'Ada/bots' };
  const env = { ...user, ...github, RUNNER_TEMP: folder, GITHUB_OUTPUT: join(folder, 'output') };
  const { code, output } = await runStep('release.yaml', 'npm pack', { cwd, env });
  if (code !== 0) throw new Error(`The release's tarball wasn't packed:\n${output}`);
}
