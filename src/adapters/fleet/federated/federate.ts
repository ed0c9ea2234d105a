/**
 * Presents all the clusters that read one KV mount as if they were one cluster. To keep their namespaces apart, each
 * namespace is prefixed with its cluster's name, as in `staging:media` (see core/names/cluster-prefix.ts).
 */

import type { ClusterName } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { ClusterPorts } from '../../../core/ports/cluster-ports.ts';
import type { Deployer } from '../../../core/ports/deployer.ts';
import { Member, unqualify } from '../member.ts';
import { askReachable, Members } from '../members.ts';
import { federateCertificates } from './certificates.ts';
import { federateDatabases } from './databases.ts';
import { federateSecretSync } from './secret-sync.ts';
import { federateWorkloads } from './workloads.ts';

/**
 * Combines the ports of several clusters into one set of ports. `clusters` has every cluster that uses the Vault, in
 * rollout order, and `listed` names those that use this mount. Neither may be empty. `focus` is the one cluster, if
 * any, whose namespaces get no cluster prefix.
 */
export function federate(
  clusters: ReadonlyMap<ClusterName, ClusterPorts>,
  focus?: ClusterName,
  listed: readonly ClusterName[] = [...clusters.keys()],
): ClusterPorts {
  const members = new Members(
    [...clusters].map(([name, ports]) => new Member(name, ports, name === focus)),
    listed,
  );
  const primary = members.focus ?? members.all[0];
  if (primary === undefined) throw new Error('a view needs a cluster');
  return {
    cluster: federateCluster(members, primary),
    secretSync: federateSecretSync(members),
    workloads: federateWorkloads(members),
    databases: federateDatabases(members),
    certificates: federateCertificates(members),
    deployer: federateDeployer(members, primary),
  };
}

function federateCluster(members: Members, primary: Member): Cluster {
  return {
    server: primary.read(({ cluster }) => cluster.server),
    health() {
      const healthOf = (member: Member) => member.read(({ cluster }) => cluster.health());
      const all = members.all.map(healthOf);
      const unreachable = members.unreachable();
      return {
        ready: members.focus === undefined ? all.some(({ ready }) => ready) : healthOf(members.focus).ready,
        problems: unreachable.flatMap((member) => member.problems().map((each) => `${member.name}: ${each}`)),
        externalSecrets: all.reduce((sum, { externalSecrets }) => sum + externalSecrets, 0),
        isUnreachable: all.every(({ isUnreachable }) => isUnreachable) || undefined,
        ...(all.some(({ isInterrupted }) => isInterrupted) &&
          unreachable.every((member) => healthOf(member).isInterrupted) && { isInterrupted: true }),
        clusters: members.all.map(({ name }) => name),
        unreachable: unreachable.map(({ name }) => name),
        problemByCluster: new Map(unreachable.map((member) => [member.name, member.firstProblem()])),
        unloaded: unreachable.filter((member) => !healthOf(member).ready).map(({ name }) => name),
      };
    },
    async reconnect() {
      await Promise.all(members.all.map((member) => member.request(({ cluster }) => cluster.reconnect())));
    },
    async namespaces(call) {
      const clusters = members.focus === undefined ? members.all : [members.focus];
      const lists = await askReachable(clusters, async (member) =>
        (await member.request(({ cluster }) => cluster.namespaces(call)))?.map((each) =>
          member.qualifyName(each),
        ),
      );
      const isComplete = lists.length === clusters.length && !lists.includes(undefined);
      return isComplete ? lists.flatMap((each) => each ?? []) : undefined;
    },
    async policyStatus(kind, call, namespace) {
      const member = namespace === undefined ? primary : members.of(namespace);
      const problem = member.firstProblem();
      // Don't send the dry run to a cluster that seems unreachable, which would only delay planning. Returning
      // 'unknown' is safe, because the policy is tested again before each change.
      if (problem !== undefined) return { state: 'unknown', why: problem, isTransient: true };
      const status = await member.request(({ cluster }) => cluster.policyStatus(kind, call));
      return status.state === 'enforced'
        ? status
        : { ...status, why: `in cluster ${member.name}, ${status.why}` };
    },
  };
}

/**
 * Returns the deployer of the `primary` cluster, except that a question about particular objects goes to their
 * cluster. The other methods needn't span clusters: they serve pull requests, which are always about one cluster (the
 * `focus`), and that cluster is then `primary`.
 */
function federateDeployer(members: Members, primary: Member): Deployer {
  const own = primary.read(({ deployer }) => deployer);
  const reviewedSources: Deployer['reviewedSources'] = (objects) => {
    const [first] = objects;
    if (first === undefined) return [];
    const member = members.of(first.namespace);
    const sources = member.read(({ deployer }) => deployer.reviewedSources(objects.map(unqualify)));
    return sources.map((each) => member.qualifyName(each));
  };
  const deployments: Deployer['deployments'] = (call, near) =>
    near === undefined
      ? own.deployments(call)
      : members.of(near.namespace).request(({ deployer }) => deployer.deployments(call));
  return Object.assign(Object.create(own) as Deployer, { reviewedSources, deployments });
}
