/** Compares the URLs of Git repositories. */

import type { RepositoryName } from './names.ts';
import { trimSlashes } from './text.ts';

/** Whether two addresses name the same repository, regardless of protocol, user and ending. */
export function isSameRepository(one: string, other: string): boolean {
  const [a, b] = [repositoryKey(one), repositoryKey(other)];
  return a !== undefined && a === b;
}

/** Whether an address is that of `owner/name`, on any host: Flux may know the host by another name. */
export function hasRepositoryName(address: string, name: RepositoryName): boolean {
  return repositoryKey(address)?.endsWith(`/${name.toLowerCase()}`) === true;
}

/** `github.com/owner/name`, for `ssh://git@github.com/owner/name.git`, `git@github.com:owner/name` … */
function repositoryKey(address: string): string | undefined {
  const short = /^(?:[^@/\s]+@)?([^:/\s]+):(?!\/\/)(.+)$/.exec(address);
  if (short !== null) return normalised(short[1] ?? '', short[2] ?? '');
  if (!URL.canParse(address)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(address);
  // Over SSH the port doesn't matter; over HTTP another port is another server.
  const isWeb = protocol === 'https:' || protocol === 'http:';
  return normalised(isWeb && port !== '' ? `${hostname}:${port}` : hostname, pathname);
}

/** Hosts ignore case in names; trailing slashes and `.git` are only another spelling. */
function normalised(host: string, path: string): string {
  const trimmed = trimSlashes(path).replace(/\.git$/, '');
  return `${host}/${trimmed}`.toLowerCase();
}
