/* Decides whether a command line still does what it did in a release. */
import { isDeepStrictEqual } from 'node:util';
import type { OutcomeSample, Release, Samples } from '../support/releases.ts';

interface Exception extends Pick<OutcomeSample, 'exitCode'> {
  /** Default: the writes of the release. */
  readonly writes?: readonly string[];
  readonly reason: string;
}

/**
 * The lines of a release that now end differently on purpose. Only two reasons count: the old result was wrong, or a
 * later release has shipped the change, so that undoing it would break that release's scripts.
 */
const exceptions: Readonly<Record<string, Readonly<Record<string, Exception>>>> = {
  b2bc3ece: {
    'secret leaked network/external-dns --confirm': {
      exitCode: 1,
      reason:
        'It reported the leak as resolved, although it can’t see which workloads get the value from Flux.',
    },
    'secret leaked network/cloudflared --confirm': {
      exitCode: 1,
      reason: 'It exited with 0, although it had replaced nothing.',
    },
    'secret rotate shop/flags token --location shared': {
      exitCode: 1,
      writes: [],
      reason: 'It replaced a value that the user said another system also stores, which locks the app out.',
    },
    'secret policy shop/settings token --location vault-only --shared-database': {
      exitCode: 3,
      reason: 'It exited with 0, although it had confirmed no database.',
    },
  },
};

/** Like `exceptions`, for a result that was wrong in every release up to 0.9.0. */
const correctedLines: Readonly<Record<string, Exception>> = {
  'secret rotate network/external-dns api-token --kind digits': {
    exitCode: 3,
    writes: ['value network/external-dns#api-token'],
    reason:
      'It closed the leak that an earlier line left open, although it can’t see which workloads get the value from Flux.',
  },
};

/** A line that succeeded must do exactly the same. One that was only partly done must still write what it wrote. */
function isKept(frozen: OutcomeSample, now: OutcomeSample, exception: Exception | undefined): boolean {
  if (exception !== undefined)
    return (
      now.exitCode === exception.exitCode && isDeepStrictEqual(now.writes, exception.writes ?? frozen.writes)
    );
  if (frozen.exitCode === 0) return isDeepStrictEqual(now, frozen);
  return frozen.writes.every((write) => now.writes.includes(write));
}

export interface BrokenLine {
  readonly line: string;
  readonly before: OutcomeSample;
  readonly now: OutcomeSample | undefined;
}

export function brokenLines(release: Release, current: Samples['outcomes']): readonly BrokenLine[] {
  return Object.entries(release.read('outcomes'))
    .map(([line, before]) => ({ line, before, now: current[line] }))
    .filter(
      ({ line, before, now }) =>
        !now || !isKept(before, now, exceptions[release.name]?.[line] ?? correctedLines[line]),
    );
}
