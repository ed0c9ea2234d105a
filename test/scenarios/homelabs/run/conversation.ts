/** Takes a command or a button to its result, as a user who agrees to every question. */

import { awaitedWrite, type Chat, type Message } from './chat.ts';

export interface Conversation {
  readonly questions: readonly Message[];
  readonly result: Message;
}

const agrees = /^(Run anyway|Run this plan|Rotate \d|Add the leak|Confirm replacement|Yes, it is new)/;

const maxQuestions = 6;

/** `write` makes the write that a request waits for. If it returns false, the request is left waiting. */
export async function converse(
  chat: Chat,
  first: Message,
  write: (path: string, request: Message) => boolean,
): Promise<Conversation> {
  const questions: Message[] = [];
  let message = first;
  for (let label; questions.length < maxQuestions; message = await chat.press(message, label)) {
    label = message.buttons.find((each) => agrees.test(each));
    if (label === undefined) break;
    questions.push(message);
  }
  const awaited = awaitedWrite.exec(message.text)?.[1];
  if (awaited === undefined || !write(awaited, message)) return { questions, result: message };
  return { questions, result: await confirmVersion(chat, message) };
}

/** Tells a request that waits for a write that the new version is the user's own, and returns its result. */
export async function confirmVersion(chat: Chat, request: Message): Promise<Message> {
  const yesOf = ({ buttons }: Message): string | undefined => buttons.find((each) => each.startsWith('Yes'));
  const isOver = ({ state }: Message): boolean => state !== 'working' && state !== 'waiting';
  const label = 'I wrote it another way';
  if (request.buttons.includes(label)) await chat.press(request, label);
  const question = await chat.until(request, (now) => isOver(now) || yesOf(now) !== undefined);
  const yes = yesOf(question);
  if (yes !== undefined) await chat.press(question, yes);
  return chat.until(request, isOver);
}
