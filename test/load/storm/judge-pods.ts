/**
 * Compares the bot's green messages, batches and deletions with the values that the pods held. These rules use only a
 * message's state sign, request ID, secret names and version number, so rewording a message doesn't affect them.
 */

import { type Card, quote, timeOf } from './cards.ts';
import type { App, Contradiction, Evidence } from './evidence.ts';
import { successions, type Write } from './writes.ts';

/** A value, and the time from which a Secret or all pods of an app had it. */
interface Held {
  readonly at: number;
  readonly value: string | undefined;
}

export function isInBatch({ command }: App): boolean {
  return command === 'batch' || command === 'leaked' || command === 'schedule';
}

/** The apps that a green card vouches for: those that it names, and those that its request wrote. */
export function greenApps(card: Card, { apps }: Evidence, writes: readonly Write[]): readonly App[] {
  if (!card.title.startsWith('✅') || card.requestId === '' || card.isReply) return [];
  const written = writes.filter(({ requestId }) => requestId === card.requestId).map(({ path }) => path);
  return apps.filter(({ name }) => card.text.includes(name) || written.includes(name));
}

export function falseSuccess(
  card: Card,
  evidence: Evidence,
  writes: readonly Write[],
): readonly Contradiction[] {
  return greenApps(card, evidence, writes).flatMap((app) => {
    const claims = possibleClaims(card, app, evidence, writes);
    const faults = claims.map((claim) => findFault(claim, card, app, evidence));
    if (faults.includes(undefined)) return [];
    const fault = faults.at(-1) ?? 'its request wrote no such version';
    return { what: `a card is green for ${app.name}, but ${fault}`, evidence: quote(card) };
  });
}

/** A value that a green card may stand for. The app must have taken it at or after `at`. */
type Claim = Pick<Write, 'at' | 'value' | 'version'>;

function possibleClaims(
  card: Card,
  app: App,
  evidence: Evidence,
  writes: readonly Write[],
): readonly Claim[] {
  const askedAt = (what: string): number =>
    evidence.asked.findLast(
      (each) => each.what === what && each.names.includes(app.name) && each.at <= card.postedAt,
    )?.firstAt ?? card.postedAt;
  if (card.rollback !== undefined) {
    return evidence.versions
      .filter(({ path, version }) => path === app.name && version === card.rollback?.version)
      .map(({ data }) => ({ at: askedAt('undo'), value: String(data[app.key]) }));
  }
  const all = writes.filter(({ path }) => path === app.name);
  const own = all.filter(({ requestId }) => requestId === card.requestId);
  if (isInBatch(app)) {
    // A batch skips a secret that another request has rotated since the batch was asked for.
    return own.length > 0 ? own.slice(-1) : all.filter(({ at }) => at >= askedAt(app.command));
  }
  // A slow Vault can apply two requests' rotations of a static role out of order.
  if (app.database === 'static-role') return all.filter(({ at }) => at >= firstCallOf(card, evidence));
  const named = [...card.title.matchAll(/\b(?:v|Version )(\d+)\b/g)].map(([, number]) => Number(number));
  return own.filter(({ version = 0 }) => named.length === 0 || named.includes(version));
}

function firstCallOf({ requestId }: Card, { received }: Evidence): number {
  const isOwn = ({ url, headers }: Evidence['received'][number]): boolean =>
    url.includes('/rotate-role/') && headers['x-chatelaine-request'] === requestId;
  return received.find(isOwn)?.at ?? Number.POSITIVE_INFINITY;
}

function findFault(claim: Claim, card: Card, app: App, evidence: Evidence): string | undefined {
  const { toleranceMs, passwords, versions } = evidence;
  const matches = ({ at, value }: Held): boolean =>
    value === claim.value && at >= claim.at && at <= card.at + toleranceMs;
  const stale = app.secrets.find((secret) => !secretValues(secret, app, evidence).some(matches));
  if (stale !== undefined) return `${stale} did not have the value`;
  if (!podValues(app, evidence).some(matches)) return 'its pods did not have the value';
  if (app.database !== undefined && !passwords.some(matches)) return 'its database did not have the password';
  const readable = versions.find(
    ({ path, version, state }) => path === app.name && version < (claim.version ?? 0) && state === 'live',
  );
  return app.command === 'leaked' && readable !== undefined
    ? `the leaked v${readable.version} is still readable`
    : undefined;
}

function secretValues(secret: string | undefined, app: App, { delivered }: Evidence): readonly Held[] {
  return delivered.filter((each) => each.secret === secret && each.key === app.key);
}

/**
 * A mounted file follows its Secret. An environment variable has the value that the Secret had when the rollout
 * started, and the old pods keep running until that rollout is complete.
 */
export function podValues(app: App, evidence: Evidence): readonly Held[] {
  const inSecret = secretValues(app.secrets[0], app, evidence);
  if (!app.isRestarted) return inSecret;
  const restarted = evidence.restarts.flatMap(({ workload, at, readyAt }) => {
    if (workload !== app.name || readyAt === undefined) return [];
    return { at: readyAt, value: inSecret.findLast((each) => each.at <= at + evidence.toleranceMs)?.value };
  });
  const [initial] = evidence.versions.filter(({ path, version }) => path === app.name && version === 1);
  return [{ at: 0, value: initial && String(initial.data[app.key]) }, ...restarted];
}

/** A batch may only move on to the next app once the previous app's pods have their new value. */
export function batchesThatWentOn(evidence: Evidence, writes: readonly Write[]): readonly Contradiction[] {
  return successions(evidence, writes).flatMap(({ write, next }) => {
    const app = evidence.apps.find(({ name }) => name === write.path);
    if (app === undefined) return [];
    const isDelivered = podValues(app, evidence).some(
      ({ at, value }) => value === write.value && at <= next.at + evidence.toleranceMs,
    );
    if (isDelivered) return [];
    return {
      what: `a batch went on to ${next.path} before the pods of ${app.name} had v${write.version}`,
      evidence: `request ${write.requestId}, ${timeOf(next.at)}`,
    };
  });
}

/** The bot must not ask Vault to delete a version that running pods still use. */
export function earlyDeletions(evidence: Evidence): readonly Contradiction[] {
  return evidence.received.flatMap(({ url, body, at }) => {
    const app = evidence.apps.find(({ name }) => url === `/v1/kv/delete/${name}`);
    if (app === undefined) return [];
    const deleted = (JSON.parse(body) as { readonly versions: readonly number[] }).versions;
    const held = podValues(app, evidence).findLast((each) => each.at <= at + evidence.toleranceMs);
    return evidence.versions
      .filter(({ path, version }) => path === app.name && deleted.includes(version))
      .filter(({ data }) => data[app.key] === held?.value)
      .map(({ version }) => ({
        what: `v${version} of ${app.name} was deleted while its pods had it`,
        evidence: timeOf(at),
      }));
  });
}
