/** Finds what a view says about one app, by the names in it rather than by its wording. */

import { otherNamespaceOf } from '../generate/secret.ts';
import type { Message } from '../run/chat.ts';

/** The lines that a user reads without opening the details, the table of `list` or Home's latest changes. */
export function linesOf({ text }: Message): readonly string[] {
  const [shown = ''] = text.split(/^ {2}(?:Secret +Age|Latest changes|.*\[Details\])/m);
  return shown.split('\n').filter((line) => !line.trimStart().startsWith('['));
}

/** The lines that name one of the app's objects, all of which start with its name. */
export function linesAbout(message: Message, namespace: string, app: string): readonly string[] {
  return linesOf(message).filter((line) => line.includes(`${namespace}/${app}`));
}

/** Also finds an ExternalSecret that is in the wrong namespace. */
export function mentions(text: string, namespace: string, app: string): boolean {
  return [namespace, otherNamespaceOf(namespace)].some((each) => text.includes(`${each}/${app}`));
}

/** Whether the app's row in `list` is marked as needing attention. */
export function isMarked(list: Message, namespace: string, app: string): boolean {
  return list.text.includes(`${namespace}/${app} !`);
}

export function isAlarming({ state }: Message): boolean {
  return state === 'warning' || state === 'failure';
}

export function isRefusal({ text, state }: Message): boolean {
  return state !== 'success' && (/^\W*Can’t (?!tell)/.test(text) || text.includes('Nothing was changed'));
}

/** Whether the to-do list has no item, and nothing to press. */
export function isEmpty({ text, buttons }: Message): boolean {
  return !/^.*\d+ items? needs? attention/.test(text) && buttons.every((each) => each === 'Details');
}

export function namesSecret(line: string, name: string): boolean {
  return new RegExp(`\\bSecrets? (\\S+/)?${name}(?![\\w-])`).test(line);
}

export function titleOf({ text }: Message): string {
  return text.split('\n', 1)[0];
}

/** Every generated key is in capitals, with an underscore. */
export function keysIn(text: string): readonly string[] {
  return text.match(/\b[A-Z]+(?:_[A-Z]+)+\b/g) ?? [];
}
