/** Gets the Slack app's two tokens from the environment or the person. They are only kept in memory. */

import { capitalise } from '../../core/cards/card.ts';
import { findWrongSlackShape, type SlackTokenKind, slackTokens } from '../../core/token-shapes.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { slackAppLink } from '../../setup/slack-app.ts';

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
    where: 'On the app’s page, open “OAuth & Permissions”, and install the app to your workspace.',
  },
  app: {
    variable: 'SLACK_APP_TOKEN',
    where:
      'Open “Basic Information”, then “App-Level Tokens”, and generate a token with the scope connections:write.',
  },
} as const;

/** Asks until Slack accepts both tokens. */
export async function obtainTokens(source: TokenSource): Promise<SlackTokens> {
  if (!source.env[kinds.bot.variable])
    source.write(
      `\nOpen this link to create the Slack app, unless you already have it:\n\n${slackAppLink()}\n\nIf Slack shows an empty manifest, paste the output of: chatelaine docs manifests/slack/app-manifest.yaml\n`,
    );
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
