/** Cleans up child processes after the test process ends. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

/** Kills the watched processes and removes a directory when this process ends, even if it is killed. */
export interface Guard {
  /** Watches a process until it has ended. */
  watch(child: ChildProcess): void;
  /** Kills the processes that are still watched and removes the directory. Resolves when done. Safe to repeat. */
  close(): Promise<void>;
}

// A PID with a leading minus has exited. It must be forgotten, because the system may reuse it for another process.
const script = `
running=
while read -r line; do
  case $line in
    -*) kept=
        for pid in $running; do [ "$pid" = "\${line#-}" ] || kept="$kept $pid"; done
        running=$kept ;;
    *) running="$running $line" ;;
  esac
done
for pid in $running; do kill -9 "$pid"; done
rm -rf -- "$1"
`;

/**
 * Starts a guard: a small shell script that reads PIDs from a pipe. Only this process holds the pipe, so the system
 * closes it when this process dies.
 */
export function openGuard(folder: string): Guard {
  // Detached, because Ctrl-C goes to the whole process group and the guard must outlive this process.
  const guard = spawn('sh', ['-c', script, 'guard', folder], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // The guard must not keep this process alive. A test that forgets to stop its servers still exits, and the guard
  // then cleans up.
  guard.unref();
  const tell = (line: string): void => {
    if (guard.stdin.writable) guard.stdin.write(`${line}\n`);
  };
  return {
    watch(child) {
      const { pid } = child;
      if (pid === undefined) return;
      tell(String(pid));
      child.once('exit', () => tell(`-${pid}`));
    },
    async close() {
      if (guard.exitCode !== null) return;
      guard.ref();
      guard.stdin.end();
      await once(guard, 'exit');
    },
  };
}
