/** Shows the current policy in the form of `secret policy`. */

import type { Text } from '../../../src/core/cards/card.ts';
import { describeExpiryDate } from '../../../src/core/expiry-date.ts';
import type { RawArguments } from '../../../src/interfaces/dispatcher/arguments/raw.ts';
import type { CommandContext, FormContent } from '../../../src/interfaces/dispatcher/command.ts';
import { gapLines, type KeyRow, keyCoverage, keyRows } from '../../../src/keys/catalog/catalog.ts';
import { locationLabels } from '../../../src/keys/metadata/locations.ts';
import { isBatchTarget } from '../../../src/workflows/rotation/rotate-target.ts';
import { describeSchedule } from './cards.ts';

export async function describeCurrentPolicy(
  context: CommandContext,
  target: string,
  rawArgs: RawArguments,
): Promise<FormContent> {
  if (isBatchTarget(target))
    return {
      notes: ['You will see a preview before anything is saved.'],
      hidden: ['properties', 'location', 'expires', 'renewUrl'],
    };
  const secret = context.secrets.find(target, 'read');
  const catalog = await context.rotations.catalog([secret.target], context.call, { maxAgeMs: 0 });
  const rows = keyRows(catalog);
  const named = [rawArgs['properties'] ?? []].flat();
  const isBlank = Object.keys(rawArgs).every((key) => key === 'target' || key === 'properties');
  return {
    notes: [
      `Current policy for ${secret.name}:`,
      ...gapLines(keyCoverage(catalog)),
      ...rows.map((row) => describeKey(row, context.clock.now())),
    ],
    defaults: isBlank
      ? sharedPolicy(
          rows.filter(({ key, policy }) => (named.length === 0 ? policy !== undefined : named.includes(key))),
        )
      : {},
  };
}

function describeKey({ key, role, policy, location, expires }: KeyRow, now: number): Text {
  const facts = [
    describeSchedule(policy),
    location && locationLabels[location],
    expires && describeExpiryDate(expires, now),
  ];
  return ['• ', { code: role?.name ?? key }, `: ${facts.filter(Boolean).join('; ')}`];
}

/** Fills in the policy if all these keys have the same. */
function sharedPolicy(rows: readonly KeyRow[]): RawArguments {
  const variants = new Set(
    rows.map(({ path, policy }) =>
      JSON.stringify([path, policy?.days, policy?.autoBy, policy?.isPaused, policy?.key === undefined]),
    ),
  );
  const policy = rows[0]?.policy;
  if (policy === undefined || policy.isPaused || variants.size > 1) return {};
  return {
    properties: rows.flatMap((row) => row.policy?.key ?? []),
    every: `${policy.days}d`,
    ...(policy.autoBy !== undefined && { auto: true }),
  };
}
