/** Tests that a real kubelet behaves as the simulated pods do. */

import { beforeEach } from 'vitest';
import { runPodContract } from '../../scenarios/contract/kubernetes/run-pod-contract.ts';
import { openPodCluster } from '../servers/pods/pod-cluster.ts';
import { whySkipped } from './why-skipped.ts';

beforeEach(({ skip }) => {
  if (whySkipped) skip(whySkipped);
});

runPodContract('real pods', openPodCluster);
