/** The judge's rules for several clusters: every claim must hold in each of them, and the rollout order must be kept. */

import { timeOf } from './cards.ts';
import type { App, Contradiction, EarlierStage, Evidence } from './evidence.ts';
import { podValues } from './judge-pods.ts';
import { automaticRestores } from './judge-rollbacks.ts';
import { findDoubt } from './judge-runs.ts';

/** Applies a rule to the bot's own cluster and to each earlier stage. */
export function inEveryCluster(
  evidence: Evidence,
  rule: (cluster: Evidence) => readonly Contradiction[],
): readonly Contradiction[] {
  const elsewhere = (evidence.earlierStages ?? []).flatMap((stage) =>
    rule({ ...evidence, ...stage }).map((found) => ({ ...found, what: `in ${stage.name}, ${found.what}` })),
  );
  return [...rule(evidence), ...elsewhere];
}

/**
 * Only the bot restarts the storm's apps. It may restart one in its own cluster only after the pods of every earlier
 * stage have the value that the restart delivers, and have worked with it for the settle time. An automatic
 * rollback goes to all clusters at once.
 */
export function stagesOutOfOrder(evidence: Evidence): readonly Contradiction[] {
  return (evidence.earlierStages ?? []).flatMap((stage) =>
    stage.apps.flatMap((app) => earlyRestarts(app, stage, evidence)),
  );
}

function earlyRestarts(app: App, stage: EarlierStage, evidence: Evidence): readonly Contradiction[] {
  const inStage = podValues(app, { ...evidence, ...stage });
  return evidence.restarts
    .filter(({ workload }) => workload === app.name)
    .filter(({ at }) => {
      const value = evidence.delivered.findLast(
        (each) => each.secret === app.secrets[0] && each.key === app.key && each.at <= at,
      )?.value;
      const isRestored = automaticRestores(app, evidence).some(
        ({ data, restoredAt = at }) => data[app.key] === value && restoredAt <= at,
      );
      if (isRestored) return false;
      if (findDoubt(app, value, at, { ...evidence, ...stage }) !== undefined) return true;
      return !inStage.some((held) => held.value === value && held.at <= at + evidence.toleranceMs);
    })
    .map(({ at }) => ({
      what: `${app.name} was restarted before its pods in ${stage.name} had the value`,
      evidence: timeOf(at),
    }));
}
