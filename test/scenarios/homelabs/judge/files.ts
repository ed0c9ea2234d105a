/** Holds rules I to K for the history of a SOPS file. */

import type { FileStep } from '../run/history/files.ts';

type Rule = (step: FileStep, earlier: readonly FileStep[]) => boolean;

const hasLeakedValue = ({ inGit, leaked }: FileStep['after']): boolean => leaked.includes(inGit);

const isListed = ({ todo }: FileStep): boolean => /leak/i.test(todo) && todo.includes('media/tunnel');

const offersWayBack = ({ result }: FileStep): boolean => /\[Undo\]|revert/.test(result.text);

const isCrash = (step: FileStep | undefined): boolean =>
  step?.move === 'replace [the app crashes]' && step.result.state === 'failure';

/** Each returns true if it is broken. */
const faults: Record<string, Rule> = {
  'I: the list advises a replacement, although the file has no leaked value': (step) =>
    step.todo.includes('rotate media/tunnel') && !hasLeakedValue(step.after),
  'I: a failure offers a way back to a leaked value': (step) =>
    isCrash(step) && offersWayBack(step) && hasLeakedValue(step.before),
  'I: a leak can’t be closed, although its value is gone': ({ move, result, before }, earlier) =>
    move === 'close' &&
    earlier.slice(-1).some(isListed) &&
    !hasLeakedValue(before) &&
    result.state !== 'success',
  'J: a leaked value is in Git, and not on the list': (step) => hasLeakedValue(step.after) && !isListed(step),
  'J: the way back that a failure offers doesn’t restore the value': ({ move, result, after }, earlier) => {
    const failure = earlier.at(-1);
    const isOffered = move === 'undo' && isCrash(failure) && offersWayBack(failure);
    return isOffered && (result.state !== 'success' || after.inGit !== failure.before.inGit);
  },
  'J: a failure offers no way back, although nothing has leaked': (step) =>
    isCrash(step) && step.before.leaked.length === 0 && !offersWayBack(step),
  'K: an undo brings back a leaked value': ({ move, before, after }) =>
    move === 'undo' && before.inGit !== after.inGit && hasLeakedValue(after),
  'K: a change is green, although Git or a pod doesn’t have its value': ({ move, result, before, after }) =>
    /^(?:replace|undo)/.test(move) &&
    result.state === 'success' &&
    (after.inGit === before.inGit || after.inPods.some((each) => each !== after.inGit)),
};

export function judgeFileHistory(steps: readonly FileStep[]): readonly string[] {
  return steps.flatMap((step, at) =>
    Object.entries(faults)
      .filter(([, isBroken]) => isBroken(step, steps.slice(0, at)))
      .map(([fault]) => `${fault}\nAfter move ${at + 1}:\n${step.result.text}\n${step.todo}`),
  );
}
