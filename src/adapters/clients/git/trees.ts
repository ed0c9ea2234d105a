/** Reads the repository's contents at a given commit. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { untilAborted } from '../../../core/async/promises.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { FolderEntry, GitHost, ListedFile } from '../../../core/ports/git-host.ts';
import { decodeIfText } from '../../../core/utf8.ts';
import { gitHostError, unexpectedResponseError } from './errors.ts';
import { encodePath, type HostClient, type Request } from './request.ts';
import { Blob, Entries, File, Tree } from './schemas.ts';

const FileOrFolder = z.union([Entries, File]);

const maxFileBytes = 1024 * 1024;
const maxLargeFileBytes = 10 * 1024 * 1024;

const kinds: Readonly<Record<string, FolderEntry['kind']>> = { file: 'file', dir: 'folder' };

interface FoundFile {
  readonly file: z.infer<typeof File>;
  readonly path: string;
  readonly at: string;
  readonly limit: number;
}

async function textOfFile(
  host: HostClient,
  { file, path, at, limit }: FoundFile,
  call: Call,
): Promise<string> {
  const { size, sha } = file;
  const request = contentsRequest(path, at);
  // GitHub only returns more than a megabyte as a blob.
  const { encoding, content } =
    file.encoding !== 'base64' && sha !== undefined && size <= limit
      ? await host.read(Blob, { ...request, path: `/git/blobs/${sha}` }, call)
      : file;
  const info = host.describe(request);
  if (encoding !== 'base64' || content == null || size > limit) {
    throw gitHostError(info, {
      code: 'forge-unexpected',
      problem: `${path} is larger than ${limit / 1024 / 1024} MB`,
      next: 'Check the file. It is too large to be a manifest.',
    });
  }
  return decode(content) ?? Promise.reject(unexpectedResponseError(info, { status: 200 }));
}

/**
 * Implements reading files and directories, with the API that GitHub and Gitea share. A commit's file list is fetched
 * once and cached. File contents are not cached.
 */
export function readTree(host: HostClient): Pick<GitHost, 'readFile' | 'listFolder' | 'listFiles'> {
  const trees = new TreeCache(host);
  return {
    async readFile(path, at, call, large) {
      const folders = trees.cached(at);
      if (folders !== undefined && !hasFile(folders, path)) return undefined;
      const found = await host.find(FileOrFolder, contentsRequest(path, at), call);
      if (found === undefined || Array.isArray(found) || found.type !== 'file') return undefined;
      const limit = large === undefined ? maxFileBytes : maxLargeFileBytes;
      return textOfFile(host, { file: found, path, at, limit }, call);
    },
    listFiles: (at, call) => trees.files(at, call),
    async listFolder(path, at, call) {
      const folders = await trees.read(at, call);
      if (folders !== undefined) return folders.get(path);
      const found = await host.find(FileOrFolder, contentsRequest(path, at), call);
      if (found === undefined || !Array.isArray(found)) return undefined;
      return found
        .map(({ name, type }): FolderEntry => ({ name, kind: kinds[type] ?? 'other' }))
        .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    },
  };
}

/** How many commits' trees are cached. Planning a pull request reads one commit, and few are planned at a time. */
const maxCommits = 4;

/** Every folder of a commit, by path (`''` is the root), with its entries sorted by name. */
export type Folders = ReadonlyMap<string, readonly FolderEntry[]>;

/** `too-large` means that the host truncated the tree, or that it spans too many pages. */
type Outcome = { readonly folders: Folders; readonly files: readonly ListedFile[] } | 'too-large' | 'missing';

/**
 * Caches the full trees of recently read commits. Commits are immutable, so entries never go stale. Trees don't
 * include file contents.
 */
export class TreeCache {
  readonly #host: HostClient;
  readonly #cache = new LRUCache<CommitId, CachedTree>({ max: maxCommits });

  constructor(host: HostClient) {
    this.#host = host;
  }

  /**
   * Returns undefined if the full tree isn't available, in which case the caller reads directories one at a time.
   * Throws the port's errors.
   */
  async read(commit: CommitId, call: Call): Promise<Folders | undefined> {
    const outcome = await this.#fetchOnce(commit, call);
    return typeof outcome === 'string' ? undefined : outcome.folders;
  }

  async files(commit: CommitId, call: Call): Promise<readonly ListedFile[] | undefined> {
    const outcome = await this.#fetchOnce(commit, call);
    return typeof outcome === 'string' ? undefined : outcome.files;
  }

  /** The tree if it is in the cache. */
  cached(commit: CommitId): Folders | undefined {
    const outcome = this.#cache.get(commit)?.outcome;
    return typeof outcome === 'string' ? undefined : outcome?.folders;
  }

