/** Works out from the servers' records which request wrote which value. */

import type { Evidence } from './evidence.ts';

/** A new value, and the request that caused it. */
export interface Write {
  readonly requestId: string;
  readonly at: number;
  /** The Vault path, which is also the app's name. */
  readonly path: string;
  readonly value: string;
  /** Absent for the password of a static role. */
  readonly version?: number;
}

/** Returns all writes in chronological order. */
export function readWrites(evidence: Evidence): readonly Write[] {
  return [...kvWrites(evidence), ...roleWrites(evidence)].toSorted((a, b) => a.at - b.at);
}

/**
 * Pairs each write of a batch with the first later write that had to wait for it. After a leak, secrets are rotated in
 * waves of 1, 2, 4 and so on, and don't wait for others in their wave.
 */
export function successions(
  { asked }: Evidence,
  writes: readonly Write[],
): readonly { readonly write: Write; readonly next: Write }[] {
  return [...Map.groupBy(writes, ({ requestId }) => requestId).values()].flatMap((own) =>
    own.flatMap((write, index) => {
      const leaked = asked.find(({ what, names }) => what === 'leaked' && names.includes(write.path))?.names;
      // A secret that the request skipped may or may not take a place in a wave.
      const written = leaked?.filter((name) => own.some(({ path }) => path === name)) ?? [];
      // A wave may have only one secret, for example after a takeover. The sizes then start again from there.
      const restarted = written
        .slice(0, written.indexOf(write.path) + 1)
        .map((_name, at) => written.slice(at));
      const orders = leaked === undefined ? [] : [leaked, ...restarted];
      const next = own
        .slice(index + 1)
        .find(
          ({ path }) =>
            path !== write.path && orders.every((order) => waveOf(order, path) !== waveOf(order, write.path)),
        );
      return next === undefined ? [] : { write, next };
    }),
  );
}

function waveOf(order: readonly string[], path: string): number {
  return Math.floor(Math.log2(order.indexOf(path) + 1));
}

/** Generated values are unique, so a value identifies its request even if Vault's response was lost. */
function kvWrites({ received, versions }: Evidence): readonly Write[] {
  const origins = new Map<string, Pick<Write, 'requestId' | 'at'>>();
  for (const call of received) {
    if (!/^(?:PATCH|POST|PUT)$/.test(call.method) || !call.url.startsWith('/v1/kv/data/')) continue;
    // The worker's copy of a value doesn't change where that value came from.
    if (call.headers['x-chatelaine-request'] === undefined) continue;
    const { data } = JSON.parse(call.body) as { readonly data?: Readonly<Record<string, unknown>> };
    for (const value of Object.values(data ?? {}))
      origins.set(String(value), { requestId: requestOf(call), at: call.at });
  }
  return versions.flatMap(({ path, version, data, isRollback }) => {
    if (isRollback) return [];
    const before = versions.find((each) => each.path === path && each.version === version - 1);
    const value = Object.entries(data)
      .filter(([name, each]) => before?.data[name] !== each)
      .map(([, each]) => String(each))
      .find((each) => origins.has(each));
    const origin = origins.get(value ?? '');
    return value === undefined || origin === undefined ? [] : { ...origin, path, version, value };
  });
}

/** A static role's password belongs to the last request that asked Vault for one. */
function roleWrites({ received, passwords }: Evidence): readonly Write[] {
  const calls = received.filter(({ url }) => url.startsWith('/v1/database/rotate-role/'));
  return passwords.flatMap(({ app, at, value }) => {
    const call = calls.findLast((each) => each.at <= at && each.url.endsWith(app.replace('media/', '/')));
    return call === undefined ? [] : { requestId: requestOf(call), at, path: app, value };
  });
}

function requestOf({ headers }: Evidence['received'][number]): string {
  return headers['x-chatelaine-request'] ?? 'nobody';
}
