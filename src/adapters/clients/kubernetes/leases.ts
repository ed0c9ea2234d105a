/** Reads and writes the Leases in the bot's namespace. */

import { z } from 'zod';
import { isKnownError } from '../../../core/errors.ts';
import type { Lease, Leases, NewLease } from '../../../core/ports/leases.ts';
import { type KubernetesApi, undefinedIfMissing } from './api.ts';
import { unexpectedResponse } from './errors.ts';
import { listPages } from './list.ts';

const StringMap = z.record(z.string(), z.string()).catch({});

const LeaseObject = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    resourceVersion: z.string(),
    creationTimestamp: z.string(),
    labels: StringMap,
    annotations: StringMap,
  }),
  spec: z.object({
    holderIdentity: z.string().catch(''),
    leaseDurationSeconds: z.number().catch(0),
    renewTime: z.string().catch(''),
    leaseTransitions: z.number().catch(0),
  }),
});

/**
 * Leases in the bot's own namespace, with optimistic concurrency: every write names the uid and the
 * resourceVersion that were read, so that the API server refuses it (409) if somebody else has written since.
 */
export function createLeases(api: KubernetesApi, namespace: string): Leases {
  const whereOf = (name: string) => ({ kind: 'Lease', namespace, name }) as const;
  return {
    async create(lease, call) {
      const where = { kind: 'Lease', namespace } as const;
      return parseLease(await api.createLease(where, buildManifest(lease, namespace), call), lease.name);
    },
    async replace(lease, call) {
      const manifest = buildManifest(lease, namespace);
      const { uid, resourceVersion } = lease;
      const body = { ...manifest, metadata: { ...manifest.metadata, uid, resourceVersion } };
      const where = whereOf(lease.name);
      try {
        return parseLease(await api.replaceLease(where, body, call), lease.name);
      } catch (error) {
        // The API server also returns 409 if the Lease no longer exists. Read the Lease to tell the two cases apart:
        // if it is missing, the read throws kubernetes-missing.
        if (isKnownError(error, 'kubernetes-conflict'))
          await api.get(where, `saving the lease ${lease.name}`, call);
        throw error;
      }
    },
    async get(name, call) {
      const answer = await undefinedIfMissing(api.get(whereOf(name), `reading the lease ${name}`, call));
      return answer === undefined ? undefined : parseLease(answer, name);
    },
    async list({ key, value, without }, call) {
      const required = value === undefined ? key : `${key}=${value}`;
      const leases: Lease[] = [];
      const where = { kind: 'Lease', namespace } as const;
      const request = { verb: 'list', where, activity: 'listing operation leases' } as const;
      const fetch = (page: Readonly<Record<string, string>>) =>
        api.get(where, request.activity, call, {
          labelSelector: without === undefined ? required : `${required},!${without}`,
          ...page,
        });
      for await (const { items } of listPages(request, fetch)) {
        const page = z.array(LeaseObject).safeParse(items ?? []);
        if (!page.success) throw unexpectedResponse(request);
        leases.push(...page.data.map(toLease));
      }
      return leases.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    },
    async remove(lease, call) {
      await undefinedIfMissing(api.removeLease(whereOf(lease.name), lease, call));
    },
  };
}

function parseLease(answer: unknown, name: string): Lease {
  const lease = LeaseObject.safeParse(answer);
  if (lease.success) return toLease(lease.data);
  throw unexpectedResponse({
    verb: 'get',
    where: { kind: 'Lease', name },
    activity: `reading the lease ${name}`,
  });
}

function toLease({ metadata, spec }: z.infer<typeof LeaseObject>): Lease {
  const { creationTimestamp: createdAt, ...identity } = metadata;
  return {
    ...identity,
    createdAt,
    owner: spec.holderIdentity,
    durationSeconds: spec.leaseDurationSeconds,
    renewTime: spec.renewTime,
    transitions: spec.leaseTransitions,
  };
}

function buildManifest(lease: NewLease, namespace: string) {
  const { name, labels, annotations } = lease;
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace, labels, annotations },
    spec: {
      holderIdentity: lease.owner,
      leaseDurationSeconds: lease.durationSeconds,
      renewTime: lease.renewTime,
      leaseTransitions: lease.transitions,
    },
  };
}
