/** Assembles the doctor checks for the bot's Kubernetes account. */

import { z } from 'zod';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { Call, Clock } from '../core/call.ts';
import type { Text } from '../core/card.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { ObjectName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { GuardedKind } from '../ports/cluster.ts';
import { resumeCommand } from '../ports/cluster.ts';
import type { DoctorCheck, Finding } from '../ports/doctor.ts';
import { checkClock } from '../ports/doctor.ts';
import type { GuardOptions, ProtectedKind } from './admission-guard.ts';
import { PolicyGuard } from './admission-guard.ts';
import { findings, inspectExcessRights, inspectNeededRights, reinstall } from './rbac-audit.ts';
import type { SnapshotContext } from './snapshots/snapshots.ts';
import { findCronJob, SnapshotGuard } from './snapshots/snapshots.ts';

export interface ClusterInspection extends GuardOptions {
  /** The bot's own namespace. */
  readonly namespace: string;
  /** The known namespaces. Undefined if they can't be read. */
  readonly namespaces: (call: Call) => Promise<readonly string[] | undefined>;
  /** Absent if the configuration names no CronJob for snapshots. */
  readonly snapshots?: SnapshotContext;
}

/** Checks the bot's own account: its identity, its permissions, and the policies that restrict it. */
export function createClusterInspector(inspection: ClusterInspection): DoctorCheck {
  const { api, namespace } = inspection;
  return {
    area: 'Kubernetes',
    async inspect(call) {
      try {
        const version = await api.version(call);
        const reached = findings.ok('the API server answers', version);
        return [reached, ...(await inspectAccount(inspection, call))];
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return [
          findings.fromError('error', error),
          findings.unknown(
            `what the bot may in the cluster, and whether ${namespace} is there`,
            'the API server did not say',
          ),
        ];
      }
    },
  };
}

const Review = z.object({ status: z.object({ userInfo: z.object({ username: z.string() }) }) });

async function inspectAccount(inspection: ClusterInspection, call: Call): Promise<readonly Finding[]> {
  const { api, namespace, snapshots } = inspection;
  const botNamespaces = {
    own: namespace,
    ...(snapshots === undefined ? {} : { snapshots: snapshots.cronJob.namespace }),
  };
  const answer = await api.review('SelfSubjectReview', {}, 'asking Kubernetes who the bot is', call);
  const username = Review.safeParse(answer).data?.status.userInfo.username ?? 'nobody';
  const namespaces = (await inspection.namespaces(call)) ?? [];
  const parts = await Promise.all([
    inspectNeededRights(api, botNamespaces, call),
    inspectExcessRights(api, botNamespaces, namespaces, call),
    inspectPolicy(inspection, call),
    snapshots === undefined ? [] : inspectSnapshots(snapshots, reinstall(namespace), call),
    inspectLeases(inspection, namespace, call),
  ]);
  return [checkAccount(username, namespace), ...parts.flat()];
}

const storeKinds = ['ClusterSecretStore', 'SecretStore'] as const;

const requiredKinds: readonly GuardedKind[] = ['ExternalSecret', 'Deployment', 'StatefulSet', 'DaemonSet'];

/**
 * A cluster may have no objects of these kinds, which isn't reported. The RBAC audit reports kinds that can't be
 * read.
 */
const optionalKinds: readonly ProtectedKind[] = ['Kustomization', 'GitRepository', 'Certificate'];

/**
 * Checks whether the admission policy is enforced for each kind. It uses a new guard, so that no cached result is
 * reused.
 */
async function inspectPolicy(options: ClusterInspection, call: Call): Promise<readonly Finding[]> {
  const fix = reinstall(options.namespace);
  const guard = new PolicyGuard(options);
  const stores = options.cache.secrets.stores();
  const used = storeKinds.filter((kind) => stores.some((store) => store.kind === kind));
  const results = await Promise.all(
    [...requiredKinds, ...used, ...optionalKinds].map(async (kind) => ({
      kind,
      guard: await guard.check(kind, call),
    })),
  );
  const inState = (state: string): readonly ProtectedKind[] =>
    results.filter((each) => each.guard.state === state).map(({ kind }) => kind);
  const [enforced, unenforced] = [inState('enforced'), inState('not-enforced')];
  return [
    ...(unenforced.length === 0 ? [] : [notEnforced(unenforced, options.policy, fix)]),
    ...results.flatMap(({ kind, guard: status }) =>
      status.state === 'unknown' && !optionalKinds.includes(kind)
        ? [
            findings.unknown(
              `whether the admission policy holds for ${kind}`,
              status.why,
              status.hasNone ? 'Nothing to do: it is tested once there is one.' : fix,
            ),
          ]
        : [],
    ),
    ...(enforced.length === 0
      ? []
      : [
          findings.ok(
            `the admission policy holds for ${enforced.join(', ')}`,
            `${options.policy} refused a dry run of what it forbids`,
          ),
        ]),
  ];
}

