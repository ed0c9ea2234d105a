/** Gets the Slack app's two tokens from the environment or the person. They are only kept in memory. */

import { capitalise } from '../../core/cards/card.ts';
import { findWrongSlackShape, type SlackTokenKind, slackTokens } from '../../core/token-shapes.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { slackAppSteps } from '../../setup/slack-app.ts';

export interface SlackTokens {
  readonly bot: string;
  readonly app: string;
}

interface TokenSource {
  readonly env: NodeJS.ProcessEnv;
  readonly questions: Pick<Questions, 'show' | 'askHidden'>;
  /** Prints a text as it is. */
  readonly write: (text: string) => void;
  /** Asks Slack about the tokens. */
  readonly findProblem: (bot: string, app?: string) => Promise<string | undefined>;
}

const kinds = {
  bot: {
    variable: 'SLACK_BOT_TOKEN',
    where: 'The bot token is also on the app’s page, under “OAuth & Permissions”.',
  },
  app: {
    variable: 'SLACK_APP_TOKEN',
    where:
      'Unless Slack has shown it, open “Basic Information”, then “App-Level Tokens”, and generate a token with the scope connections:write.',
  },
} as const;

/** Asks until Slack accepts both tokens. */
export async function obtainTokens(source: TokenSource): Promise<SlackTokens> {
  if (!source.env[kinds.bot.variable]) source.write(`\n${slackAppSteps()}\n`);
  const bot = await obtainToken(source, 'bot', (token) => source.findProblem(token));
  const app = await obtainToken(source, 'app', (token) => source.findProblem(bot, token));
  return { bot, app };
}

async function obtainToken(
  { env, questions }: TokenSource,
  kind: SlackTokenKind,
  askSlack: (token: string) => Promise<string | undefined>,
): Promise<string> {
  const { name, prefix } = slackTokens[kind];
  const { variable, where } = kinds[kind];
  for (let exported = env[variable] || undefined; ; exported = undefined) {
    const question = `${where} Paste the ${name} (${prefix}…). It won’t be shown or stored.`;
    const text = (exported ?? (await questions.askHidden(question)) ?? '').trim();
    const problem = findWrongSlackShape(kind, text) ?? (await askSlack(text));
    const what = exported === undefined ? `that ${name}` : `the ${name} in ${variable}`;
    if (problem === undefined) {
      questions.show({ state: 'success', title: `Slack accepted ${what}` });
      return text;
    }
    questions.show({ state: 'failure', title: `Can’t use ${what}`, lines: [capitalise(problem)] });
  }
}
