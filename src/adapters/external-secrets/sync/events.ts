/** Reads the Events that say how an ExternalSecret's sync went. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listPages } from '../../clients/kubernetes/list.ts';

/** A Warning Event about an object. `message` may quote a secret value, so match it but never show it. */
export interface Warning {
  readonly reason: string;
  readonly message: string;
  /** Milliseconds since 1970, by the reporter's clock. Often rounded to seconds. */
  readonly at: number;
  /** How many times the Event was reported. */
  readonly count: number;
}

/** The most pages of Events to read. That is enough to group the failures by cause. */
const maxPages = 10;

/** The newest warning about each ExternalSecret, by uid. */
export async function fetchWarnings(api: KubernetesApi, call: Call): Promise<ReadonlyMap<string, Warning>> {
  const all = new Map<string, Warning>();
  const fieldSelector = 'involvedObject.kind=ExternalSecret,type=Warning';
  const where = { kind: 'Event' } as const;
  const request = { verb: 'list', where, activity: 'reading ExternalSecret Events' } as const;
  const fetch = (page: Readonly<Record<string, string>>) =>
    api.get(where, request.activity, call, { fieldSelector, ...page });
  let pages = 0;
  for await (const page of listPages(request, fetch)) {
    for (const event of EventList.safeParse(page).data?.items ?? []) {
      for (const warning of warningOf(event)) keepNewest(all, uidOf(event), warning);
    }
    pages += 1;
    if (pages === maxPages) break;
  }
  return all;
}

const Time = z.string().nullish();

const EventList = z.object({
  items: z.array(
    z.object({
      involvedObject: z.object({ uid: z.string() }).optional().catch(undefined),
      reason: z.string().catch(''),
      message: z.string().catch(''),
      type: z.string().catch(''),
      lastTimestamp: Time,
      eventTime: Time,
      firstTimestamp: Time,
      count: z.number().nullish(),
      series: z.object({ lastObservedTime: Time, count: z.number().nullish() }).nullish(),
    }),
  ),
});

type Event = z.infer<typeof EventList>['items'][number];

function warningOf(event: Event): readonly Warning[] {
  const { type, reason, message } = event;
  const at = Date.parse(timeOf(event));
  if (type !== 'Warning' || Number.isNaN(at)) return [];
  return [{ reason, message, at, count: event.series?.count ?? event.count ?? 1 }];
}

function timeOf({ series, lastTimestamp, eventTime, firstTimestamp }: Event): string {
  return series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? firstTimestamp ?? '';
}

/** Stores a warning about an object, unless a newer one is known. */
function keepNewest(warnings: Map<string, Warning>, uid: string, warning: Warning): void {
  if (warning.at >= (warnings.get(uid)?.at ?? 0)) warnings.set(uid, warning);
}

function uidOf({ involvedObject }: Event): string {
  return involvedObject?.uid ?? '';
}

/** Whether the Events could be read, and the newest warning among them. */
export interface EventSummary {
  readonly readable: boolean;
  readonly warning?: Warning;
}

export function newestWarning(answer: unknown): EventSummary {
  const list = EventList.safeParse(answer);
  if (!list.success) return { readable: false };
  const [warning] = list.data.items.flatMap(warningOf).toSorted((a, b) => b.at - a.at);
  return warning === undefined ? { readable: true } : { readable: true, warning };
}

export function reportsCreation(answer: unknown): boolean {
  return EventList.safeParse(answer).data?.items.some(({ reason }) => reason === 'Created') === true;
}
