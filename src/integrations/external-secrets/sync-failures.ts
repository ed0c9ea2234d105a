/** Lists the failing ExternalSecrets, each with its reason. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listPages } from '../../clients/kubernetes/api.ts';
import type { Call } from '../../core/call.ts';
import type { SyncFailure } from '../../ports/secret-sync.ts';
import type { ClusterCache } from '../cluster-cache.ts';
import type { SecretSummary } from './external-secret.ts';
import { noNewValueReason } from './sync-rules.ts';

export interface FailuresContext {
  readonly api: KubernetesApi;
  readonly cache: ClusterCache;
}

/** A Warning Event about an object. `message` may quote a secret value, so match it but never show it. */
export interface Warning {
  readonly reason: string;
  readonly message: string;
  /** Milliseconds since 1970, by the reporter's clock. Often rounded to seconds. */
  readonly at: number;
  /** How many times the Event was reported. */
  readonly count: number;
}

/** The status only says that a sync failed. The Events say why. */
export async function listFailures(
  { api, cache }: FailuresContext,
  call: Call,
): Promise<readonly SyncFailure[]> {
  cache.requireSecrets();
  const failing = cache.secrets.failing();
  const hasFailedStatus = failing.some(({ ready }) => ready.status === 'False');
  const warnings = hasFailedStatus ? await fetchWarnings(api, call) : new Map<string, Warning>();
  return failing.map((secret) => failureOf(secret, warnings.get(secret.uid)));
}

/** Enough pages of Events to group the failures. */
const maxPages = 10;

