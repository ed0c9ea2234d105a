import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { stringify } from 'yaml';
import { homelabFiles } from '../../../../playground/git-host/seed.ts';
import type { World } from '../../../../playground/world.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { type InstallOptions, runInit } from '../../../../src/features/init/cli/init.ts';
import { fastClock, timeoutSignal } from '../../../support/fast-clock.ts';
import { rowNumbers } from './row-numbers.ts';

/** A person's laptop: a clone of the homelab's repository, and a kubeconfig. */
export interface Laptop {
  readonly clone: string;
  readonly kubeconfig: string;
  /** Every file in the clone except Git's own, by path. */
  files(): Promise<ReadonlyMap<string, string>>;
  /** Runs `chatelaine init`. `replies` maps a part of each question to the user's reply. */
  init(replies: Readonly<Record<string, string>>, options?: RunOptions): Promise<Ran>;
  /** Runs `chatelaine init --yes` with these answers in a file. */
  answer(answers: object, options?: RunOptions): Promise<Ran>;
  write(path: string, text: string): Promise<void>;
  remove(): Promise<void>;
}

export interface RunOptions extends Partial<Pick<InstallOptions, 'env' | 'signal'>> {
  readonly words?: readonly string[];
  /** Whether the replies are typed in a terminal. By default, they come from a pipe. */
  readonly isTerminal?: boolean;
  /** The labels of the rows to tick in the review list. */
  readonly tick?: RegExp;
  /** Awaited before each reply in a terminal. */
  readonly onQuestion?: (question: string) => unknown;
}

export interface Ran {
  /** Undefined if it ended with a user-facing error, which is then in the text. */
  readonly code: number | undefined;
  readonly text: string;
  /** The questions that were asked, in order. */
  readonly asked: readonly string[];
}

export interface LaptopOptions {
  readonly files?: Readonly<Record<string, string>>;
  readonly remote?: string;
}

export async function openLaptop(world: World, options: LaptopOptions = {}): Promise<Laptop> {
  const home = await mkdtemp(join(tmpdir(), 'chatelaine-init-'));
  const clone = join(home, 'home-ops');
  const kubeconfig = join(home, 'kubeconfig');
  const { files = homelabFiles(), remote = `https://github.com/${world.gitHost.repository}` } = options;
  const all = {
    ...files,
    '.git/HEAD': 'ref: refs/heads/main\n',
    '.git/config': `[core]\n\tbare = false\n[remote "origin"]\n\turl = ${remote}\n\tfetch = +refs/heads/*\n`,
  };
  for (const [path, text] of Object.entries(all)) {
    await mkdir(dirname(join(clone, path)), { recursive: true });
    await writeFile(join(clone, path), text);
  }
  await writeFile(kubeconfig, world.kubernetes.kubeconfig(world.kubernetes.adminToken));
  return {
    clone,
    kubeconfig,
    files: () => readAll(clone),
    init: (replies, run = {}) => initialise(world, { clone, kubeconfig, replies, run }),
    async answer(answers, run = {}) {
      await writeFile(join(home, 'answers.yaml'), stringify(answers));
      // The command is shown relative to the clone, not to npm's working directory.
      const words = ['--yes', '--answers', '../answers.yaml'];
      return initialise(world, { clone, kubeconfig, replies: {}, run: { ...run, words } });
    },
    write: (path, text) => writeFile(join(clone, path), text),
    remove: () => rm(home, { recursive: true }),
  };
}

async function readAll(folder: string): Promise<ReadonlyMap<string, string>> {
  const names = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = names.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const read = files.map(
    async (path) => [path.slice(folder.length + 1), await readFile(path, 'utf8')] as const,
  );
  return new Map((await Promise.all(read)).filter(([path]) => !path.startsWith('.git/')));
}

const review = 'Review the list';

interface Session {
  readonly clone: string;
  readonly kubeconfig: string;
  readonly replies: Readonly<Record<string, string>>;
  readonly run: RunOptions;
}

async function initialise(world: World, { clone, kubeconfig, replies, run }: Session): Promise<Ran> {
  const input = Object.assign(new PassThrough(), { isTTY: run.isTerminal });
  const asked: string[] = [];
  let text = '';
  const write = (more: string): void => {
    text += more.replaceAll('\r', '');
    if (!text.endsWith('\n> ')) return;
    const lines = text
      .slice(text.lastIndexOf('\n\n') + 1)
      .trim()
      .split('\n');
    const question = /^ *✗/.test(lines[0] ?? '') ? (asked.at(-1) ?? '') : (lines[0] ?? '');
    if (question.startsWith(review) && asked.at(-1) === review) {
      // The list counts as one question. Give up if it refuses the ticks.
      setImmediate(() => (lines.at(-2)?.includes('✗') ? input.end() : input.write('\n')));
      return;
    }
    asked.push(question.startsWith(review) ? review : question);
    // Multiple replies to one question are separated by `|`.
    const found = Object.entries(replies).find(([part]) => question.includes(part))?.[1] ?? '';
    const before = asked.filter((each) => each === question).length - 1;
    const reply =
      run.tick && asked.at(-1) === review
        ? rowNumbers(text, run.tick)
        : (found.split('|')[before] ?? found.split('|').at(-1) ?? '');
    // Give up if the same question keeps being asked.
    if (reply === 'Ctrl-D' || asked.length > 40) input.end();
    // A terminal discards what is typed before the question waits.
    else if (run.isTerminal)
      void Promise.resolve(run.onQuestion?.(question)).then(() =>
        setImmediate(() => input.write(`${reply}\n`)),
      );
    else input.write(`${reply}\n`);
  };
  const options: InstallOptions = {
    clock: fastClock(1),
    log: silentLog,
    version: '0.1.0',
    env: {
      KUBECONFIG: kubeconfig,
      HOME: dirname(clone),
      npm_package_json: join(dirname(clone), 'chatelaine', 'package.json'),
      ...run.env,
    },
    input,
    write,
    signal: run.signal ?? timeoutSignal(60_000),
    folder: join(clone),
    script: 'src/main.ts',
    ownFolder: join(import.meta.dirname, '../../../..'),
    slackApiUrl: world.slack.apiUrl,
    gitAddress: world.gitHost.url,
  };
  try {
    return { code: await runInit(options, run.words ?? []), text, asked };
  } catch (error) {
    if (!(error instanceof ChatelaineError)) throw error;
    return { code: undefined, text: `${text}\n${error.message}\n${error.state} ${error.next}`, asked };
  }
}

/** The pods that the Vault chart creates, which the homelab seed omits. */
export function addVaultPods({ kubernetes, vault }: World): void {
  for (const [index, { name }] of vault.replicas.entries()) {
    kubernetes.put({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        namespace: 'security',
        name,
        labels: { 'app.kubernetes.io/name': 'vault', component: 'server' },
      },
      spec: {
        nodeName: `node-${index}`,
        hostname: name,
        subdomain: 'vault-internal',
        containers: [{ name: 'vault', image: 'quay.io/openbao/openbao:2.4.0' }],
      },
    });
  }
}
