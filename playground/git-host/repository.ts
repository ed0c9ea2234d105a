/** An in-memory Git repository for the mock Git host. */

import { createHash } from 'node:crypto';
import { type GitResult, runGit, writeObjects } from './run-git.ts';

const folderMode = '040000';

type Files = ReadonlyMap<string, Entry>;

/** A file or directory in a tree. */
interface Entry {
  readonly mode: string;
  readonly sha: string;
}

/**
 * Implements the Git operations in TypeScript, and gives objects the same hashes that git would. Starting a git
 * process takes longer than starting all the mocks, so git is only run for two tasks: merging two changes to the same
 * file, and producing a diff.
 */
export class Repository {
  readonly #folder: string;
  readonly #now: () => number;
  readonly #branches = new Map<string, string>();
  readonly #commits = new Map<string, CommitObject>();
  readonly #trees = new Map<string, ReadonlyMap<string, Entry>>();
  readonly #blobs = new Map<string, string>();
  /** Objects that haven't been written to disk yet, in git's uncompressed object format. */
  readonly #unwritten = new Map<string, Buffer>();
  #written: Promise<void> = Promise.resolve();
  readonly #files = new Map<string, ReadonlyMap<string, string>>();
  readonly #entries = new Map<string, readonly PathEntry[]>();
  readonly #merged = new Map<string, Promise<string | undefined>>();

  /** `folder` is the directory that the repository is written to when git has to run. */
  constructor(folder: string, now: () => number) {
    this.#folder = folder;
    this.#now = now;
  }

