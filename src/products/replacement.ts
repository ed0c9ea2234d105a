/** Words the steps for replacing a value that only its vendor can create. */

import { z } from 'zod';
import type { Inline, Link, Text } from '../core/cards/card.ts';

/** Where a person gets a new value. */
export const ValueOrigin = z.strictObject({
  issuer: z.string().optional(),
  page: z.string().optional(),
  url: z.string().optional(),
});

export type ValueOrigin = z.infer<typeof ValueOrigin>;

/** Puts the instruction to enter the value between the other two steps. Without an origin, it is the only step. */
export function replacementSteps(origin: ValueOrigin | undefined, enter: readonly Inline[]): readonly Text[] {
  if (origin === undefined) return [enter];
  return [creationStep(origin), ['2. ', ...enter], revocationStep];
}

export function creationStep({ issuer = 'the vendor', page }: ValueOrigin): string {
  return `1. Get a new value from ${issuer}${page === undefined ? '' : ` (${page})`}.`;
}

export const revocationStep =
  '3. Revoke the old value there: now if it has leaked, and otherwise once the apps have the new one.';

/** The label has the host, because anyone who can write a secret's metadata can change its link. */
export function originLinks({ url = '' }: ValueOrigin = {}): readonly Link[] {
  const host = URL.parse(url)?.host;
  return host === undefined ? [] : [{ label: `Open ${host}`, url }];
}
