/** Describes a failure for the developer who has to fix it. */

import { stringify } from 'yaml';
import { contentsOf } from './generate/contents.ts';
import { describeHistory } from './generate/history.ts';
import { describeApp } from './generate/variants.ts';
import type { Failure, HistoryFinding } from './judge/judge.ts';
import type { Message } from './run/chat.ts';
import type { Chronicle } from './run/history/play.ts';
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
  previewed,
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
    ...(previewed
      ? [
          '\n== The preview',
          ...[...previewed.questions, previewed.result].map(show),
          `== It changed: ${JSON.stringify(previewed, ['written', 'emptied', 'restarted'])}`,
        ]
      : []),
  ].join('\n');
}

/** The fault, the message that shows it, and the command that plays its history again. */
export function summarizeFinding({ fault, message, chronicle }: HistoryFinding): string {
  return `${fault}\n  npm run homelabs -- --replay '${describeHistory(chronicle.history)}'\n${message.text}`;
}

/** Every step with its answer, and the cards as they are at the end. */
export function describeChronicle({ history, requests, closing, cards, state }: Chronicle): string {
  return [
    `\n== ${describeHistory(history)}`,
    ...[...requests.flatMap(({ steps, afterwards }) => [...steps, ...afterwards]), ...closing].map(
      ({ name, isDryRun, answer }) => show({ ...answer, origin: isDryRun ? `${name} (as a dry run)` : name }),
    ),
    `\n== At the end: ${JSON.stringify(state)}`,
    ...cards.map(show),
  ].join('\n');
}

function describeLook(when: string, { truth, status, list, todo, home, alerts }: Look): readonly string[] {
  return [`\n== ${when}: ${JSON.stringify(truth)}`, ...[status, list, todo, home, ...alerts].map(show)];
}

function show({ origin, text }: Pick<Message, 'origin' | 'text'>): string {
  return `> ${origin}\n${text}`;
}
