/** The stored state of the messages that offer first values. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { MessageRef, ReplyTarget } from '../../../core/ports/surface.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { incidentFields, timestamp } from '../../../workflows/health/incident.ts';
import { offerToken } from '../../../workflows/new-values/request.ts';
import { hasId, Offer } from '../offer/offer.ts';

export const messageLimits = {
  open: 12,
  perNamespace: 3,
  perNamespaceAndHour: 6,
  recent: 100,
  members: 500,
} as const;

const memberName = z.string().max(400);

export const OfferMessage = z.strictObject({
  ...incidentFields,
  /** The ExternalSecrets that it stands for. */
  members: z.array(memberName).max(messageLimits.members),
  /** Absent in the summary about many apps. */
  offer: Offer.optional(),
  /** For the summary: how many apps are waiting, and when the last of them began to fail. */
  crowd: z.strictObject({ apps: z.int(), lastSince: timestamp }).optional(),
  /** Set if the app has got only some of its values. Empty if the rest is unknown. */
  lacking: z.array(KeyName).readonly().optional(),
  /** Why its buttons are gone. */
  withdrawn: z.enum(['provided', 'suspended', 'summarised']).optional(),
});

export type OfferMessage = z.infer<typeof OfferMessage>;

export const OfferMessages = z.strictObject({
  last: z.int().min(0),
  incidents: z.array(OfferMessage),
  /** The ExternalSecrets that get neither a message nor an alert for now, because their values are on the way. */
  quiet: z.array(z.strictObject({ name: memberName, until: timestamp })).max(messageLimits.members),
  /** The messages of the last hour, including those that have closed. */
  recent: z.array(z.strictObject({ name: memberName, until: timestamp })).max(messageLimits.recent),
});

export type OfferMessages = z.infer<typeof OfferMessages>;

const empty: OfferMessages = { last: 0, incidents: [], quiet: [], recent: [] };

export const offerMessageRecord = {
  name: 'first-value-offers',
  schema: OfferMessages,
  empty,
  replacesUnsigned: true,
};

type Reader = { readonly records: RecordStore; readonly call: Call };

async function readMessages({ records, call }: Reader): Promise<readonly OfferMessage[]> {
  const stored = await records.of(offerMessageRecord).list(call);
  return stored.flatMap(({ record }) => record.incidents).filter(({ withdrawn }) => withdrawn === undefined);
}

/** Finds the open message that had this button. Returns undefined if the record can't be read. */
export async function findOfferMessage(
  context: Reader & { readonly replyTo: ReplyTarget },
  token: string,
): Promise<MessageRef | undefined> {
  const [, id = '', number] = offerToken.exec(token) ?? [];
  if (number === undefined || context.replyTo['surface'] !== 'slack') return undefined;
  const messages = await readMessages(context).catch(fallBackTo([], context.call));
  return messages.find((each) => each.number === Number(number) && each.offer && hasId(each.offer, id))
    ?.messageRef;
}

/** Whether an open summary lists this ExternalSecret. Throws if the record can't be read. */
export async function isInSummary(context: Reader, name: string): Promise<boolean> {
  return (await readMessages(context)).some(({ crowd, members }) => crowd && members.includes(name));
}
