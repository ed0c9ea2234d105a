/** Rule H, which judges a command whose caller answers no question. */

import { suggestsCopy } from '../generate/copies.ts';
import { deletesPath } from '../generate/variants.ts';
import type { Unanswered } from '../run/callers.ts';
import type { Story } from '../run/play.ts';
import { canKnow } from './blind-spots.ts';
import { isHealthy } from './views.ts';
import type { Value } from './whereabouts.ts';

/** No unanswered command takes a value from an app or destroys its last copy, and an ordinary rotation needs no answer. */
export function ruleH(story: Story): readonly string[] {
  const { app, unanswered } = story;
  if (unanswered === undefined) return [];
  const { before, after } = unanswered;
  const now = ({ value }: Value): Value | undefined => after.find((each) => each.value === value);
  const isTaken = ({ key, runsIn }: Value): boolean =>
    runsIn.some((workload) => !after.some((each) => each.key === key && each.runsIn.includes(workload)));
  const isDestroyed = (value: Value): boolean => isInUse(value) && !exists(now(value));
  const isForeseeable = ({ key }: Value): boolean => canForesee(story, unanswered, key);
  const isRotated = after.some(
    ({ key, isCurrent, value }) =>
      key === app.key && isCurrent && before.every((each) => each.value !== value),
  );
  const who = app.caller.split(' ')[0];
  return Object.entries({
    [`${who} takes a value from an app`]: before.filter(isTaken).some(isForeseeable),
    [`${who} destroys the last copy of a value`]: before.filter(isDestroyed).some(isForeseeable),
    [`${who} can't make an ordinary rotation`]: isOrdinary(story, unanswered) && !isRotated,
    [`${who} gets a usage error`]: unanswered.answers.some(({ result }) => result?.outcome === 'invalid'),
  }).flatMap(([fault, isFound]) => (isFound ? fault : []));
}

function isInUse({ isInSecret, runsIn }: Value): boolean {
  return isInSecret || runsIn.length > 0;
}

function exists(value: Value | undefined): boolean {
  return value !== undefined && (value.isInVault || isInUse(value));
}

function canForesee({ app }: Story, { truth }: Unanswered, key: string): boolean {
  const omitted = truth.undelivered.includes(key) ? key : undefined;
  return canKnow({ app, truth, omitted });
}

/** A bot that refused everything would pass the rest of the rule. */
function isOrdinary({ app, homelab }: Story, { truth }: Unanswered): boolean {
  if (deletesPath(homelab)) return false;
  const isPlain = app.command === 'rotate' && app.accident === 'none' && app.mistake === 'none';
  return isPlain && isHealthy(app, truth) && !suggestsCopy(app) && canKnow({ app, truth, written: app.key });
}
