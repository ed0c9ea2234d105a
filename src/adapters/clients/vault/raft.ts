/** Reads the state of Vault's Raft cluster. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { RaftPeer, RaftStatus } from '../../../core/ports/vault.ts';
import { parseDuration } from '../../../core/time.ts';
import type { HttpResponse } from '../http.ts';
import { queryInfo, responseError } from './errors.ts';
import type { Kv } from './read.ts';
import { ErrorBody } from './schemas.ts';

/** The only Raft path that the bot may read. It contains no secrets, and doesn't need sudo. */
export const raftPath = 'sys/storage/raft/autopilot/state';

const Server = z.object({
  name: z.string().max(128),
  address: z.string().catch(''),
  status: z.enum(['leader', 'voter', 'non-voter']).catch('non-voter'),
  healthy: z.boolean(),
  last_index: z.number().nonnegative(),
  last_contact: z.string().catch(''),
});

const State = z.object({
  data: z.object({
    leader: z.string(),
    failure_tolerance: z.number().nonnegative(),
    servers: z.record(z.string().max(128), Server),
  }),
});

/**
 * Reads the Raft state from the active node. It throws only if the call was aborted. Raft is shown alongside other
 * information, so any other failure is returned as the reason for an unknown state. Safe to repeat.
 */
export async function readRaft(kv: Pick<Kv, 'send'>, call: Call): Promise<RaftStatus> {
  const info = queryInfo('read', raftPath, 'reading the Raft state');
  return attempt(call, async () => {
    const response = await kv.send(info, { method: 'GET', path: raftPath }, call);
    if (isWithoutRaft(response))
      return { state: 'unknown', why: 'Vault doesn’t use Raft storage', isAbsent: true };
    // The response is empty if autopilot is disabled.
    if (response.status === 404 || response.status === 204) return unavailable('Raft autopilot is disabled');
    if (response.status !== 200) return unavailable(responseError(info, response).problem);
    const state = State.safeParse(response.body);
    if (!state.success) return unavailable('Vault returned an unrecognised response');
    return toRaftStatus(state.data.data);
  }).recover((error) => unavailable(error.problem));
}

/**
 * Whether the response means that Vault uses storage other than Raft. The endpoint doesn't exist then, which some
 * releases report as 400 instead of 404.
 */
function isWithoutRaft({ status, body }: HttpResponse): boolean {
  const errors = ErrorBody.safeParse(body).data?.errors ?? [];
  return status === 400 || (status === 404 && errors.some((each) => each.includes('unsupported path')));
}

function unavailable(why: string): RaftStatus {
  return { state: 'unknown', why };
}

function toRaftStatus({ leader, failure_tolerance, servers }: z.infer<typeof State>['data']): RaftStatus {
  const newest =
    servers[leader]?.last_index ?? Math.max(0, ...Object.values(servers).map((each) => each.last_index));
  const peers = Object.entries(servers)
    .map(([id, server]) => toPeer(id, server, newest))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return { state: 'known', mayLose: failure_tolerance, peers };
}

/** Unless the Vault chart has `setNodeId`, a node's ID is random, and only its address has the pod's name. */
function nameOf(id: string, address: string): Pick<RaftPeer, 'name' | 'hasRandomId'> {
  const pod = /^[a-z][a-z\d-]{0,58}-\d{1,3}(?=\.)/.exec(address)?.[0];
  return pod !== undefined && z.guid().safeParse(id).success
    ? { name: pod, hasRandomId: true }
    : { name: id };
}

function toPeer(id: string, server: z.infer<typeof Server>, newest: number): RaftPeer {
  const silentMs = parseDuration(server.last_contact);
  return {
    ...nameOf(id, server.address),
    role: server.status,
    healthy: server.healthy,
    entriesBehind: Math.max(0, newest - server.last_index),
    lastContactMs: Number.isNaN(silentMs) ? undefined : silentMs,
  };
}
