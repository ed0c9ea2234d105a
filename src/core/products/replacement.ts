/** Words the steps for replacing a value that only its vendor can create. */

import { z } from 'zod';
import type { Inline, Link, Text } from '../cards/card.ts';
import { nameOrCount } from '../text.ts';

/** Where a person gets a new value. */
export const ValueOrigin = z.strictObject({
  issuer: z.string().optional(),
  page: z.string().optional(),
  url: z.string().optional(),
});

export type ValueOrigin = z.infer<typeof ValueOrigin>;

/** Without an origin, entering the value is the only step. The key's state decides what is said about the old value. */
export function replacementSteps(origin: ValueOrigin | undefined, enter: readonly Inline[]): readonly Text[] {
  if (origin === undefined) return [enter];
  return [creationStep(origin), ['2. ', ...enter]];
}

export function creationStep({ issuer = 'the vendor', page }: ValueOrigin): string {
  return `1. Get a new value from ${issuer}${page === undefined ? '' : ` (${page})`}.`;
}

/** What has been reported about the value that is to be replaced. */
export type OldValue = 'leaked' | 'revoked';

export function revocationAdvice(oldValue: OldValue | undefined): string {
  if (oldValue === 'revoked') return 'The old value is already marked as revoked.';
  return oldValue === 'leaked'
    ? 'The old value has leaked, so revoke it there now.'
    : `Keep the old value ${untilSeenToWork([])}, then revoke it there. If it has leaked, revoke it now.`;
}

/** Says what to watch before an old value is revoked. */
export function untilSeenToWork(workloads: readonly string[]): string {
  return workloads.length === 0
    ? 'until you have seen the new one work'
    : `until you have seen ${nameOrCount(workloads, 'workload')} work with the new one`;
}

/** The label has the host, because anyone who can write a secret's metadata can change its link. */
export function originLinks({ url = '' }: ValueOrigin = {}): readonly Link[] {
  const host = URL.parse(url)?.host;
  return host === undefined ? [] : [{ label: `Open ${host}`, url }];
}
