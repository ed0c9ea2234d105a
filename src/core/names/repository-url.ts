/** Compares the URLs of Git repositories. */

import { oneLine } from '../sanitize.ts';
import { trimSlashes } from '../text.ts';
import type { RepositoryName } from './git.ts';

/**
 * Whether two URLs name the same repository, ignoring the protocol, the user and a `.git` suffix. If only one is that
 * of a Kubernetes Service, the host is ignored too, because a Git host in the cluster also has a public name.
 */
export function isSameRepository(one: string, other: string): boolean {
  const [a, b] = [repositoryKey(one), repositoryKey(other)];
  if (a === undefined || b === undefined) return false;
  const pathOf = (key: string): string => key.slice(key.indexOf('/'));
  return a === b || (isServiceUrl(one) !== isServiceUrl(other) && pathOf(a) === pathOf(b));
}

/** Whether a URL only works inside a cluster, such as `http://gitea-http.gitea.svc:3000/owner/name`. */
export function isServiceUrl(address: string): boolean {
  return /^[^/]+\.svc(?:\.cluster\.local\.?)?(?::\d+)?\//.test(repositoryKey(address) ?? '');
}

/**
 * Whether a URL names the repository `owner/name`. The host is ignored, because Flux or Argo CD may reach the Git
 * host under another hostname than the bot does.
 */
export function hasRepositoryName(address: string, name: RepositoryName): boolean {
  return repositoryKey(address)?.endsWith(`/${name.toLowerCase()}`) === true;
}

/**
 * Reduces a URL such as `ssh://git@github.com/owner/name.git` or `git@github.com:owner/name` to
 * `github.com/owner/name`.
 */
function repositoryKey(address: string): string | undefined {
  const short = /^(?:[^@/\s]+@)?([^:/\s]+):(?!\/\/)(.+)$/.exec(address);
  if (short !== null) return normalised(short[1] ?? '', short[2] ?? '');
  if (!URL.canParse(address)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(address);
  // The port is ignored for SSH. For HTTP, another port means another server.
  const isWeb = protocol === 'https:' || protocol === 'http:';
  return normalised(isWeb && port !== '' ? `${hostname}:${port}` : hostname, pathname);
}

/** Git hosts ignore case, trailing slashes and a `.git` suffix. */
function normalised(host: string, path: string): string {
  const trimmed = trimSlashes(path).replace(/\.git$/, '');
  return `${webHostname(host)}/${trimmed}`.toLowerCase();
}

/** Returns the hostname of a Git host's website. GitHub offers SSH on port 443 at `ssh.github.com`. */
export function webHostname(hostname: string): string {
  return hostname.toLowerCase().replace(/^(?:ssh|www)\.github\.com$/, 'github.com');
}

/** Whether GitHub operates this host: github.com, or GitHub Enterprise Cloud with data residency. */
export function isGithubCloud(hostname: string): boolean {
  return /(?:^|\.)github\.com$|\.ghe\.com$/i.test(hostname);
}

/** Removes the username and password from a URL. Threat: a URL that contains a token is shown in a message or a log. */
export function withoutCredentials(url: string): string {
  return oneLine(url.replace(/^([a-z]+:\/\/)[^/\s]*@/i, '$1'), 500);
}