  /** Resolves a branch name to its commit, or checks that an object ID exists. Returns undefined if not found. */
  resolve(revision: string): string | undefined {
    if (!/^[0-9a-f]{40}$/.test(revision)) return this.#branches.get(revision.replace(/^refs\/heads\//, ''));
    const known = [this.#commits, this.#trees, this.#blobs].some((objects) => objects.has(revision));
    return known ? revision : undefined;
  }

  branches(): readonly string[] {
    return [...this.#branches.keys()];
  }

  commit(sha: string): CommitObject | undefined {
    return this.#commits.get(sha);
  }

  /** Returns a file's text, or undefined if the path doesn't exist or is a directory. */
  read(revision: string, path: string): string | undefined {
    return this.files(revision).get(path);
  }

  /** Lists a directory. Returns undefined if it doesn't exist. */
  list(revision: string, path: string): readonly TreeEntry[] | undefined {
    const below = path === '' ? '' : `${path}/`;
    const entries = this.entries(revision)
      .filter((entry) => entry.path.startsWith(below) && !entry.path.slice(below.length).includes('/'))
      .map(({ path: whole, type, sha }) => ({ name: whole.slice(below.length), type, sha }));
    return entries.length === 0 ? undefined : entries;
  }

  /** Returns the text of every file in a commit, by path. */
  files(revision: string): ReadonlyMap<string, string> {
    const known = this.#files.get(revision);
    if (known !== undefined) return known;
    const blobs = this.entries(revision).filter(({ type }) => type === 'file');
    const files = new Map(blobs.map(({ path, sha }) => [path, this.#blobs.get(sha) ?? '']));
    this.#files.set(revision, files);
    return files;
  }

  blob(sha: string): string | undefined {
    return this.#blobs.get(sha);
  }

  /** Lists every file and directory of a commit or tree, in git's order. */
  entries(revision: string): readonly PathEntry[] {
    const tree = this.commit(revision)?.tree ?? revision;
    const entries = this.#entries.get(tree) ?? this.#walk(tree, '');
    if (this.#trees.has(tree)) this.#entries.set(tree, entries);
    return entries;
  }

  #walk(tree: string, prefix: string): readonly PathEntry[] {
    return [...(this.#trees.get(tree) ?? [])].flatMap(([name, { mode, sha }]): readonly PathEntry[] => {
      const path = `${prefix}${name}`;
      if (mode !== folderMode) return [{ path, mode, type: 'file', sha }];
      return [{ path, mode, type: 'dir', sha }, ...this.#walk(sha, `${path}/`)];
    });
  }

  /**
   * Creates a tree by applying changes to `base`. Returns undefined if a path is invalid or a deleted file is
   * missing.
   */
  makeTree(base: string | undefined, changes: readonly TreeChange[]): string | undefined {
    const files = base === undefined ? new Map<string, Entry>() : this.#entriesOf(base);
    if (files === undefined) return undefined;
    for (const { path, text } of changes) {
      if (!isValidPath(path) || (text === null && !files.has(path))) return undefined;
      removeConflictingPaths(files, path);
      if (text !== null) files.set(path, { mode: '100644', sha: this.#writeBlob(text) });
    }
    return this.#writeTree(files);
  }

  /** Returns the files of a commit or tree, or undefined if the revision doesn't exist. */
  #entriesOf(revision: string): Map<string, Entry> | undefined {
    if (this.resolve(revision) === undefined) return undefined;
    const files = this.entries(revision).filter(({ type }) => type === 'file');
    return new Map(files.map(({ path, mode, sha }) => [path, { mode, sha }]));
  }

  #writeBlob(text: string): string {
    const sha = this.#write('blob', Buffer.from(text, 'utf8'));
    this.#blobs.set(sha, text);
    return sha;
  }

  #writeTree(files: ReadonlyMap<string, Entry>): string {
    const entries = new Map<string, Entry>();
    const folders = new Map<string, Map<string, Entry>>();
    for (const [path, entry] of files) {
      const [name = '', ...rest] = path.split('/');
      if (rest.length === 0) entries.set(name, entry);
      else folders.set(name, (folders.get(name) ?? new Map<string, Entry>()).set(rest.join('/'), entry));
    }
    for (const [name, below] of folders) entries.set(name, { mode: folderMode, sha: this.#writeTree(below) });
    const sorted = [...entries].sort(([a, { mode }], [b, other]) =>
      Buffer.compare(sortKey(a, mode), sortKey(b, other.mode)),
    );
    const lines = sorted.flatMap(([name, { mode, sha }]) => [
      Buffer.from(`${mode.replace(/^0/, '')} ${name}\0`),
      Buffer.from(sha, 'hex'),
    ]);
    const sha = this.#write('tree', Buffer.concat(lines));
    this.#trees.set(sha, new Map(sorted));
    return sha;
  }

  #write(type: 'blob' | 'tree' | 'commit', content: Buffer): string {
    const whole = Buffer.concat([Buffer.from(`${type} ${content.length}\0`), content]);
    const sha = createHash('sha1').update(whole).digest('hex');
    if (this.resolve(sha) === undefined) this.#unwritten.set(sha, whole);
    return sha;
  }

  makeCommit({ tree, parents, message, author }: NewCommit): string | undefined {
    if (!this.#trees.has(tree)) return undefined;
    const email = `${author.replace(/[^\w-]/g, '')}@example.org`;
    const who = `${author} <${email}> ${Math.floor(this.#now() / 1000)} +0000`;
    const lines = [
      `tree ${tree}`,
      ...parents.map((each) => `parent ${each}`),
      `author ${who}`,
      `committer ${who}`,
    ];
    const sha = this.#write('commit', Buffer.from(`${lines.join('\n')}\n\n${message}`, 'utf8'));
    this.#commits.set(sha, { sha, tree, parents, message: message.trimEnd() });
    return sha;
  }

  /**
   * Points a branch at the commit `to`, or deletes the branch if `to` is undefined. This only happens if the branch
   * still points to `old`. To create a branch, pass undefined as `old`. Returns whether the update succeeded.
   */
  moveBranch(branch: string, to: string | undefined, old: string | undefined): boolean {
    if (this.#branches.get(branch) !== old || !isValidPath(branch)) return false;
    if (to === undefined) return this.#branches.delete(branch);
    if (!this.#commits.has(to)) return false;
    // Branches `a` and `a/b` can't coexist, because git would store `a` as both a file and a directory.
    const others = [...this.#branches.keys()];
    if (others.some((other) => other.startsWith(`${branch}/`) || branch.startsWith(`${other}/`)))
      return false;
    this.#branches.set(branch, to);
    return true;
  }

  isAncestor(ancestor: string, of: string): boolean {
    return this.#history(of).has(ancestor);
  }

  /** Returns the commits in `head` that aren't in `base`, oldest first. */
  between(base: string, head: string): readonly string[] {
    const known = this.#history(base);
    return [...this.#history(head)].filter((sha) => !known.has(sha));
  }

  /** Returns the newest commit that both commits contain. */
  mergeBase(ours: string, theirs: string): string | undefined {
    const others = this.#history(theirs);
    return [...this.#history(ours)].findLast((sha) => others.has(sha));
  }

  /** Returns a commit and all its ancestors, with parents before their children. */
  #history(sha: string, found = new Set<string>()): Set<string> {
    if (found.has(sha)) return found;
    for (const parent of this.commit(sha)?.parents ?? []) this.#history(parent, found);
    return found.add(sha);
  }

  /** Returns the `git diff` output for the changes in `head` since it diverged from `base`. */
  async diff(base: string, head: string): Promise<string> {
    const { out } = await this.#git(['diff', '--no-color', '--no-renames', `${base}...${head}`]);
    return out.toString('utf8');
  }

  /**
   * Returns the merged tree of two commits, or undefined on conflict. Cached, because each read of a pull request
   * needs it.
   */
  mergeTree(ours: string, theirs: string): Promise<string | undefined> {
    const both = `${ours} ${theirs}`;
    const merged = this.#merged.get(both) ?? this.#merge(ours, theirs);
    this.#merged.set(both, merged);
    return merged;
  }

  async #merge(ours: string, theirs: string): Promise<string | undefined> {
    const base = this.mergeBase(ours, theirs) ?? '';
    const filesOf = (sha: string): Files => this.#entriesOf(sha) ?? new Map<string, Entry>();
    const files = mergeFiles(filesOf(base), filesOf(ours), filesOf(theirs));
    if (files !== undefined) return this.#writeTree(files);
    const merged = await this.#git(['merge-tree', '--write-tree', '--no-messages', ours, theirs]);
    return merged.code === 0 ? this.#loadTree(merged.out.toString('utf8').trim()) : undefined;
  }

  /** Loads a tree that git created on disk. */
  async #loadTree(tree: string): Promise<string> {
    const { code, out } = await this.#git(['ls-tree', '-r', '-z', tree]);
    if (code !== 0) throw new Error(`git can't read the tree ${tree}`);
    const files = new Map(out.toString('utf8').split('\0').filter(Boolean).map(entryOf));
    const merged = [...files.values()].filter(({ sha }) => !this.#blobs.has(sha));
    for (const { sha } of merged) {
      this.#writeBlob((await this.#git(['cat-file', 'blob', sha])).out.toString('utf8'));
    }
    return this.#writeTree(files);
  }

  /** Writes pending objects to disk, then runs git. */
  async #git(args: readonly string[]): Promise<GitResult> {
    const objects = [...this.#unwritten];
    this.#unwritten.clear();
    this.#written = this.#written.then(() => writeObjects(this.#folder, objects));
    await this.#written;
    return runGit(this.#folder, args);
  }
}

interface CommitObject {
  readonly sha: string;
  readonly tree: string;
  readonly parents: readonly string[];
  readonly message: string;
}

interface TreeEntry {
  readonly name: string;
  readonly type: 'file' | 'dir';
  readonly sha: string;
}

interface PathEntry extends Omit<TreeEntry, 'name'> {
  readonly path: string;
  readonly mode: string;
}

/** A file to write to a tree. `text: null` deletes the file. */
export interface TreeChange {
  readonly path: string;
  readonly text: string | null;
}

/** Whether git would accept this path in its index. */
function isValidPath(path: string): boolean {
  return path.split('/').every((name) => name !== '' && !/^(?:\.|\.\.|\.git)$/i.test(name));
}

/** Removes the entries that conflict with `path`, so that a file can replace a directory and vice versa. */
function removeConflictingPaths(files: Map<string, Entry>, path: string): void {
  for (const other of files.keys()) {
    if (`${other}/`.startsWith(`${path}/`) || path.startsWith(`${other}/`)) files.delete(other);
  }
}

/** Git sorts entries by their bytes, and treats a directory name as if it ended in a slash. */
function sortKey(name: string, mode: string): Buffer {
  return Buffer.from(mode === folderMode ? `${name}/` : name);
}

interface NewCommit {
  readonly tree: string;
  readonly parents: readonly string[];
  readonly message: string;
  readonly author: string;
}

/** Takes each file from the side that changed it. Returns undefined if both sides changed the same file. */
function mergeFiles(before: Files, ours: Files, theirs: Files): Files | undefined {
  const merged = new Map(ours);
  for (const path of new Set([...before.keys(), ...theirs.keys()])) {
    const [old, own, other] = [before, ours, theirs].map((files) => files.get(path)?.sha);
    if (other === old || other === own) continue;
    if (own !== old) return undefined;
    const entry = theirs.get(path);
    if (entry === undefined) merged.delete(path);
    else merged.set(path, entry);
  }
  return merged;
}

function entryOf(line: string): [string, Entry] {
  const [info = '', path = ''] = line.split('\t');
  const [mode = '', , sha = ''] = info.split(' ');
  return [path, { mode, sha }];
}
