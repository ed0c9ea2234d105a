/** Describes a failure for the developer who has to fix it. */

import { stringify } from 'yaml';
import { contentsOf } from './generate/contents.ts';
import { describeApp } from './generate/variants.ts';
import type { Failure } from './judge/judge.ts';
import type { Message } from './run/chat.ts';
import type { Look, Story } from './run/play.ts';

/** The fault, and the command that plays its homelab again. */
export function summarize({ fault, story: { homelab, app } }: Failure): string {
  const apps = homelab.apps.map(describeApp).join('; ');
  return `${fault} (${app.name})\n  npm run homelabs -- --rules ${fault[0]} --replay '${apps}'`;
}

export function describeFailure(failure: Failure): string {
  return `\n${summarize(failure)}\n${describeStory(failure.story)}`;
}

/** The manifests with every mistake, and what the bot said. */
export function describeStory({
  homelab,
  first,
  action,
  last,
  ending,
  presses,
  rounds,
  unanswered,
}: Story): string {
  const { objects, vault } = contentsOf(homelab, 'after');
  return [
    ...objects.map((each) => `---\n${stringify(each, { aliasDuplicateObjects: false }).trimEnd()}`),
    ...Object.entries(vault).map(([path, values]) => `# kv/${path}: ${Object.keys(values).join(', ')}`),
    ...describeLook('After the mistakes', first),
    ...(action
      ? ['\n== The action', ...[...action.earlier, ...action.questions, action.result].map(show)]
      : []),
    ...(last ? describeLook('After the actions and events', last) : []),
    ...ending.filter(({ text }) => text !== action?.result.text).map(show),
    ...presses.map(show),
    ...rounds.flatMap(({ todo, holders, step, answers }) => [
      `\n== Following the list: ${JSON.stringify(holders)}`,
      show(todo),
      `-- ${step ?? 'The end'}`,
      ...answers.map(show),
    ]),
    ...(unanswered
      ? [
          `\n== Before the last command: ${JSON.stringify(unanswered.before)}`,
          ...unanswered.answers.map(show),
          `== After it: ${JSON.stringify(unanswered.after)}`,
        ]
      : []),
  ].join('\n');
}

function describeLook(when: string, { truth, status, list, todo, home, alerts }: Look): readonly string[] {
  return [`\n== ${when}: ${JSON.stringify(truth)}`, ...[status, list, todo, home, ...alerts].map(show)];
}

function show({ origin, text }: Pick<Message, 'origin' | 'text'>): string {
  return `> ${origin}\n${text}`;
}
