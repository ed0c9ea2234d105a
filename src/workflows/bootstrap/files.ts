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
import { formatFullName } from '../../core/names/locate.ts';
import type { CommitId, PlainObjectName } from '../../core/names/names.ts';
import type { Deployer, GitBranch } from '../../core/ports/deployer.ts';
import type { ViewName } from '../../core/ports/fleet.ts';
import { baseBranch, type GitHost } from '../../core/ports/git-host.ts';

export interface RepositoryFile {
  readonly path: RepoPath;
  readonly summary: SopsFile | DamagedFile;
}

export interface FileListing {
  readonly branch: GitBranch;
  readonly commit: CommitId;
  /** The ID of each file's contents in the whole commit, by path. */
  readonly blobs: ReadonlyMap<string, string>;
  readonly files: readonly RepositoryFile[];
  /** The number of files whose names the bot can't use in a request. */
  readonly unsupported: number;
}

/** Matches the end of a name that marks an encrypted file. Reading every file would take too many requests. */
export const encryptedSuffix = /\.(?:sops|enc|encrypted)(?:\.[a-z]+)?$/i;

const rulesName = /(?:^|\/)\.sops\.ya?ml$/;

const maxConcurrentReads = 8;

interface SecretSearch {
  readonly host: GitHost;
  readonly deployer: Deployer;
  readonly view: ViewName;
  readonly commit: CommitId;
}

/** Returns a function that finds the manifest of a Secret among the files of the unit that applies it. */
export type SecretFinder = (
  search: SecretSearch,
  call: Call,
) => (secret: PlainObjectName) => Promise<string | undefined>;

interface Located {
  readonly commit: CommitId;
  readonly file: Promise<RepositoryFile | undefined>;
}

/** Keeps summaries, and never a file's contents. Threat: someone has committed a value in plaintext. */
export class SopsFiles {
  readonly #byBlob = new LRUCache<string, RepositoryFile['summary']>({ max: 5_000 });
  readonly #bySecret = new LRUCache<string, Located>({ max: 5_000 });
  readonly #finder: SecretFinder;
  #latest: { readonly commit: CommitId; readonly listing: Promise<FileListing> } | undefined;

  constructor(finder: SecretFinder) {
    this.#finder = finder;
  }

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

  /** Reads files of a listing's commit whatever their names, and leaves out those that don't exist. */
  readPaths(
    host: GitHost,
    { commit, blobs }: Pick<FileListing, 'commit' | 'blobs'>,
    paths: readonly string[],
    call: Call,
  ): Promise<readonly RepositoryFile[]> {
    const usable = paths.flatMap((each) => {
      const [path, blob] = [RepoPath.safeParse(each).data, blobs.get(each)];
      return path === undefined || blob === undefined ? [] : { path, blob, commit };
    });
    return mapConcurrently(usable, maxConcurrentReads, async (each) => ({
      path: each.path,
      summary: this.#byBlob.get(each.blob) ?? (await this.#summarise(host, each, call)),
    }));
  }

  /** Finds the SOPS file of each Secret, if it has one. Takes no further request until the branch moves. */
  locate(
    search: Omit<SecretSearch, 'commit'>,
    listing: FileListing,
    secrets: readonly PlainObjectName[],
    call: Call,
  ): Promise<readonly (RepositoryFile | undefined)[]> {
    const { commit } = listing;
    const find = this.#finder({ ...search, commit }, call);
    const read = async (path: string | undefined): Promise<RepositoryFile | undefined> =>
      (await this.readPaths(search.host, listing, [path ?? ''], call)).find(mayBeEncrypted);
    const findAgain = async (
      secret: PlainObjectName,
      earlier?: Located,
    ): Promise<RepositoryFile | undefined> => {
      const kept = await read((await earlier?.file.catch(() => undefined))?.path);
      return kept !== undefined && mayDefine(kept, secret) ? kept : read(await find(secret));
    };
    return mapConcurrently(secrets, maxConcurrentReads, (secret) => {
      const name = formatFullName(search.view, secret);
      const known = this.#bySecret.get(name);
      if (known?.commit === commit) return known.file;
      const file = findAgain(secret, known);
      this.#bySecret.set(name, { commit, file });
      file.catch(() => this.#bySecret.delete(name));
      return file;
    });
  }

  async #load(host: GitHost, commit: CommitId, call: Call): Promise<FileListing> {
    const [branch, all] = await Promise.all([baseBranch(host, call), host.listFiles(commit, call)]);
    if (all === undefined) throw unlisted(host, 'the repository has too many files to list');
    const blobs = new Map(all.map(({ path, blob }) => [path, blob]));
    const named = [...blobs.keys()].filter((path) => encryptedSuffix.test(path) && !rulesName.test(path));
    const files = await this.readPaths(host, { commit, blobs }, named, call);
    return {
      branch,
      commit,
      blobs,
      files: files.filter(isMeantForSops),
      unsupported: named.length - files.length,
    };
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

/** False for a file that was read in full, and has no ciphertext. */
export function mayBeEncrypted({ summary }: RepositoryFile): boolean {
  return !('problem' in summary) || summary.problem !== notEncrypted;
}

function mayDefine({ summary }: RepositoryFile, { name }: PlainObjectName): boolean {
  return 'problem' in summary || summary.secrets.some((each) => each.name === name);
}

/** Other tools use `.enc` too, so such a file only counts as damaged if it looks like a manifest of SOPS. */
function isMeantForSops(file: RepositoryFile): boolean {
  if (!('problem' in file.summary)) return true;
  const [isText, isNamed] = [/\.(?:ya?ml|json|env|ini)$/i.test(file.path), /\.sops(?:\.|$)/i.test(file.path)];
  return mayBeEncrypted(file) ? isText || isNamed : isText && isNamed;
}

function unlisted({ repository }: GitHost, problem: string): Error {
  return errorBeforeChange({
    code: 'forge-missing',
    activity: `listing the SOPS files in ${repository}`,
    problem,
    next: 'Check `git` in the configuration.',
  });
}
