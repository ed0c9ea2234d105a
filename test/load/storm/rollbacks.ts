/** Plays the user of `/secret undo`, who runs the rollback command that the bot shows. */

import { findRollback } from './cards.ts';
import type { Stage } from './stage.ts';

/** Runs the command of each waiting undo once. Returns a function that stops this. */
export function runRollbacks(stage: Stage): () => void {
  const handled = new Set<string>();
  const timer = setInterval(() => {
    for (const { ts, versions, deleted } of stage.slack.history) {
      const last = versions.at(-1);
      if (deleted || handled.has(ts) || !/^(?:⏳|🔄)/.test(last?.text ?? '')) continue;
      const rollback = findRollback(last);
      if (rollback === undefined) continue;
      handled.add(ts);
      stage.rollBack(rollback.path, rollback.version).catch(() => handled.delete(ts));
    }
  }, 500);
  return () => clearInterval(timer);
}
