/** Rules A and B, which compare the views with the truth at a quiet moment. */

import { secretNameOf, wrongStore } from '../generate/secret.ts';
import { type App, serves } from '../generate/variants.ts';
import type { Message } from '../run/chat.ts';
import type { Look, Story } from '../run/play.ts';
import { canKnow } from './blind-spots.ts';
import { isAlarming, isMarked, linesAbout, linesOf, namesSecret } from './text.ts';
import type { Truth } from './truth.ts';

/** A workload that starts no pods may name a key that its Secret lacks. */
const dormantMistakes = new Set(['new key', 'renamed key']);

export function isDormant({ workload }: App): boolean {
  return workload === 'suspended CronJob' || workload === 'no replicas';
}

/** Whether its Secret and its pods are as they are meant to be. The pods may have old values. */
export function isHealthy(app: App, truth: Truth): boolean {
  const isRight = app.mistake === 'none' || (isDormant(app) && dormantMistakes.has(app.mistake));
  const isDelivered = truth.externalSecret === 'ready' && truth.undelivered.length === 0;
  return isRight && isDelivered && truth.lacks.length === 0 && truth.isCalm && truth.isServing;
}

function looksOf({ first, last }: Story): readonly Look[] {
  return last === undefined ? [first] : [first, last];
}

/** A healthy app that has its newest values gets no alert, to-do item or orange state. */
export function ruleA(story: Story): readonly string[] {
  const { app, homelab, ending } = story;
  // What a result that isn't green leaves behind is part of that result, which rule D judges.
  const looks =
    app.earlier.includes('without') || ending.some(({ state }) => state !== 'success')
      ? [story.first]
      : looksOf(story);
  return looks.flatMap((look) => {
    const { truth, status, list, todo, home, alerts } = look;
    if (!isHealthy(app, truth) || truth.stale.length > 0) return [];
    const names = (message) =>
      linesAbout(message, homelab.namespace, app.name).some(
        (line) => !isAboutOthers(story, line) && !(sharesLeak(story, look) && line.includes('leaked')),
      );
    return Object.entries({
      'it has an alert': alerts.some(names),
      'status is orange':
        isAlarming(status) &&
        !blamesNeighbour(story, look) &&
        !(sharesLeak(story, look) && linesOf(status)[0].includes('leaked')),
      'list marks it':
        names(list) || (isMarked(list, homelab.namespace, app.name) && !sharesChange(story, look)),
      'todo has an item': names(todo),
      'Home has a task': names(home),
    }).flatMap(([fault, isFound]) => (isFound ? fault : []));
  });
}

/** Another app's item may mention this one's Secret as a hint, which rule C judges. */
function isAboutOthers({ homelab: { namespace, apps }, app }: Story, line: string): boolean {
  const subject = new RegExp(`${namespace}/([a-z]+)`).exec(line)?.[1];
  return subject !== app.name && apps.some(({ name }) => name === subject);
}

export function sharersOf({ homelab: { apps }, app }: Story): readonly App[] {
  return apps.filter((each) => each !== app && [each, app].every(({ reads }) => reads === 'several paths'));
}

/** A leak that a neighbour's result has left open in a shared path concerns every reader of that path. */
function sharesLeak(story: Story, { todo }: Look): boolean {
  return sharersOf(story).some(({ action }) => action === 'leaked') && todo.text.includes('leaked');
}

/** So does a neighbour's unverified version of that path, but only by a mark in `list`. */
function sharesChange(story: Story, look: Look): boolean {
  const isOpen = ({ name }: App): boolean =>
    look.todo.text.includes(`Sync ${story.homelab.namespace}/${name}:`);
  return sharesLeak(story, look) || sharersOf(story).some(isOpen);
}

/** `status` covers the other readers of a shared path. It must name the one that has a problem, but not in its title. */
function blamesNeighbour(story: Story, { status }: Look): boolean {
  const [sharers, { namespace }] = [sharersOf(story), story.homelab];
  const [title = '', ...rest] = linesOf(status);
  const names = (line: string): boolean => sharers.some(({ name }) => line.includes(`${namespace}/${name}`));
  return !names(title) && rest.some(names);
}

interface Cause {
  readonly kind: string;
  /** Each view must have a line for which the same one of these holds. */
  readonly names: readonly ((line: string) => boolean)[];
}

const has = (name: string) => (line: string) => line.includes(name);

