/** Runs `chatelaine try` in a real terminal, which `script` from util-linux provides, and talks to it in the mock Slack. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { app, channels, people } from '../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../playground/slack/stand-in.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';
import { type Answered, ask, cardsOf, nextCard } from '../scenarios/bot/ask.ts';
import { untilPasses } from './until.ts';

export interface TrialOptions {
  /** The shell command that starts the CLI. */
  readonly program: string;
  readonly slack: SlackStandIn;
  /** The home and working directory. */
  readonly home: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly deadlineMs?: number;
}

export const slackTokens = { SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken };

export type TrialDriver = ReturnType<typeof startTrial>;

export function startTrial({ program, slack, home, env, deadlineMs = 90_000 }: TrialOptions) {
  const child = spawn('script', ['-qefc', `stty cols 120; exec ${program} try`, '/dev/null'], {
    cwd: home,
    env: { PATH: process.env['PATH'], HOME: home, SHELL: '/bin/sh', SLACK_API_URL: slack.apiUrl, ...env },
  });
  const exited = once(child, 'exit').then(([code]) => code as number);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk) => (output += chunk));
  const screen = () => stripVTControlCharacters(output).replaceAll('\r', '');
  let read = 0;

  /** Waits for output that is new since the last wait, and returns it. */
  async function shows(pattern: RegExp): Promise<string> {
    await untilPasses(() => assert.match(screen().slice(read), pattern), deadlineMs);
    const text = screen().slice(read);
    const match = pattern.exec(text) ?? assert.fail(text);
    read += match.index + match[0].length;
    return text;
  }
  const type = (text: string) => void child.stdin.write(text);
  /** Waits for a question's prompt. */
  const asks = (question: RegExp) => shows(new RegExp(`${question.source}.*?\\n> `, 's'));
  const say = (line: string, as: string = people.admin) =>
    ask({ slack }, line, { as, channel: channels.platform, deadlineMs });
  const code = async () => /pair ([a-z]{8})/.exec(await shows(/pair [a-z]{8}/))?.[1] ?? '';
  return {
    screen,
    shows,
    asks,
    type,
    say,
    code,
    exited,
    async answer(question: RegExp, text: string): Promise<string> {
      const shown = await asks(question);
      type(`${text}\r`);
      return shown;
    },
    pair: async (): Promise<Answered> => say(`/secret pair ${await code()}`),
    /** Call this before the action. The result waits for a new message with this text. */
    expectMessage(about: string): () => Promise<Answered> {
      const next = nextCard({ slack }, { about, deadlineMs });
      return () => next(about);
    },
    chat: () =>
      cardsOf({ slack })
        .toSorted((one, other) => one.ts.localeCompare(other.ts))
        .map((entry) => showEntry(entry, namesOf(slack)))
        .join('\n\n'),
    kill: () => void child.kill('SIGKILL'),
  };
}