async function fetchWarnings(api: KubernetesApi, call: Call): Promise<ReadonlyMap<string, Warning>> {
  const all = new Map<string, Warning>();
  const fieldSelector = 'involvedObject.kind=ExternalSecret,type=Warning';
  const where = { kind: 'Event' } as const;
  const asked = { verb: 'list', where, doing: 'reading why ExternalSecrets fail' } as const;
  const fetch = (page: Readonly<Record<string, string>>) =>
    api.get(where, asked.doing, call, { fieldSelector, ...page });
  let pages = 0;
  for await (const page of listPages(asked, fetch)) {
    for (const [uid, warning] of warningsByUid(page)) keepNewest(all, uid, warning);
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

/** The newest warning about each object, by uid. */
export function warningsByUid(answer: unknown): ReadonlyMap<string, Warning> {
  const warnings = new Map<string, Warning>();
  for (const event of EventList.safeParse(answer).data?.items ?? []) {
    for (const warning of warningOf(event)) keepNewest(warnings, uidOf(event), warning);
  }
  return warnings;
}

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
export function keepNewest(warnings: Map<string, Warning>, uid: string, warning: Warning): void {
  if (warning.at >= (warnings.get(uid)?.at ?? 0)) warnings.set(uid, warning);
}

function uidOf({ involvedObject }: Event): string {
  return involvedObject?.uid ?? '';
}

function failureOf(secret: SecretSummary, warning: Warning | undefined): SyncFailure {
  const { name, ready } = secret;
  const base = { ...name, since: ready.since };
  const missing = noNewValueReason(secret);
  if (missing !== undefined) {
    const fix = /adds to/.test(missing)
      ? `Whoever looks after it: if nothing else is meant to make the Secret ${secret.targetSecret}, set spec.target.creationPolicy to Owner in the ExternalSecret; otherwise repair what makes it`
      : 'Bring back what it reads in Vault';
    return { ...base, group: missing, says: missing, fix, bySeal: false, noSecret: true };
  }
  const { causedByVault = false, ...why } = withPath(explainOrUnknown(ready.message, warning), secret);
  // If a store can't reach Vault, all the failures that this causes form one group, whatever each message says.
  return {
    ...base,
    ...why,
    group: causedByVault ? describeStore(secret) : why.says,
    bySeal: causedByVault,
    noSecret: false,
  };
}

/** An External Secrets failure, in the bot's own words. */
export interface Explanation {
  readonly says: string;
  /** What the user should do, as a sentence without a full stop. */
  readonly fix?: string;
  /** Set if the cause is Vault or the connection to it, rather than the path being read. */
  readonly causedByVault?: true;
  /** Set if the path or key is missing in Vault. */
  readonly lacksValue?: true;
  /** Set if the failure is temporary, so that External Secrets' own retries resolve it. */
  readonly isTransient?: true;
}

const unknownFailure = {
  says: 'External Secrets says something that is not known here',
  fix: 'Read its Events: `kubectl get events -A --field-selector involvedObject.kind=ExternalSecret`',
};

function explainOrUnknown(status: string, warning: Warning | undefined): Explanation {
  return explainFailure(warning?.message ?? status) ?? explainFailure(status) ?? unknownFailure;
}

/*
 * External Secrets has no error codes for a failed sync, only the text of an Event. That text is matched but never
 * shown. Threat: a template or decoding error can quote the value that it failed on, and no value may ever reach
 * Slack. For an unknown failure, users are told where to read the Events.
 */
const knownFailures: readonly (Explanation & { readonly pattern: RegExp })[] = [
  {
    pattern: /Vault is sealed/i,
    says: 'Vault is sealed',
    causedByVault: true,
    fix: 'Unseal it: `/vault unseal`',
  },
  {
    pattern: /unable to log ?in|auth\/[\w/-]+\/login/i,
    says: 'login to Vault refused',
    causedByVault: true,
    fix: "Check the role and the Kubernetes login that External Secrets' store names",
  },
  {
    pattern: /permission denied/i,
    says: 'permission denied',
    fix: 'A Vault admin has to let External Secrets’ role read PATH',
  },
  {
    pattern: /cannot find secret data for key/i,
    says: 'a key that it reads is missing in Vault',
    lacksValue: true,
    fix: 'The button Status names it: write it in Vault, or correct its name in the ExternalSecret',
  },
  {
    pattern: /Secret does not exist/i,
    says: 'the secret does not exist',
    lacksValue: true,
    fix: 'Write it in Vault, or correct its path in the ExternalSecret',
  },
  {
    pattern: /could not get (?:Cluster)?SecretStore/i,
    says: 'its store does not exist',
    fix: 'Bring the store back, or name another one in the ExternalSecret',
  },
  {
    pattern: /SecretStore "[^"]*" is not ready/i,
    says: 'its store is not ready',
    causedByVault: true,
    fix: 'Look why the store can’t reach or log in to Vault: `/vault doctor`',
  },
  {
    pattern: /denied by spec\.condition/i,
    says: 'its store may not be used from this namespace',
    fix: "Allow this namespace in the store's conditions",
  },
  {
    pattern: /target is immutable|secret is immutable/i,
    says: 'its target Secret is immutable',
    fix: 'Delete the Secret: External Secrets makes it again',
  },
  {
    pattern: /owned by another ExternalSecret/i,
    says: 'its target Secret belongs to another ExternalSecret',
    fix: 'Give one of the two ExternalSecrets another target',
  },
  {
    pattern: /apply template|execute template/i,
    says: 'its template failed',
    fix: 'Make spec.target.template fit the value',
  },
  {
    pattern: /decoding strategy|illegal base64/i,
    says: 'the value could not be decoded',
    fix: 'Make its decodingStrategy fit the value',
  },
  {
    pattern: /invalid secret keys/i,
    says: 'a property has a name that a Secret can’t have',
    fix: 'Rename it in Vault, or give it another secretKey',
  },
  {
    pattern: /connection refused|no such host|i\/o timeout|deadline exceeded|connection reset|EOF\b/i,
    says: 'Vault could not be reached',
    causedByVault: true,
    isTransient: true,
    fix: 'Look whether Vault is up: `/vault status`',
  },
  {
    pattern: /quota exceeded|Code: 429/i,
    says: 'Vault refuses more requests for now',
    fix: 'Raise its quota for kv/data: External Secrets reads more than that in an hour',
  },
  {
    pattern: /Code: 5\d\d/,
    says: 'Vault answered with an error',
    causedByVault: true,
    isTransient: true,
    fix: 'Look at Vault: `/vault status`',
  },
  {
    pattern: /object has been modified|Operation cannot be fulfilled/i,
    says: 'somebody else changed the Secret at the same moment',
    isTransient: true,
  },
];

/** The explanation of a failure's text. Undefined if the failure isn't known. */
export function explainFailure(text: string): Explanation | undefined {
  const found = knownFailures.find(({ pattern }) => pattern.test(text));
  if (found === undefined) return undefined;
  const { pattern: _, ...explained } = found;
  return explained;
}

/** Replaces `PATH` in the fix with the first key that the ExternalSecret reads, as written there. */
export function withPath<T extends Explanation | undefined>(why: T, { references }: SecretSummary): T {
  const keys = references.flatMap((each) => (each.how === 'find' ? [] : each.key));
  const fix = why?.fix?.replace('PATH', keys[0] ?? 'it');
  return why?.fix === undefined ? why : { ...why, fix };
}

function describeStore({ name, store }: SecretSummary): string {
  return `${store.kind} ${store.kind === 'SecretStore' ? `${name.namespace}/` : ''}${store.name}`;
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
