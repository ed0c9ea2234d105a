/** The arguments of a request for first values. */

import { z } from 'zod';
import { KeyName } from '../../core/names/names.ts';
import { valueKinds } from '../../keys/values/generate.ts';

/** The answers to a guess. */
export const chosenLocations = z.enum(['vault-only', 'shared', 'external', 'encryption-key']);

export const sourceChoices = [
  'enter',
  'generate',
  'later',
  ...valueKinds,
  ...chosenLocations.options,
] as const;

export const maxOfferedKeys = 50;

/** A button that provides more keys would be refused. */
export function fitsOneOffer(missingKeys: readonly string[] | undefined): boolean {
  return missingKeys !== undefined && missingKeys.length <= maxOfferedKeys;
}

export const sourceEntry = new RegExp(`^([\\w.-]{1,253})=(${sourceChoices.join('|')})(?::(\\d{1,3}))?$`);

export const SourceEntry = z
  .string()
  .refine(
    (text) => sourceEntry.test(text),
    `must look like KEY=SOURCE, where SOURCE is one of ${sourceChoices.join(', ')}`,
  );

/** An offer's ID, followed by the number of its message if the button was in the alerts channel. */
export const offerToken = /^([0-9a-f]{12})(?:-(\d{1,9}))?$/;

/** The one-time page stores this until the values are entered. */
export const FirstValuesRequest = z.strictObject({
  target: z.string(),
  provide: z.string(),
  source: z.array(SourceEntry).max(maxOfferedKeys).optional(),
  needs: z.array(KeyName).max(maxOfferedKeys).optional(),
  into: z.array(z.string().max(800)).max(maxOfferedKeys).optional(),
  oldData: z.boolean().optional(),
  reason: z.string().optional(),
});

export type FirstValuesRequest = z.infer<typeof FirstValuesRequest>;
