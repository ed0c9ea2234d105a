/** Estimates how many questions `init` has left. */

import type { SecretKey, TextKey } from './answers.ts';

export type QuestionName = TextKey | SecretKey | 'review';

/** Whether each of these questions is likely to be asked. */
export type Expectations = Partial<Readonly<Record<QuestionName, boolean>>>;

const order: readonly QuestionName[] = [
  'store',
  'vault',
  'location',
  'chart',
  'image',
  'chartRevision',
  'vaultCa',
  'createSecret',
  'botToken',
  'appToken',
  'alertmanager',
  'administrators',
  'alerts',
  'worker',
  'review',
  'pullRequests',
  'gitHost',
  'git',
  'gitToken',
  'gitAppId',
  'gitAppInstallation',
  'gitAppKey',
  'gitAccounts',
  'write',
  'setUpVault',
  'vaultWrite',
];

export class Countdown {
  #expected: Expectations | undefined;
  #position = -1;

  expect(questions: Expectations): void {
    this.#expected = { ...this.#expected, ...questions };
  }

  /** Moves on to a question, and returns the expected ones after it. Undefined if the command expects none at all. */
  advance(name: QuestionName | undefined): readonly QuestionName[] | undefined {
    if (name !== undefined) this.#position = order.indexOf(name);
    const expected = this.#expected;
    return expected && order.slice(this.#position + 1).filter((each) => expected[each]);
  }
}