/** Why the app's pods can't start, or don't get a value, if the bot can know that. */
function causeOf(app: App, truth: Truth, namespace: string): Cause | undefined {
  const lacks = truth.lacks.filter((lack) => canKnow({ app, truth, lack }));
  const lacking = lacks.map(({ secret, key }) => (key ? has(key) : (line) => namesSecret(line, secret)));
  if (truth.externalSecret === 'failing') {
    const store = { 'store name': wrongStore, 'store kind': 'vault' }[app.mistake];
    if (store === undefined && !canKnow({ app, truth })) return undefined;
    return store === undefined
      ? { kind: 'a failing sync', names: [has(`${namespace}/${app.name}`)] }
      : { kind: 'a wrong store', names: [(line) => new RegExp(`Store\\W+(\\S+/)?${store}\\b`).test(line)] };
  }
  // With `deletionPolicy: Delete`, a sync that finds nothing deletes the Secret, and is Ready.
  if (lacks.some(({ secret, key }) => key === undefined && truth.targets.includes(secret)))
    return { kind: 'a Secret that wasn’t made', names: [(line) => /\bSecret\b/.test(line)] };
  const [lack] = lacks;
  if (lack !== undefined) {
    const what = lack.key === undefined ? 'Secret' : lack.by === 'subPath' ? 'subPath' : 'key';
    return { kind: `a missing ${what}`, names: lacking };
  }
  const isConsumed = app.mistake.startsWith('consumed') && truth.targets.includes(secretNameOf(app));
  const omitted = truth.undelivered.filter((key) => canKnow({ app, truth, omitted: key }));
  if (!isConsumed || isDormant(app) || omitted.length === 0) return undefined;
  return { kind: 'a consumed template', names: [...omitted.map(has), has('template')] };
}

/** If a pod can't start, or couldn't start again, for want of a key or a Secret, every view names the same cause. */
export function ruleB(story: Story): readonly string[] {
  const { app, homelab } = story;
  const faults = looksOf(story).flatMap((look) => {
    const cause = causeOf(app, look.truth, homelab.namespace);
    if (cause === undefined) return [...oldPodFaults(story, look), ...downFaults(story, look)];
    const about = (message) => linesAbout(message, homelab.namespace, app.name);
    // A failing sync is its own cause, so a mark in the table says enough.
    const mark = isMarked(look.list, homelab.namespace, app.name) ? [`${homelab.namespace}/${app.name}`] : [];
    const views = Object.entries({
      status: look.status.state === 'success' ? [] : linesOf(look.status),
      list: [...about(look.list), ...mark],
      todo: about(look.todo),
      Home: about(look.home),
    });
    const cannotTell =
      look.truth.isServing && look.status.state === 'info' && !canKnow({ app, truth: look.truth });
    const judged = views.filter(
      ([view]) =>
        !(view === 'status' && cannotTell) && !(view === 'list' && isCounted(look, homelab.namespace, app)),
    );
    const silent = cause.names
      .map((names) => judged.filter(([, lines]) => !lines.some(names)).map(([view]) => view))
      .reduce((fewest, each) => (each.length < fewest.length ? each : fewest));
    return silent.length === 0 ? [] : [`${cause.kind} isn't named by ${silent.join(', ')}`];
  });
  return [...faults, ...lossFaults(story)];
}

/** If a sync has carried away an encryption key, every view names it. A later change may end that warning. */
function lossFaults({ app, homelab, first }: Story): readonly string[] {
  const { truth, status, list, todo, home } = first;
  if (app.loss === 'none' || truth.externalSecret !== 'ready' || !truth.readsPath) return [];
  const silent = Object.entries({ status, list, todo, Home: home })
    .filter(([, { text }]) => !text.includes(app.loss))
    .filter(([view]) => !(view === 'list' && isCounted(first, homelab.namespace, app)))
    .map(([view]) => view);
  return silent.length === 0 ? [] : [`a lost encryption key isn't named by ${silent.join(', ')}`];
}

/** `list` shows only its first few items, and counts the others. An app without a secret or a store has no row to mark. */
function isCounted({ truth, list }: Look, namespace: string, { name, mistake }: App): boolean {
  return (
    (isMarked(list, namespace, name) || truth.externalSecret === 'absent' || mistake.startsWith('store')) &&
    /^ +And \d+ more/m.test(list.text)
  );
}

/** No blind spot excuses a calm view of an app that is down for want of a key or a Secret. It may say that it can't tell. */
function downFaults({ app, homelab }: Story, { truth, status, list, todo, home }: Look): readonly string[] {
  if (truth.isServing || truth.lacks.length === 0) return [];
  const isSilent = (view: Message): boolean =>
    linesAbout(view, homelab.namespace, app.name).length === 0 && !/can’t tell/i.test(view.text);
  const calm = Object.entries({
    status: status.state === 'success',
    list: isSilent(list) && !isMarked(list, homelab.namespace, app.name),
    todo: isSilent(todo),
    Home: isSilent(home),
  }).flatMap(([view, isCalm]) => (isCalm ? view : []));
  return calm.length === 0 ? [] : [`an app that is down looks well in ${calm.join(', ')}`];
}

/** If pods missed a change in Vault, `status` isn't green, and the other views offer a sync. */
function oldPodFaults({ app }: Story, { truth, status, list, todo, home }: Look): readonly string[] {
  const isOld =
    app.action === 'write in Vault' &&
    serves(app) &&
    isHealthy(app, truth) &&
    truth.stale.some((stale) => canKnow({ app, truth, stale }));
  if (!isOld) return [];
  if (status.state === 'success') return ['status is green, and a container has the old value'];
  const silent = Object.entries({ list, todo, Home: home }).filter(([, { text }]) => !text.includes('[Sync'));
  return silent.length === 0 ? [] : [`old pods get no Sync in ${silent.map(([view]) => view).join(', ')}`];
}
