/** The wording of `chatelaine try`, apart from its alerts. */

import { botCommand, type CommandName } from '../../core/cards/bot-command.ts';
import type { Card, Inline, Text } from '../../core/cards/card.ts';
import { withShownName } from '../../core/cards/command-names.ts';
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

export const sharedAppQuestion =
  'Something else is connected to this Slack app, or was until a moment ago. If that is another bot, Slack would send each command to either of you. Continue anyway?';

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
  'too-many-guesses': `Slack has received ${maxWrongGuesses} wrong codes, so the code no longer works.`,
};

export function guessCard(result: Exclude<GuessResult, 'paired'>): Card {
  const [title, next] =
    result === 'wrong'
      ? ['That isn’t the code', 'Copy the command from your terminal, and send it again.']
      : ['That code no longer works', 'Your terminal offers a new one.'];
  return { ...notPaired, title, lines: [next] };
}

export const notPaired: Card = {
  state: 'failure',
  isQuiet: true,
  title: 'This trial isn’t paired with anyone yet',
  lines: [
    [
      'If the trial is yours, follow the instructions in the terminal that runs ',
      { code: 'chatelaine try' },
      '.',
    ],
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

const commandLines: readonly Text[] = [
  ['To look around, run ', ...anyOf('secret list', 'secret status', 'secret todo'), '.'],
  [
    'To change a secret, run ',
    ...anyOf('secret rotate', 'secret sync', 'secret undo', 'secret revoked'),
    ', and confirm in your terminal.',
  ],
];

/** The usual card lists commands that a trial would refuse. */
export function unknownInTrial(usual: Card): Card {
  return { ...usual, lines: commandLines, actions: [] };
}

export function welcomeCard(assumed: Assumptions): Card {
  return {
    state: 'info',
    title: 'Chatelaine is running on your laptop, as a trial',
    lines: [...describeAccess(assumed), ...commandLines, 'Results and seal alerts come as direct messages.'],
    actions: [{ label: 'List secrets', command: botCommand('secret list') }, showVaultStatus],
  };
}

function anyOf(...names: readonly CommandName[]): readonly Inline[] {
  const separator = (index: number): string => (index === names.length - 1 ? ' or ' : ', ');
  return names.flatMap((name, index) => [index === 0 ? '' : separator(index), botCommand(name)]);
}

/** Repeats no argument, because one of them may be a value. `flags` choose the trial's cluster. */
export function notOffered({ command, rawArgs }: Invocation, flags: readonly string[]): Card {
  const line = [formatCommand(`/${command.name}`), ...flags.map(quoteForShell)].join(' ');
  const inCli = ['run ', { code: line }, ' in another terminal, with the same arguments.'];
  const needsBot = [
    'This needs the installed bot. To install it, run ',
    { code: 'chatelaine init' },
    ' in your GitOps repository.',
  ];
  const advice: Readonly<Record<string, readonly Text[]>> = {
    'secret new': [needsBot, ['If an ExternalSecret is only waiting for its values, ', ...inCli]],
    'secret set': [
      [
        'To replace a vendor’s token, use ',
        botCommand('secret rotate'),
        ', which asks for it in your terminal.',
      ],
      ['For any other value, ', ...inCli, ' It asks for the value too.'],
      'If you have typed a value here, Slack has seen it, so get a new one.',
    ],
  };
  return {
    state: 'failure',
    isQuiet: true,
    title: 'That isn’t part of the trial, so nothing was changed',
    lines: advice[command.name] ?? [
      worksInCli({ command, rawArgs }) ? ['The CLI can do it, so ', ...inCli] : needsBot,
    ],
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

export const questionIsOpen: Card = { state: 'waiting', title: 'Your terminal is asking what to do next' };

export const enterInTerminalLine =
  'In a trial, run this without --dry-run, and enter the new value in your terminal.';

export const changeIsOpen: Card = {
  state: 'failure',
  isQuiet: true,
  title: 'Another change is still open in your terminal',
  lines: [
    'A trial makes one change at a time. Answer any question in the terminal, or wait for the result, and then send this command again.',
  ],
};

export function askedInSlack({ actor, command, rawArgs }: Invocation & { readonly actor: Actor }): Card {
  return {
    state: 'info',
    title: `@${actor.name} asked in Slack: /${withShownName(typedCommand(command, rawArgs).line)}`,
  };
}

const nothingWatches =
  'Nothing watches the app after this result. The installed bot would report a later crash.';

/** For the result of an operation. */
export function notWatched(card: Card): Card {
  return card.state === 'working' ? card : withMoreLines(card, [nothingWatches]);
}

export function readyForMore(hadOperation: boolean): readonly Card[] {
  const titles = [...(hadOperation ? [nothingWatches] : []), 'Waiting for the next command from Slack'];
  return titles.map((title) => ({ state: 'info', title }));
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
