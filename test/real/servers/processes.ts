/** Manages the server processes of a test run. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lazyCollector } from './go.ts';
import { openGuard } from './guard.ts';

/** One running server. */
export interface Running {
  readonly name: string;
  /** The file with the server's standard output and standard error. */
  readonly log: string;
  /** Throws with the end of the log if the server has exited. */
  check(): void;
  readonly pid: number | undefined;
  /** Kills the server, and resolves when it has exited. */
  stop(signal?: NodeJS.Signals): Promise<void>;
}

export interface Start {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: Record<string, string>;
  /** The account to run as. Default: the current user. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** Default: `SIGKILL`. */
  readonly stopSignal?: NodeJS.Signals;
}

/**
 * The servers of one test run and their directory. No server outlives this process, however it ends. Servers are
 * killed without a graceful shutdown, because their data is discarded.
 */
export interface Processes {
  readonly folder: string;
  start(what: Start): Running;
  /** Kills all servers and removes the folder. Safe to repeat. */
  stop(): Promise<void>;
}

/** Creates the directory and starts the guard. */
export async function openProcesses(): Promise<Processes> {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-real-'));
  const guard = openGuard(folder);
  const running = new Set<Running>();
  return {
    folder,
    start(what) {
      const child = spawnServer(what, folder);
      child.unref();
      guard.watch(child);
      const server = watch(what, child, join(folder, `${what.name}.log`));
      running.add(server);
      child.once('exit', () => running.delete(server));
      return server;
    },
    async stop() {
      await Promise.all([...running].map((server) => server.stop()));
      await guard.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

function spawnServer({ name, program, args, env, user }: Start, folder: string): ChildProcess {
  // Append, so that a restarted server continues its log.
  const log = openSync(join(folder, `${name}.log`), 'a');
  const { PATH = '', GOMAXPROCS } = process.env;
  try {
    return spawn(program, args, {
      ...user,
      cwd: folder,
      detached: true,
      // Don't inherit the environment: a developer's VAULT_ADDR or KUBECONFIG must not reach a test server. Don't
      // share TMPDIR either: on startup, kustomize-controller removes the working directories of other instances.
      env: { PATH, GOMAXPROCS, HOME: folder, TMPDIR: folder, ...lazyCollector, ...env },
      stdio: ['ignore', log, log],
    });
  } finally {
    closeSync(log);
  }
}

function watch({ name, program, stopSignal = 'SIGKILL' }: Start, child: ChildProcess, log: string): Running {
  let failure: string | undefined;
  child.once('error', (error) => {
    failure = error.message;
  });
  return {
    name,
    log,
    pid: child.pid,
    check() {
      if (failure !== undefined) throw new Error(`starting ${name} (${program}): ${failure}`);
      if (child.exitCode === null && child.signalCode === null) return;
      throw new Error(
        `${name} ended (${child.exitCode ?? child.signalCode}); its log ends with:\n${tailOf(log)}`,
      );
    },
    async stop(signal = stopSignal) {
      if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return;
      const gone = once(child, 'exit');
      child.ref();
      child.kill(signal);
      await gone;
    },
  };
}

function tailOf(log: string): string {
  // The log is removed with the directory once all servers are stopped.
  if (!existsSync(log)) return '(the log is gone)';
  return readFileSync(log, 'utf8').trimEnd().split('\n').slice(-12).join('\n');
}
