/** Implements the Workloads port. */

import type { HolderSearch, Workloads } from '../../core/ports/workloads.ts';
import { awaitRollout, watchRollout } from './await-rollout.ts';
import { budgetsOf } from './budgets.ts';
import type { RolloutContext } from './context.ts';
import { listPods } from './list-pods.ts';
import { restart, tryRestart } from './restart.ts';
import { isServerAt, mayReachServer } from './server.ts';

export interface WorkloadsOptions extends RolloutContext {
  /** Throws cache-not-ready until the index has every workload. */
  readonly requireWorkloads: () => void;
  readonly holderSearch: HolderSearch;
}

export function createWorkloads(options: WorkloadsOptions): Workloads {
  return {
    workloadsUsing(namespace, secret) {
      options.requireWorkloads();
      return options.index.using(namespace, secret);
    },
    secretsNamedBy(workload) {
      options.requireWorkloads();
      return options.index.secretsNamedBy(workload);
    },
    unreadyWorkloads: () => options.index.unready(),
    ...options.holderSearch,
    pods: (scope, call) => listPods(options, scope, call),
    isServerAt: (server, workload, call) => isServerAt(options.api, server, workload, call),
    mayReachServer: (server, users, call) => mayReachServer(options.api, server, users, call),
    budgetsOf: (workload, call) => budgetsOf(options, workload, call),
    restart: (workload, mark, call) => restart(options, workload, mark, call),
    tryRestart: (workload, call) => tryRestart(options, workload, call),
    watchRollout: (workload, call) => watchRollout(options, workload, call),
    awaitRollout: (baseline, call) => awaitRollout(options, baseline, call),
  };
}
