/** Compares the version numbers of other programs. */

/** Parses `v2.6.2` or `1.21.5+ent`, ignoring any suffix. Returns undefined for anything else, such as `latest`. */
export function parseVersion(text: string): string | undefined {
  return /^v?(\d{1,4}\.\d{1,4}\.\d{1,4})(?!\d)/.exec(text)?.[1];
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, 'en', { numeric: true }) < 0;
}
