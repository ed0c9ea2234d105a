import { externalSecret, FakeCluster, workload } from '../../../support/fake-cluster.ts';
import { namespace, runClusterContract } from './run-contract.ts';

runClusterContract('the in-memory cluster', async ({ externalSecrets, deployments }) => {
  const cluster = new FakeCluster();
  for (const [name, read] of Object.entries(externalSecrets))
    cluster.add(externalSecret(`${namespace}/${name}`, [], { reads: [read] }));
  for (const [name, secret] of Object.entries(deployments))
    cluster.run(workload(`${namespace}/${name}`), secret);
  return { secretSync: cluster, workloads: cluster };
});
