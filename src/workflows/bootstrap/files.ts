/** Finds the SOPS files on the repository's base branch. */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../core/async/call.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import {
  type DamagedFile,
  notEncrypted,
  readSopsFile,
  type SopsFile,
} from '../../core/formats/sops/summary.ts';
import { RepoPath } from '../../core/names/git.ts';
import type { CommitId } from '../../core/names/names.ts';
import type { GitBranch } from '../../core/ports/deployer.ts';
import { baseBranch, type GitHost } from '../../core/ports/git-host.ts';

export interface RepositoryFile {
  readonly path: RepoPath;
  readonly summary: SopsFile | DamagedFile;
}

export interface FileListing {
  readonly branch: GitBranch;
  readonly files: readonly RepositoryFile[];
  /** The number of files whose names the bot can't use in a request. */
  readonly unsupported: number;
}

/** Matches the end of a name that marks an encrypted file. Reading every file would take too many requests. */
export const encryptedSuffix = /\.(?:sops|enc|encrypted)(?:\.[a-z]+)?$/i;

const rulesName = /(?:^|\/)\.sops\.ya?ml$/;

const maxConcurrentReads = 8;

/** Keeps summaries, and never a file's contents. Threat: someone has committed a value in plaintext. */
export class SopsFiles {
  readonly #byBlob = new LRUCache<string, RepositoryFile['summary']>({ max: 5_000 });
  #latest: { readonly commit: CommitId; readonly listing: Promise<FileListing> } | undefined;

  /**
   * Takes one request, and returns the same object, until the branch moves. `onMoved` is called before the files are
   * then read again. Throws the Git host's errors.
   */
  async read(host: GitHost, call: Call, onMoved?: () => void): Promise<FileListing> {
    const commit = await host.head(host.base, call);
    if (commit === undefined) throw unlisted(host, `the repository has no branch ${host.base}`);
    if (this.#latest?.commit !== commit) onMoved?.();
    const latest =
      this.#latest?.commit === commit ? this.#latest : { commit, listing: this.#load(host, commit, call) };
    this.#latest = latest;
    return latest.listing.catch((error: unknown) => {
      if (this.#latest === latest) this.#latest = undefined;
      throw error;
    });
  }

  async #load(host: GitHost, commit: CommitId, call: Call): Promise<FileListing> {
    const [branch, all] = await Promise.all([baseBranch(host, call), host.listFiles(commit, call)]);
    if (all === undefined) throw unlisted(host, 'the repository has too many files to list');
    const named = all.filter(({ path }) => encryptedSuffix.test(path) && !rulesName.test(path));
    const usable = named.flatMap(({ path, blob }) => {
      const parsed = RepoPath.safeParse(path).data;
      return parsed === undefined ? [] : { path: parsed, blob };
    });
    const files = await mapConcurrently(usable, maxConcurrentReads, async ({ path, blob }) => {
      const summary = this.#byBlob.get(blob) ?? (await this.#summarise(host, { path, blob, commit }, call));
      return { path, summary };
    });
    return { branch, files: files.filter(isMeantForSops), unsupported: named.length - usable.length };
  }

  async #summarise(
    host: GitHost,
    { path, blob, commit }: { readonly path: RepoPath; readonly blob: string; readonly commit: CommitId },
    call: Call,
  ): Promise<RepositoryFile['summary']> {
    try {
      const summary = readSopsFile((await host.readFile(path, commit, call)) ?? '');
      this.#byBlob.set(blob, summary);
      return summary;
    } catch (error) {
      if (!isKnownError(error, 'forge-unexpected')) throw error;
      return { problem: 'the Git host didn’t return it as a text of at most 1 MB' };
    }
  }
}

/** Other tools use `.enc` too, so such a file only counts as damaged if it looks like a manifest of SOPS. */
function isMeantForSops({ path, summary }: RepositoryFile): boolean {
  if (!('problem' in summary)) return true;
  return /\.(?:ya?ml|json|env)$/i.test(path) && (path.includes('.sops.') || summary.problem !== notEncrypted);
}

function unlisted({ repository }: GitHost, problem: string): Error {
  return errorBeforeChange({
    code: 'forge-missing',
    activity: `listing the SOPS files in ${repository}`,
    problem,
    next: 'Check `git` in the configuration.',
  });
}
