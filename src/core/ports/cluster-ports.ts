/** The ports that exist once for each cluster. */

import type { Certificates } from './certificates.ts';
import type { Cluster } from './cluster.ts';
import type { Databases } from './databases.ts';
import type { Deployer } from './deployer.ts';
import type { SecretSync } from './secret-sync.ts';
import type { Workloads } from './workloads.ts';

export interface ClusterPorts {
  readonly cluster: Cluster;
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
  readonly databases: Databases;
  readonly deployer: Deployer;
  readonly certificates: Certificates;
}
