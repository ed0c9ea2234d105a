/** Says what the bot assumes about keys that it recognises, but whose location nobody has recorded. */

import type { CommandReply, KeyAssumption } from '../../core/cards/card.ts';
import { type OldValue, revocationAdvice, type ValueOrigin } from '../../core/products/replacement.ts';
import { RefusalError } from '../refusals/refusal-error.ts';
import { findObstruction, type KeyAnswer } from './answer.ts';
import { describeKeyReason } from './reason.ts';

/** Returns undefined if a person has to be asked. */
export function assumptionFor(answers: readonly KeyAnswer[]): KeyAssumption | undefined {
  const [first, another] = answers;
  if (first?.appearance.kind === 'issued' && first.product !== undefined && another === undefined) {
    const { key, product, appearance, oldValue } = first;
    const vendor = vendorAssumption({ key, origin: { issuer: product.name, ...product.tokens }, oldValue });
    const guess = `${describeKeyReason({ key, ...appearance })} If it isn’t, stop and add --location vault-only.`;
    return { ...vendor, lines: [guess, ...vendor.lines] };
  }
  if (answers.some(({ suggestion, isGuess }) => suggestion !== 'vault-only' || isGuess)) return undefined;
  const lines = [
    ...answers.map(({ key, appearance }) => describeKeyReason({ key, ...appearance })),
    'Say no if another system needs the old value, or if stored data is encrypted with it.',
  ];
  return { how: 'generate', keys: answers.map(({ key }) => key), lines };
}

/** Returns undefined unless a rotation would send a person to the key's vendor. */
export function vendorOf(answer: KeyAnswer): KeyAssumption | undefined {
  const refusal = findObstruction([answer], 'command')?.refusal;
  if (refusal?.code === 'issued-elsewhere') return vendorAssumption(refusal);
  const isLikely = refusal?.code === 'location-unknown' && answer.appearance.kind === 'issued';
  return isLikely ? assumptionFor([answer]) : undefined;
}

interface VendorKey {
  readonly key: string;
  readonly origin?: ValueOrigin | undefined;
  readonly oldValue?: OldValue | undefined;
}

export function vendorAssumption({ key, origin = {}, oldValue }: VendorKey): KeyAssumption {
  const { issuer = 'its vendor', page, url } = origin;
  const lines = [
    `Get a new one from ${issuer}${page === undefined ? '' : ` (${page})`}${url === undefined ? '.' : `: ${url}`}`,
    revocationAdvice(oldValue),
  ];
  return { how: 'enter', keys: [key], lines, revokeAt: url ?? issuer };
}

/** Returns the assumption in a rotation's question, or the one that follows from its refusal. */
export function assumptionIn({ assumption, refusal: error }: CommandReply): KeyAssumption | undefined {
  const refusal = error instanceof RefusalError ? error.refusal : undefined;
  if (refusal?.code === 'issued-elsewhere') return vendorAssumption(refusal);
  if (refusal?.code !== 'stored-elsewhere') return assumption;
  const lines = ['Another system has this value too. Change it there first, then enter the same value here.'];
  return { how: 'enter', keys: [refusal.key], lines };
}
