import { afterAll, beforeAll } from 'vitest';
import type { KubernetesStandIn } from '../../../../playground/kubernetes/stand-in.ts';
import { startWorld } from '../../playground/kubernetes/support.ts';
import { runPodContract } from './run-pod-contract.ts';

let simulation: KubernetesStandIn;

beforeAll(async () => {
  const timing = { rolloutMs: 40, crashBackoffMs: 300, progressDeadlineMs: 600_000 };
  simulation = (await startWorld([], { timing })).kubernetes;
});
afterAll(() => simulation.close());

runPodContract('the simulated pods', () => ({
  url: simulation.url,
  ca: '',
  token: simulation.adminToken,
  simulation,
}));