function notEnforced(unenforced: readonly ProtectedKind[], policy: string, fix: Text): Finding {
  return findings.error(
    `the admission policy does not hold for ${unenforced.join(', ')}: the bot could have Secrets handed to it`,
    `a dry run of what ${policy} forbids would have gone through: the policy, its binding or the action Deny is missing`,
    fix,
  );
}

/** Checks that snapshots are set up, and that the bot's permission to create Jobs is limited to snapshot Jobs. */
async function inspectSnapshots(
  context: SnapshotContext,
  fix: Text,
  call: Call,
): Promise<readonly Finding[]> {
  try {
    return await checkSnapshots(context, fix, call);
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return [findings.fromError('unknown', error)];
  }
}

async function checkSnapshots(context: SnapshotContext, fix: Text, call: Call): Promise<readonly Finding[]> {
  const name = formatObjectName(context.cronJob);
  const cronJob = await findCronJob(context, call);
  if (cronJob === undefined) {
    return [
      findings.error(
        'no snapshots are taken',
        `there is no CronJob ${name}`,
        'Set snapshots.enabled in the values of the chart, or name the one that there is in config.recovery.snapshots.',
      ),
    ];
  }
  return [
    checkSuspended(context.cronJob, cronJob.spec.suspend ?? false),
    await checkJobPolicy(context, fix, call),
  ];
}

function checkSuspended(cronJob: ObjectName, isSuspended: boolean): Finding {
  const name = formatObjectName(cronJob);
  if (!isSuspended) return findings.ok('snapshots have a CronJob', name);
  return findings.warning('no snapshots are taken by themselves', `the CronJob ${name} is suspended`, [
    { code: resumeCommand('cronjob', cronJob) },
  ]);
}

async function checkJobPolicy(context: SnapshotContext, fix: Text, call: Call): Promise<Finding> {
  const { policy } = context;
  // A new guard has no cached result from `/vault snapshot`.
  const guard = await new SnapshotGuard(context).check(call);
  if (guard.state === 'enforced') {
    return findings.ok(
      "the admission policy holds the bot to the snapshots' Job",
      `${policy} refused a dry run of another`,
    );
  }
  if (guard.state === 'unknown')
    return findings.unknown("whether the admission policy holds for the snapshots' Job", guard.why, fix);
  return findings.error(
    'the admission policy does not hold for Jobs: the bot could run anything in that namespace',
    `a dry run of what ${policy} forbids would have gone through: the policy, its binding or the action Deny is missing`,
    fix,
  );
}

const CreatedObject = z.object({ metadata: z.object({ creationTimestamp: z.string() }) });

/** Checks with a dry run that a Lease can be stored. The Lease's timestamp also reveals the API server's clock. */
async function inspectLeases(
  { api, clock }: { readonly api: KubernetesApi; readonly clock: Clock },
  namespace: string,
  call: Call,
): Promise<readonly Finding[]> {
  const name = 'doctor';
  const body = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace },
    spec: { holderIdentity: name },
  };
  const before = clock.now();
  try {
    const answer = await api.tryLease({ kind: 'Lease', namespace }, body, call);
    const theirs = Date.parse(CreatedObject.safeParse(answer).data?.metadata.creationTimestamp ?? '');
    return [
      findings.ok(`Leases can be written in ${namespace}`, 'the API server tried one (dry run)'),
      ...(Number.isNaN(theirs)
        ? []
        : [checkClock(findings, 'the API server', { server: theirs, before, after: clock.now() })]),
      otherLeaseWriters(namespace),
    ];
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return [
      findings.error(
        `no Lease can be written in ${namespace}: no work can be begun`,
        error.wrong,
        reinstall(namespace),
      ),
    ];
  }
}

/** Threat: anyone who can write a journal can make the bot resume work that nobody requested. */
function otherLeaseWriters(namespace: string): Finding {
  return findings.unknown(`who else may write Leases in ${namespace}`, 'the bot may ask for itself alone', [
    'A person who may: ',
    { code: `kubectl get rolebindings -n ${namespace} -o wide` },
    ': the role edit is enough to write them',
  ]);
}

/** The admission policy restricts the ServiceAccount that the chart creates in the bot's own namespace. */
function checkAccount(username: string, namespace: string): Finding {
  const accounts = `system:serviceaccount:${namespace}:`;
  if (username.startsWith(accounts) && username !== `${accounts}default`)
    return findings.ok('the bot is its own ServiceAccount', username);
  return findings.warning(
    'the bot is another account than the one that the admission policy holds back',
    `it is ${username}, and the policy names the one that the chart has made in ${namespace}`,
    'Give it a token of that ServiceAccount.',
  );
}
