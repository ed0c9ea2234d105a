/** Names the harm of a plan's finding, for the title of its question. */

import type { Surprise, surprises } from './surprises.ts';

type Question = {
  [Code in Surprise['code']]: (typeof surprises)[Code]['is'] extends 'question' ? Code : never;
}[Surprise['code']];

function anyway(harm: string): string {
  return `${harm}. Run it anyway?`;
}

/** `subject` is the object that the finding is about, if there is only one, and the requester may see it. */
const titles: Readonly<Record<Question, (subject: string | undefined) => string>> = {
  'restores-leak': () => anyway('This brings back a leaked value'),
  'restores-invalid': () => anyway('This brings back a value that may no longer work'),
  'removes-key': () => anyway('This removes a key that an app reads'),
  'reverts-encryption-key': () => anyway('This may change an encryption key'),
  'no-way-back': (path = 'this path') => anyway(`Changing ${path} can’t be undone`),
  'drops-working-version': () => anyway('This makes Vault drop a version that is still needed'),
  'drops-encryption-key': () => anyway('This makes Vault drop an old encryption key'),
  'deletes-needed-version': () => anyway('This deletes a version that may still be needed'),
  'read-by-vault': () => anyway('This may leave Vault sealed'),
  'key-caution': () => anyway('The app may not work with a new value'),
  'password-hash': () => anyway('This may replace a password hash'),
  'first-start-password': () => anyway('The app may keep its old password'),
  'half-of-tls-pair': () => anyway('This changes only half of a TLS pair'),
  'same-login': () => anyway('This may lock out another app'),
  'server-not-restarted': () => anyway('The server may refuse the new value'),
  'restarts-anyway': (app = 'An app') => `${app} will restart anyway. Continue?`,
  'other-clusters': () => anyway('This changes the value for other clusters too'),
  undeliverable: () => anyway('The new value may not reach its apps'),
};

export function titleOfSurprise({ code }: Surprise, subjects: readonly string[]): string {
  return titles[code as Question](subjects.length === 1 ? subjects[0] : undefined);
}
