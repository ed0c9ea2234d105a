/** Carries out an app's action, as a user who agrees to every question. */

import { pathOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { workloadNamesOf } from '../generate/workloads.ts';
import type { Chat, Message } from './chat.ts';
import { refresh } from './deploy.ts';
import type { Mocks } from './world.ts';

export interface Conversation {
  readonly questions: readonly Message[];
  readonly result: Message;
}

const maxQuestions = 6;

export async function act(
  mocks: Mocks,
  chat: Chat,
  namespace: string,
  app: App,
): Promise<Conversation | undefined> {
  const { vault, kubernetes } = mocks;
  const path = pathOf(namespace, app);
  const first = vault.read(path)?.data[app.key];
  if (app.newValue === 'bad') {
    const crashes = (values: Readonly<Record<string, string>>): boolean => {
      const bad = vault.read(path)?.data[app.key];
      return bad !== first && Object.values(values).some((value) => value.includes(String(bad)));
    };
    for (const name of workloadNamesOf(app)) kubernetes.setBehavior(`${namespace}/${name}`, { crashes });
  }
  const enter = (where: string): void =>
    void vault.write(where, { ...vault.read(where)?.data, [app.key]: `entered-for-${app.name}` }, 'ada');
  if (app.action === 'none') return undefined;
  if (app.action === 'write in Vault') {
    enter(path);
    await refresh(mocks, namespace, app.name);
    return undefined;
  }
  const onFiles = app.files === 'read once' ? 'Restart after every change' : 'Rely on the mounted file';
  const agrees = new RegExp(`^(Run anyway|Rotate \\d|${onFiles})`);
  const questions: Message[] = [];
  let message = await chat.ask(`${app.action} ${namespace}/${app.name} ${app.key}`);
  for (let label; questions.length < maxQuestions; message = await chat.press(message, label)) {
    label = message.buttons.find((each) => agrees.test(each));
    if (label === undefined) break;
    questions.push(message);
  }
  const awaited = /waiting for someone to write kv\/(\S+)/.exec(message.text)?.[1];
  if (awaited === undefined) return { questions, result: message };
  enter(awaited);
  return { questions, result: await confirmVersion(chat, message) };
}

/** Tells a request that waits for a write that the new version is the user's own, and returns its result. */
async function confirmVersion(chat: Chat, request: Message): Promise<Message> {
  const yesOf = ({ buttons }: Message): string | undefined => buttons.find((each) => each.startsWith('Yes'));
  const isOver = ({ state }: Message): boolean => state !== 'working' && state !== 'waiting';
  await chat.press(request, 'I wrote it another way');
  const question = await chat.until(request, (now) => isOver(now) || yesOf(now) !== undefined);
  const yes = yesOf(question);
  if (yes !== undefined) await chat.press(question, yes);
  return chat.until(request, isOver);
}
