/** Times a command that must succeed. */

import type { Chat } from '../../../real/pods/chat.ts';

/** Returns the milliseconds from the command until its message is green. Throws if it gets another result. */
export async function timeCommand(chat: Chat, command: string): Promise<number> {
  const began = performance.now();
  const { state, text } = await chat.ask(command);
  if (state !== 'success') throw new Error(`${command} didn't succeed:\n${text}`);
  return performance.now() - began;
}

/** Returns the milliseconds from the command until its message says that the new pods are running. */
export async function timeUntilRunning(chat: Chat, command: string): Promise<number> {
  const began = performance.now();
  const answer = await chat.send(command);
  await answer.until('running pods', ({ text }) => text.includes('The new pods are running'));
  return performance.now() - began;
}
