/** Answers requests for help before any configuration is loaded. */

import type { Field } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Command } from '../dispatcher/command.ts';
import { parseCommand } from '../dispatcher/parse.ts';
import { localActor } from './local-actor.ts';
import type { Report } from './result.ts';
import { reportUsage } from './result.ts';

/** Answers help and unknown commands, which need no configuration. Undefined for everything else. */
export function answerWithoutConfiguration(
  commands: readonly Command[],
  words: readonly string[],
): Report | undefined {
  if (words.length === 0) return undefined;
  const find = (): never => {
    throw new ChatelaineError({
      code: 'no-such-secret',
      doing: 'looking for a secret',
      wrong: 'nothing was connected',
      state: 'Nothing changed.',
      next: 'Ask with a configuration.',
    });
  };
  const secretsFor = () => ({ find, identify: find, all: () => [], consumersOf: () => [] });
  const parsed = parseCommand({ commands, secretsFor }, words, localActor('terminal'));
  if (parsed.kind !== 'answer') return undefined;
  const isOverview = words.length === 1 && /^(?:--)?help$/.test(words[0] ?? '');
  if (!isOverview) return reportUsage(parsed.card, parsed.code);
  return reportUsage({ ...parsed.card, fields: [...(parsed.card.fields ?? []), ...terminalOnlyCommands] });
}

/** The commands that exist only in a terminal. */
const terminalOnlyCommands: readonly Field[] = [
  { label: 'init', value: 'Look at your cluster, and write the files that have Flux install Chatelaine' },
  { label: 'init vault', value: 'Let Vault know the bot' },
  { label: 'doctor', value: 'The same as /vault doctor, also before the bot starts' },
  { label: 'migrate', value: 'Review and sign the records of an older release' },
  { label: 'mcp', value: 'Serve the commands to a coding agent, as tools' },
];
