/** The stored state of a wait for a person's write, and the names of the answers to it. */

import { z } from 'zod';
import { VaultPath } from '../../core/names/names.ts';

export const EntryProgress = z.strictObject({
  /** The new versions that may be this request's. */
  seen: z.array(z.strictObject({ path: VaultPath, version: z.int() })),
  /** Set while the message asks about `seen`. It identifies those versions, so that an answer fits no later one. */
  question: z.string().optional(),
  /** Set once `seen` is taken, to what shows that they are this request's. */
  evidence: z.enum(['receipt', 'answer', 'none']).optional(),
});

export type EntryProgress = z.infer<typeof EntryProgress>;

export interface WaitingState {
  readonly target: string;
  readonly mount: string;
  readonly entry?: EntryProgress | undefined;
}

/** `written` skips the wait for a receipt. */
export type EntryAnswer = 'cancel' | 'written' | `${'yes' | 'no'}-${string}`;

/** An answer is stored like a cancellation (engine/cancellation.ts), under this subject. */
export function subjectOfAnswer({ target }: Pick<WaitingState, 'target'>, answer: EntryAnswer): string {
  return answer === 'cancel' ? target : `answer ${answer}`;
}
