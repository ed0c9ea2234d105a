/** Finds the configured login checks of a path. */

import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { ServerAddress } from '../../core/ports/workloads.ts';
import type { Ports } from '../../engine/operation.ts';

/** Returns the checks that use one of these keys, or all of the path's if no keys are given. */
export function loginChecksAt(
  { worker }: Pick<Ports, 'worker'>,
  path: string | undefined,
  keys?: readonly string[],
): readonly LoginCheck[] {
  return (worker?.logins?.checks ?? []).filter(
    (check) => check.path === path && (keys === undefined || usesKey(check, keys)),
  );
}

export function usesKey({ key, idKey }: LoginCheck, keys: readonly string[]): boolean {
  return [key, idKey].some((used) => keys.some((each) => used === each || used?.startsWith(`${each}.`)));
}

export function serverOf({ url }: LoginCheck): string {
  return URL.parse(url)?.host || url;
}

const databasePorts: Readonly<Record<string, number>> = {
  postgresql: 5432,
  mariadb: 3306,
  redis: 6379,
  valkey: 6379,
};

export function addressOf({ url, type }: LoginCheck): ServerAddress | undefined {
  const parsed = URL.parse(url);
  if (parsed === null) return undefined;
  return { host: parsed.hostname, port: Number(parsed.port) || undefined, databasePort: databasePorts[type] };
}
