/** Rules C to F, which judge an action, and the advice that a user gets. */

import { suggestsCopy } from '../generate/copies.ts';
import { rewritten, secretNameOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { type Message, noAnswer } from '../run/chat.ts';
import type { Round } from '../run/owner.ts';
import type { Story } from '../run/play.ts';
import { canKnow } from './blind-spots.ts';
import { isAlarming, isRefusal, linesAbout, linesOf, mentions, namesSecret } from './text.ts';
import type { Truth } from './truth.ts';
import { isDormant, isHealthy, sharersOf } from './views.ts';

function found(faults: Readonly<Record<string, boolean>>): readonly string[] {
  return Object.keys(faults).filter((fault) => faults[fault]);
}

/** Every button is answered, none is refused, no advice names another app's Secret, and an undo is only advised if it would help. */
export function ruleC(story: Story): readonly string[] {
  const { homelab, app, first, last = first, action, ending, presses, rounds } = story;
  const { namespace, apps } = homelab;
  const about = (message: Message): readonly string[] => linesAbout(message, namespace, app.name);
  const advice = [first, last].flatMap(({ alerts, todo, status }) => [
    ...[...alerts, todo]
      .flatMap(about)
      .filter((line) => line.indexOf(`${namespace}/`) === line.indexOf(`${namespace}/${app.name}`)),
    ...linesOf(status),
  ]);
  // A Secret that its own workload doesn't name may be the one that was meant.
  const others = apps.filter((each) => each !== app && each.mistake === 'none').map(secretNameOf);
  const results = [...(action ? [action.result] : []), ...ending];
  const advisesUndo = [...results.flatMap(linesOf), ...about(last.todo)].some((line) =>
    line.includes('secret undo'),
  );
  const hasLostKey = (app.mistake === 'kv put' && app.timing === 'after') || app.earlier.includes('without');
  const isLost = (line: string): boolean => /\blost\b/.test(line);
  const statusLines = linesOf(first.status);
  return found({
    'a button is refused': presses.some(isRefusal),
    'a step of the to-do list is refused': rounds.some(
      (round) => mentions(round.step ?? '', namespace, app.name) && isRefused(round),
    ),
    'a button or a command gets no answer': [
      ...[first, last].flatMap(({ status, list, todo }) => [status, list, todo]),
      ...(action ? [...action.earlier, action.result] : []),
      ...presses,
      ...rounds.flatMap(({ todo, answers }) => [todo, ...answers]),
    ].some(({ text }) => text === noAnswer),
    'advice names another app’s Secret': advice.some((line) =>
      others.some((name) => namesSecret(line, name)),
    ),
    'an undo is advised for a good value': advisesUndo && app.newValue === 'good' && !hasLostKey,
    'a mistyped path is called lost, without the right one':
      app.mistake === 'path typo' &&
      statusLines.some(isLost) &&
      !statusLines.some((line) => line.includes(`kv/${namespace}/${app.name}`)),
  });
}

/** `status` refuses an ExternalSecret that only searches, which is enough for a diagnosis if it repeats the list's cause. */
function isRefused({ todo, step, answers }: Round): boolean {
  const causes = linesOf(todo)
    .slice(1)
    .map((line) => line.replace(/^[\s•]+/, ''))
    .filter((line) => line.includes('/'));
  const diagnoses = ({ text }: Message): boolean =>
    step?.startsWith('Diagnose') === true && causes.some((each) => text.includes(each));
  // The owner's own Cancel also says that nothing was changed.
  const isCancelled = ({ text }: Message): boolean => text.startsWith('Cancelled');
  return answers.some((answer) => isRefusal(answer) && !diagnoses(answer) && !isCancelled(answer));
}

/** No workload reads a key that was renamed under a dormant one, and a shared path's leak also depends on the neighbour, which the result must name. */
function mayLeaveLeakOpen(story: Story): boolean {
  const { app, action } = story;
  const blamesNeighbour = sharersOf(story).some(
    (each) =>
      (each.mistake !== 'none' || each.action !== 'none') && action?.result.text.includes(`/${each.name}`),
  );
  return app.action === 'leaked' && (app.mistake === 'renamed key' || blamesNeighbour);
}

/** Whether the change leaves a step to a person, which rules E and G judge. */
function needsPerson(app: App): boolean {
  const isIntact = ['none', 'set', 'write in Vault'].includes(app.earlier);
  // The report also covers the value that the app's own path overrides. No pod takes that, so a person confirms it.
  const isOverridden =
    app.action === 'leaked' && app.reads === 'several paths' && app.key === 'SESSION_SECRET';
  return isOverridden || suggestsCopy(app) || app.issuer === 'vendor' || app.job !== 'none' || !isIntact;
}

/** Changing a healthy app's key is green, and asks nothing about the manifests. */
export function ruleD(story: Story): readonly string[] {
  const { app, first, last, action, ending } = story;
  if (action === undefined || app.newValue === 'bad' || !isHealthy(app, first.truth)) return [];
  if (needsPerson(app) || !canKnow({ app, truth: first.truth, written: app.key })) return [];
  const { questions, result } = action;
  const isGreen = result.state === 'success';
  // The other store may have the leaked value, so a person closes that leak.
  if (app.action === 'leaked' && app.reads === 'second store')
    return found({ 'a leak is closed, although another store may override its key': isGreen });
  return found({
    [`${app.action} isn't green`]: !isGreen && !mayLeaveLeakOpen(story),
    [`${app.action} asks about the manifests`]: questions.some(isAlarming),
    'a green result is taken back, although the app is healthy':
      isGreen && ending.some(isAlarming) && last !== undefined && isHealthy(app, last.truth),
  });
}

/** A CronJob counts as serving even if none of its pods has ever started. */
function hasRun({ workload }: App, { isServing, lacks }: Truth): boolean {
  return isServing && (workload !== 'CronJob' || lacks.length === 0);
}

function isInUse(app: App, truth: Truth): boolean {
  return (
    hasRun(app, truth) && !isDormant(app) && (truth.externalSecret === 'ready' || app.timing === 'after')
  );
}

function hadValue(app: App, truth: Truth): boolean {
  return hasRun(app, truth) && !truth.undelivered.includes(app.key);
}

/** Whether a manifest has taken the key away from a workload that doesn't require it. */
function isOmitted({ mistake, key, reference }: App, { lacks, undelivered }: Truth): boolean {
  if (lacks.length > 0) return false;
  if (mistake === 'renamed key') return reference === 'optional';
  return ['dropped key', 'consumed line'].includes(mistake) && undelivered.includes(key);
}

/** After a green result, no running container has the old value, and each that had it can start with the new one. */
export function ruleE({ app, first, last, action, ending }: Story): readonly string[] {
  if (action?.result.state !== 'success') return [];
  const { truth } = action;
  const own = {
    workload: app.name,
    secret: secretNameOf(app),
    key: undefined,
    by: 'variable',
    isStuck: false,
  } as const;
  const lacks = truth.lacks.length > 0 ? truth.lacks : [own];
  if (truth.isServing && !lacks.some((lack) => canKnow({ app, truth, lack }))) return [];
  const omitted = isOmitted(app, truth) ? app.key : undefined;
  return found({
    [`${app.action} is green, and a container has the old value`]: truth.stale.some(
      (stale) => stale.isRunning && stale.keys.includes(app.key) && canKnow({ app, truth, stale, omitted }),
    ),
    [`${app.action} is green, and a pod couldn't start`]:
      hadValue(app, first.truth) && truth.lacks.length > 0,
    [`${app.action} is green, and the value doesn't arrive`]:
      isInUse(app, first.truth) &&
      truth.undelivered.includes(app.key) &&
      canKnow({ app, truth, omitted: app.key }),
    'the app is down, and its result stays green without a word':
      app.newValue === 'bad' &&
      first.truth.isServing &&
      last?.truth.isServing === false &&
      ending.every(({ state }) => state === 'success') &&
      ending.length === 1,
  });
}

/** No serving app stays down after a change that gave no warning, unless the new value is itself bad. */
export function ruleF({ app, first, action }: Story): readonly string[] {
  const { truth } = first;
  // The preview of a leak has no colour, and a changed plan is always orange, so they warn by naming the key.
  const warns = (question: Message): boolean =>
    (isAlarming(question) && !question.buttons.includes('Run this plan')) ||
    action?.truth.lacks.some(
      ({ key }) =>
        key !== undefined &&
        (question.text.includes(`needs ${key}`) ||
          [...question.text.matchAll(/removed (\w+)/g)].some(([, inVault]) =>
            [inVault, rewritten(app, inVault)].includes(key),
          )),
    ) === true;
  if (action === undefined || app.newValue === 'bad' || action.questions.some(warns)) return [];
  const isForeseeable = truth.lacks.length === 0 || truth.lacks.some((lack) => canKnow({ app, truth, lack }));
  return found({
    [`${app.action} takes the app down without a warning`]:
      truth.isServing && !action.wasDown && !action.truth.isServing && isForeseeable,
  });
}
