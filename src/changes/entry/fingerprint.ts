/**
 * Ties a printed line to the Vault, the versions and the cluster that the bot saw. It guards against accidents, such as
 * a shell that points at staging. It is no signature: anyone who can see the same facts can compute it.
 */

import { createHash } from 'node:crypto';
import { trimSlashes } from '../../core/text.ts';
import type { PathSource, WriteLine } from './line.ts';

/** The bot and the CLI each find these themselves. A fact that one couldn't read is undefined. */
export interface LineFacts {
  readonly clusterId: string | undefined;
  /** The Vault namespace. The root is `''`. */
  readonly namespace: string;
  /** When a version was created, as its metadata says. */
  createdTime(path: string, version: number): string | undefined;
  /** The UID of one of the line's ExternalSecrets. */
  uid(externalSecret: string): string | undefined;
}

export const fingerprintParts = ['vault', 'versions', 'cluster'] as const;

export type FingerprintPart = (typeof fingerprintParts)[number];

/** Each part is hashed apart, so that one that can't be read doesn't hide a mismatch in another. */
const partLength = 6;

const unread = 'x'.repeat(partLength);

export const fingerprintPattern = /^(?:[0-9a-f]{6}|x{6}){2,3}$/;

/** The versions that a line builds on or copies. */
export function versionsOf({
  writes,
  source,
}: Pick<WriteLine, 'writes' | 'source'>): readonly Pick<PathSource, 'path' | 'version'>[] {
  return [
    ...writes.map(({ path, after }) => ({ path, version: after })),
    ...(source?.kind === 'path' ? [source] : []),
  ];
}

export function fingerprintOf(line: WriteLine, facts: LineFacts): string {
  const { mount, source } = line;
  // Vault accepts `root` as the name of the root namespace.
  const scope = [trimSlashes(facts.namespace).replace(/^root$/, ''), mount];
  const versions = versionsOf(line).flatMap(({ path, version }) => [
    path,
    version,
    version === 0 ? 0 : Date.parse(facts.createdTime(path, version) ?? '') || undefined,
  ]);
  return [
    [...scope, facts.clusterId || undefined],
    [...scope, ...versions],
    ...(source?.kind === 'secrets' ? [source.externalSecrets.map((name) => facts.uid(name))] : []),
  ]
    .map(hashPart)
    .join('');
}

function hashPart(facts: readonly (string | number | undefined)[]): string {
  if (facts.includes(undefined)) return unread;
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, partLength);
}

export type FingerprintCheck = Readonly<Partial<Record<'same' | 'different' | 'unknown', FingerprintPart[]>>>;

/** A part that the line lacks is unknown, so shortening a fingerprint skips no check. */
export function checkFingerprint(line: WriteLine, facts: LineFacts): FingerprintCheck {
  const own = fingerprintOf(line, facts);
  return Object.groupBy(fingerprintParts.slice(0, own.length / partLength), (_part, index) => {
    const [printed, found] = [line.fingerprint ?? '', own].map(
      (each) => each.slice(index * partLength, (index + 1) * partLength) || unread,
    );
    if (printed === unread || found === unread) return 'unknown';
    return printed === found ? 'same' : 'different';
  });
}
