/** The wording of `chatelaine try`, apart from its alerts. */

import { botCommand, type CommandName } from '../../core/cards/bot-command.ts';
import type { Card, Inline } from '../../core/cards/card.ts';
import type { Actor } from '../../core/names/names.ts';
import type { Invocation } from '../../interfaces/dispatcher/command.ts';
import { typedCommand } from '../../interfaces/dispatcher/help.ts';
import { isDryRun } from '../../interfaces/dispatcher/plan/flags.ts';
import { worksReadOnly } from '../../interfaces/terminal/read-only-commands.ts';
import { quoteForShell } from '../../interfaces/terminal/shell-commands.ts';
import { formatCommand } from '../../process.ts';
import { showVaultStatus } from '../../workflows/todo/outages.ts';
import { describeAccess, withMoreLines } from '../own-login/cards.ts';
import { isForOwnLogin } from '../own-login/supported.ts';
import type { Assumptions } from '../read-only/answers.ts';
import { codeLifetimeMs, type GuessResult, maxWrongGuesses, type PairingFailure } from './pairing.ts';

export const oneAddressLine =
  'A trial only sees one address. If Vault has other nodes, their state may be different.';

export function startCard(assumed: Assumptions): Card {
  return {
    state: 'info',
    title: 'Starting a trial of the bot, with nothing installed',
    lines: describeAccess(assumed),
  };
}

export const slackUnreachable: Card = {
  state: 'warning',
  title: 'Can’t connect to Slack yet, so commands won’t arrive',
  lines: ['The trial keeps trying. Check that your network allows WebSocket connections.'],
};

export function pairingCard(code: string): Card {
  return {
    state: 'waiting',
    title: `In any Slack conversation, type: /secret pair ${code}`,
    lines: [
      `The trial will only obey the person who types this. The code expires in ${codeLifetimeMs / 60_000} minutes.`,
    ],
  };
}

export const pairingFailures: Readonly<Record<PairingFailure, string>> = {
  expired: 'The code has expired.',
  'too-many-guesses': `Someone typed ${maxWrongGuesses} wrong codes in Slack, so the code no longer works.`,
};

export function guessCard(result: Exclude<GuessResult, 'paired'>): Card {
  return { ...notPaired, title: result === 'wrong' ? 'That isn’t the code' : 'That code no longer works' };
}

export const notPaired: Card = {
  state: 'failure',
  isQuiet: true,
  title: 'This trial isn’t paired with anyone yet',
  lines: [
    ['If it is yours, follow the instructions in the terminal that runs ', { code: 'chatelaine try' }, '.'],
  ],
};

export function notYours(person: Actor): Card {
  return {
    state: 'failure',
    isQuiet: true,
    title: 'This is a trial for one person',
    lines: [['It only obeys ', { person }, '. Nothing was changed.']],
  };
}

export function pairedCard({ name }: Actor): Card {
  return {
    state: 'success',
    title: `Paired with @${name}`,
    lines: [
      'In Slack, try /secret list. Keep this terminal open, because you confirm each change here. To end the trial, press Ctrl-C.',
    ],
  };
}

export function welcomeCard(assumed: Assumptions): Card {
  return {
    state: 'info',
    title: 'Chatelaine is running on your laptop, as a trial',
    lines: [
      ...describeAccess(assumed),
      ['To look around, run ', ...anyOf('secret list', 'secret status', 'secret todo'), '.'],
      [
        'To change a secret, run ',
        ...anyOf('secret rotate', 'secret sync', 'secret undo', 'secret revoked'),
        ', and confirm in your terminal.',
      ],
      'Results and seal alerts come as direct messages.',
    ],
    actions: [{ label: 'List secrets', command: botCommand('secret list') }, showVaultStatus],
  };
}

function anyOf(...names: readonly CommandName[]): readonly Inline[] {
  const separator = (index: number): string => (index === names.length - 1 ? ' or ' : ', ');
  return names.flatMap((name, index) => [index === 0 ? '' : separator(index), botCommand(name)]);
}

/** The CLI's line repeats only the secret and its keys, because other arguments may be text that wasn't checked. */
export function notOffered({ command, rawArgs }: Invocation, context: string): Card {
  const { target, properties, scopes } = rawArgs;
  const keys = command.name === 'secret new' ? undefined : properties;
  const names = {
    ...(target && { target, ...(keys && { properties: keys }) }),
    ...(scopes && { scopes: ['NAME'] }),
  };
  const line = `${formatCommand(typedCommand(command, names).command)} --context ${quoteForShell(context)}`;
  const inCli = ['run this in another terminal: ', { code: line }];
  const needsBot = [
    'This needs the installed bot. To install it, run ',
    { code: 'chatelaine init' },
    ' in your GitOps repository.',
  ];
  const lines =
    command.name === 'secret new'
      ? [needsBot, ['If an ExternalSecret is only waiting for its values, ', ...inCli]]
      : [worksInCli({ command, rawArgs }) ? ['The CLI can do it, so ', ...inCli] : needsBot];
  return {
    state: 'failure',
    isQuiet: true,
    title: 'That isn’t part of the trial, so nothing was changed',
    lines,
  };
}

function worksInCli({ command, rawArgs }: Invocation): boolean {
  const isQuery = rawArgs['set'] === undefined && worksReadOnly(command.name, isDryRun(rawArgs));
  return isQuery || isForOwnLogin(command.name, rawArgs);
}

export const confirmInTerminal: Card = {
  state: 'waiting',
  title: 'Confirm this in your terminal',
  lines: [
    'A trial uses your own Vault login, so Slack alone can’t change anything. The result will be a direct message.',
  ],
};

export const changeIsOpen: Card = {
  state: 'failure',
  isQuiet: true,
  title: 'Another change is still open in your terminal',
  lines: ['A trial makes one change at a time. Send this command again when that one has ended.'],
};

export function askedInSlack({ actor, command, rawArgs }: Invocation & { readonly actor: Actor }): Card {
  return { state: 'info', title: `@${actor.name} asked in Slack: ${typedCommand(command, rawArgs).command}` };
}

const notWatchedLine =
  'Nothing watches the app after this result. The installed bot would report a later crash.';

/** For the result of an operation. */
export function notWatched(card: Card): Card {
  return card.state === 'working' ? card : withMoreLines(card, [notWatchedLine]);
}

export function readyForMore(hadOperation: boolean): Card {
  return {
    state: 'info',
    title: 'Waiting for the next command from Slack',
    lines: hadOperation ? [notWatchedLine] : [],
  };
}

export function notDelivered({ title }: Card): Card {
  return { state: 'warning', title: ['This message didn’t reach Slack: ', title].flat() };
}

export const endedByBot: Card = {
  state: 'info',
  title: 'The bot is installed, so the trial has ended',
  lines: ['Both would have shared the Slack app’s commands. From now on, use the installed bot.'],
};

export const endedByPerson: Card = {
  state: 'info',
  title: 'The trial has ended, and nothing watches Vault now',
  lines: [
    'The installed bot adds alerts at all hours, new secrets by pull request, schedules, freezes, and access for your team. It has its own Vault login, which can’t read secrets.',
    [
      'To install it, run ',
      { code: 'chatelaine init' },
      ' in your GitOps repository. You can use the same Slack app and tokens.',
    ],
  ],
};

export const notStarted: Card = { state: 'info', title: 'The trial didn’t start, and nothing was changed' };
