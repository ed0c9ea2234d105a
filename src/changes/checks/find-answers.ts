/** Asks about keys with the facts that a rotation has, for a command that plans none. */

import { fallBackTo } from '../../core/async/interruption.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { KeyAnswer } from '../../keys/answer/answer.ts';
import { type AnswerPorts, answersAt, type KeysOfPath } from '../../keys/answer/read.ts';
import type { DatabaseContext } from '../delivery/plan/database-trust.ts';
import { findDatabaseUsage } from '../delivery/plan/database-usage.ts';

/** Answers without the databases if they can't be listed. */
export async function findAnswers(
  context: DatabaseContext & AnswerPorts,
  secret: KeysOfPath,
  keys: readonly KeyName[],
): Promise<readonly KeyAnswer[]> {
  const { secretSync, call } = context;
  const change = { readers: secretSync.readersOf(secret.path), path: secret.path, keys };
  const databases = await findDatabaseUsage(context, change, call).catch(fallBackTo(undefined, call));
  return answersAt(context, { ...secret, databases }, keys);
}
