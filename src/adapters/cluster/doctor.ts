/** Assembles the doctor checks for the bot's Kubernetes account. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { type DoctorCheck, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import type { StoreName } from '../../core/ports/secret-sync.ts';
import { inspectExcessPermissions } from '../account/excess-permissions.ts';
import { checkAccount, namespaceOfAccount } from '../account/identity.ts';
import { inspectLeases } from '../account/leases.ts';
import { inspectMissingPermissions } from '../account/missing-permissions.ts';
import { reinstallCommand, reinstallRemote } from '../account/reinstall.ts';
import { inspectPolicy } from '../admission/doctor.ts';
import type { PolicyOptions } from '../admission/policy-check.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import { inspectSnapshots } from '../snapshots/doctor.ts';
import { inspectWorker, type OtherTasks } from '../worker/doctor.ts';
import { botPermissions, remotePermissions } from './permissions.ts';

const findings = findingsFor('Kubernetes');

export interface ClusterCheckOptions extends PolicyOptions, OtherTasks {
  /** The bot's own namespace. */
  readonly namespace: string;
  /** The stores that point at the bot's Vault mount. */
  readonly stores: () => readonly StoreName[];
  /** The known namespaces. Undefined if they can't be read. */
  readonly namespaces: (call: Call) => Promise<readonly string[] | undefined>;
  /** Absent if the configuration names no CronJob for snapshots. */
  readonly snapshots?: JobContext;
  /** Absent if the worker isn't enabled. */
  readonly worker?: JobContext;
  /** The cluster's name, unless it is the bot's own. A remote cluster stores no Leases. */
  readonly remote?: string | undefined;
}

/** Checks the bot's own account: its identity, its permissions, and the policies that restrict it. */
export function createClusterCheck(options: ClusterCheckOptions): DoctorCheck {
  const { api, namespace } = options;
  return {
    area: 'Kubernetes',
    async inspect(call) {
      return attempt(call, async () => {
        const version = await api.version(call);
        const reached = findings.ok('the API server is reachable', version);
        return [reached, ...(await inspectAccount(options, call))];
      }).recover((error) => [
        findings.fromError('error', error),
        findings.unknown(
          `the bot’s cluster permissions, and whether the namespace ${namespace} exists`,
          'the API server didn’t return this information',
        ),
      ]);
    },
  };
}

const Review = z.object({ status: z.object({ userInfo: z.object({ username: z.string() }) }) });

async function inspectAccount(options: ClusterCheckOptions, call: Call): Promise<readonly Finding[]> {
  const { api, namespace, snapshots, worker, remote } = options;
  const botNamespaces = {
    own: namespace,
    ...(snapshots === undefined ? {} : { snapshots: snapshots.cronJob.namespace }),
    ...(worker === undefined ? {} : { worker: worker.cronJob.namespace }),
  };
  const answer = await api.review('SelfSubjectReview', {}, 'looking up the bot’s Kubernetes user', call);
  const username = Review.safeParse(answer).data?.status.userInfo.username ?? 'nobody';
  const namespaces = await options.namespaces(call);
  const { permissions, fix, accountNamespace } = expectationsOf(options, username);
  const parts = await Promise.all([
    inspectMissingPermissions(api, permissions, { botNamespaces, fix }, call),
    inspectExcessPermissions(api, permissions, { botNamespaces, namespaces }, call),
    inspectPolicy(options, options.stores(), fix, call),
    snapshots === undefined ? [] : inspectSnapshots(snapshots, fix, call),
    worker === undefined ? [] : inspectWorker(worker, fix, call, options),
    remote === undefined ? inspectLeases(options, namespace, call) : [],
  ]);
  return [checkAccount(username, accountNamespace), ...parts.flat()];
}

function expectationsOf({ namespace, remote }: ClusterCheckOptions, username: string) {
  if (remote === undefined)
    return { permissions: botPermissions, fix: reinstallCommand(namespace), accountNamespace: namespace };
  // In a remote cluster, the chart can be installed in any namespace.
  const accountNamespace = namespaceOfAccount(username) ?? namespace;
  return { permissions: remotePermissions, fix: reinstallRemote(remote), accountNamespace };
}