  /** Returns the commit's tree, and fetches it only if it isn't cached. Concurrent callers share one request. */
  async #fetchOnce(commit: CommitId, call: Call): Promise<Outcome> {
    const cached = this.#cache.get(commit);
    if (cached === undefined) return this.#fetch(commit, call);
    try {
      return await untilAborted(cached.request, call.signal);
    } catch (error) {
      // The caller that sent the shared request cancelled it. This caller still needs the tree, so try again.
      if (call.signal.aborted || !cached.signal.aborted) throw error;
      return this.#fetchOnce(commit, call);
    }
  }

  async #fetch(commit: CommitId, call: Call): Promise<Outcome> {
    const cached: CachedTree = { request: readAllPages(this.#host, commit, call), signal: call.signal };
    this.#cache.set(commit, cached);
    try {
      cached.outcome = await cached.request;
      return cached.outcome;
    } finally {
      if (cached.outcome === undefined || cached.outcome === 'missing') this.#cache.delete(commit);
    }
  }
}

interface CachedTree {
  readonly request: Promise<Outcome>;
  /** The signal of the caller that sent the request. Aborting it fails the request for every waiting caller. */
  readonly signal: AbortSignal;
  outcome?: Outcome;
}

/** The most pages of one tree to read. Gitea's pages have a thousand entries by default. */
const maxPages = 10;

async function readAllPages(host: HostClient, commit: CommitId, call: Call): Promise<Outcome> {
  const first = await readPage(host, commit, 1, call);
  if (first === undefined) return 'missing';
  if (!first.truncated) return indexOf(first.tree);
  // Only Gitea paginates trees and returns a total count. So a truncated tree from GitHub is always treated as too
  // large.
  const total = first.total_count ?? Number.POSITIVE_INFINITY;
  const pages = Math.ceil(total / first.tree.length);
  if (!(pages <= maxPages)) return 'too-large';
  const rest = await Promise.all(
    Array.from({ length: pages - 1 }, (_, index) => readPage(host, commit, index + 2, call)),
  );
  const entries = [first, ...rest].flatMap((page) => page?.tree ?? []);
  return entries.length === total ? indexOf(entries) : 'too-large';
}

/** Returns undefined if the commit doesn't exist. The hosts report this with different statuses. */
async function readPage(
  host: HostClient,
  commit: CommitId,
  page: number,
  call: Call,
): Promise<z.infer<typeof Tree> | undefined> {
  const request: Request = {
    path: `/git/trees/${commit}?recursive=1${page === 1 ? '' : `&page=${page}`}`,
    activity: 'listing the repository’s files',
    permission: 'Contents: read',
    allowedStatuses: [400, 404, 409],
    skipCache: true,
  };
  const response = await host.send(request, call);
  return response.status < 300 ? host.parse(Tree, request, response) : undefined;
}

type Entry = z.infer<typeof Tree>['tree'][number];

function indexOf(entries: readonly Entry[]): Outcome {
  const files = entries.filter((entry) => entryKind(entry) === 'file');
  return { folders: groupByFolder(entries), files: files.map(({ path, sha }) => ({ path, blob: sha })) };
}

function groupByFolder(entries: readonly Entry[]): Folders {
  const folders = new Map<string, FolderEntry[]>([['', []]]);
  const folderAt = (path: string): FolderEntry[] => {
    const known = folders.get(path) ?? [];
    folders.set(path, known);
    return known;
  };
  for (const entry of entries) {
    const end = entry.path.lastIndexOf('/');
    const kind = entryKind(entry);
    folderAt(entry.path.slice(0, Math.max(end, 0))).push({ name: entry.path.slice(end + 1), kind });
    if (kind === 'folder') folderAt(entry.path);
  }
  for (const children of folders.values()) children.sort((a, b) => (a.name < b.name ? -1 : 1));
  return folders;
}

/** A symbolic link is a blob with mode 120000. A submodule has the type `commit`. */
function entryKind({ type, mode }: Entry): FolderEntry['kind'] {
  if (type === 'tree') return 'folder';
  return type === 'blob' && mode !== '120000' ? 'file' : 'other';
}

function contentsRequest(path: string, at: string): Request {
  return {
    path: `/contents${path === '' ? '' : `/${encodePath(path)}`}?ref=${at}`,
    activity: `reading ${path === '' ? 'the root directory' : path}`,
    permission: 'Contents: read',
    // Don't cache file contents. Threat: a secret that someone committed in plaintext would stay in the cache for the
    // life of the process.
    skipCache: true,
  };
}

function hasFile(folders: Folders, path: string): boolean {
  const end = path.lastIndexOf('/');
  const children = folders.get(path.slice(0, Math.max(end, 0)));
  return children?.some(({ name }) => name === path.slice(end + 1)) ?? false;
}

/**
 * Decodes a file's base64 content. Returns undefined if it isn't valid UTF-8, because the bot would otherwise commit
 * the file back with the invalid bytes replaced or dropped.
 */
function decode(content: string): string | undefined {
  return decodeIfText(Buffer.from(content, 'base64'));
}
