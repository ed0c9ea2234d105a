/** Presents the workloads of several clusters through one port. */

import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import {
  type UnverifiableHolder,
  unreachableCluster,
  type ValueLocations,
} from '../../../core/ports/other-holders.ts';
import type { RolloutBaseline, WorkloadName, Workloads } from '../../../core/ports/workloads.ts';
import { type Member, unqualify } from '../member.ts';
import { collect, type Members } from '../members.ts';

export function federateWorkloads(members: Members): Workloads {
  async function baselineOf(
    workload: WorkloadName,
    record: (port: Workloads, name: WorkloadName) => Promise<RolloutBaseline>,
  ): Promise<RolloutBaseline> {
    const member = members.of(workload.namespace);
    const baseline = await member.request(({ workloads }) => record(workloads, unqualify(workload)));
    return { ...baseline, workload: member.qualify(baseline.workload) };
  }

  return {
    workloadsUsing: (namespace, secret) =>
      collect(members.candidates(namespace), (member) =>
        member
          .read(({ workloads }) => workloads.workloadsUsing(withoutCluster(namespace), secret))
          .map(member.qualify),
      ).flat(),
    secretsNamedBy: (workload) =>
      collect(members.candidates(workload.namespace), (member) =>
        member.read(({ workloads }) => workloads.secretsNamedBy(unqualify(workload))),
      ).flat(),
    unreadyWorkloads: () =>
      collect(members.all, (member) =>
        member.read(({ workloads }) => workloads.unreadyWorkloads()).map(member.qualify),
      ).flat(),
    async otherHolders(locations, call) {
      const hasRoles = (locations.roles ?? []).length > 0;
      const found = members.ofVault.map(async (member) => {
        const secrets = locations.secrets.filter(({ namespace }) =>
          members.candidates(namespace).includes(member),
        );
        if (!members.all.includes(member) && !hasRoles && secrets.length === 0) return [];
        const remoteSecrets = locations.secrets.filter((each) => !secrets.includes(each)).map(unqualify);
        return holdersIn(member, { ...locations, secrets: secrets.map(unqualify), remoteSecrets }, call);
      });
      return (await Promise.all(found)).flat();
    },
    async explainUnusedSecrets(secrets, call) {
      const byCluster = Map.groupBy(secrets, ({ namespace }) => members.of(namespace));
      // `otherHolders` reports a cluster that can't be searched.
      const found = [...byCluster]
        .filter(([member]) => member.firstProblem() === undefined)
        .map(async ([member, own]) => {
          const unused = await member.request(({ workloads }) =>
            workloads.explainUnusedSecrets(own.map(unqualify), call),
          );
          return unused.map(member.qualify);
        });
      return (await Promise.all(found)).flat();
    },
    pods(scope, call) {
      const member = members.of(scope.namespace);
      // Don't make a command wait for a cluster that is known to be unreachable.
      const problem = member.isFocus ? undefined : member.firstProblem();
      return member.request(async ({ workloads }) => {
        if (problem !== undefined) throw notListed(problem);
        return workloads.pods(unqualify(scope), call);
      });
    },
    async mayReachServer(server, users, call) {
      // The worker resolves the address in the bot's own cluster.
      const { focus } = members;
      if (focus === undefined || users.some(({ namespace }) => members.of(namespace) !== focus)) return true;
      return focus.request(({ workloads }) => workloads.mayReachServer(server, users.map(unqualify), call));
    },
    async isServerAt(server, workload, call) {
      const { focus } = members;
      if (focus === undefined || members.of(workload.namespace) !== focus) return false;
      return focus.request(({ workloads }) => workloads.isServerAt(server, unqualify(workload), call));
    },
    async budgetsOf(workload, call) {
      const member = members.of(workload.namespace);
      return member.request(({ workloads }) => workloads.budgetsOf(unqualify(workload), call));
    },
    restart: (workload, mark, call) => baselineOf(workload, (port, name) => port.restart(name, mark, call)),
    async tryRestart(workload, call) {
      const member = members.of(workload.namespace);
      if (member.firstProblem() !== undefined) return undefined;
      return member.request(({ workloads }) => workloads.tryRestart(unqualify(workload), call));
    },
    watchRollout: (workload, call) => baselineOf(workload, (port, name) => port.watchRollout(name, call)),
    async awaitRollout(ticket, call) {
      const member = members.of(ticket.workload.namespace);
      return member.request(({ workloads }) =>
        workloads.awaitRollout({ ...ticket, workload: unqualify(ticket.workload) }, call),
      );
    },
  };
}

function notListed(problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'kubernetes-unreachable',
    activity: 'listing pods',
    problem,
    next: 'Try again when the cluster is available.',
  });
}

/**
 * Finds the objects in one cluster that may have the value, but that the bot can't verify. If the bot can't search
 * the cluster, it returns one entry for the whole cluster, because anything in it may have the value.
 */
async function holdersIn(
  member: Member,
  locations: ValueLocations,
  call: Call,
): Promise<readonly UnverifiableHolder[]> {
  const problem = member.firstProblem();
  if (problem !== undefined) return [unreachableCluster(member.name, problem)];
  return attempt(call, async () => {
    const found = await member.request(({ workloads }) => workloads.otherHolders(locations, call));
    return found.map((holder) => qualifyHolder(member, holder));
  }).recover((error) => [unreachableCluster(member.name, error.problem)]);
}

export function qualifyHolder(member: Member, holder: UnverifiableHolder): UnverifiableHolder {
  return holder.namespace === undefined
    ? { ...holder, name: `${holder.name} in cluster ${member.name}` }
    : member.qualify(holder);
}
