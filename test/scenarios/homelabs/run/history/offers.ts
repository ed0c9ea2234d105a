/** Finds the steps that a message offers: its buttons, its commands, and what it asks for outside Slack. */

import { commands } from '../../../../../commands/index.ts';
import { withShownName } from '../../../../../src/core/cards/command-names.ts';
import { isReadOnly } from '../../../../../src/interfaces/dispatcher/command.ts';
import { unpackCommand } from '../../../../../src/interfaces/slack/render/button-value.ts';
import { buttonsOf } from '../../../bot/ask.ts';
import type { Message } from '../chat.ts';

/** What only a person can do, by the text that asks for it. */
const outside = {
  'approve by comment': /\/approve \w+/,
  'enter on the page': /http:\/\/127\.0\.0\.1:\d+\/value\/[\w-]+/,
  undelete: /kv undelete .*-versions=(\d+)/,
  'roll back': /kv rollback .*-version=(\d+)/,
  'write in Vault': /(?:chatelaine write|kv patch) .*/,
  merge: /Open pull request #(\d+)/,
};

export type Offer =
  | {
      readonly kind: 'command';
      /** Without `/secret`. */
      readonly line: string;
      /** Undefined if the command is in the text. */
      readonly label?: string;
      readonly isQuery: boolean;
    }
  | { readonly kind: 'form'; readonly line: string; readonly label: string }
  | { readonly kind: keyof typeof outside; readonly line: string; readonly argument: string };

function command(text: string, label?: string): Offer {
  const shown = withShownName(text);
  const found = commands.find(({ name }) => `${shown} `.startsWith(`${withShownName(name)} `));
  const isQuery = found === undefined || isReadOnly(found) || text.endsWith('--help');
  return { kind: 'command', line: shown.replace(/^secret /, ''), label, isQuery };
}

/** A word in capitals is for the person to fill in, and so is the secret after a bare command. */
const hasBlank = (line: string): boolean => /\b[A-Z]+\b(?!-)|^secret (?!todo|list)[\w-]+$/.test(line);

/** In the order in which a person would try them: what the text asks of them, the buttons, and the commands in the text. */
export function offersOf({ entry, text }: Message): readonly Offer[] {
  // The commands in a help text are examples.
  if (entry === undefined || text.startsWith('/secret ')) return [];
  const [shown = ''] = text.split(/(?<=\[Details\])/);
  const [asked, pulls] = [true, false].map((isFirst) =>
    Object.entries(outside).flatMap(([kind, pattern]) => {
      const [line, argument = line] = pattern.exec(shown) ?? [];
      return line === undefined || isFirst === (kind === 'merge') ? [] : [{ kind, line, argument } as Offer];
    }),
  );
  const buttons = buttonsOf(entry).flatMap(({ action_id: id, value, text: { text: label } }): Offer[] => {
    // The form of a review only asks for a reason.
    if (label.startsWith('I reviewed')) return [command(`${unpackCommand(value)} --reason reviewed`)];
    if (id.startsWith('form:')) return [{ kind: 'form', line: unpackCommand(value), label }];
    return id.startsWith('run:') ? [command(unpackCommand(value), label)] : [];
  });
  const written = [...JSON.stringify(entry.blocks).matchAll(/`(?:\\n)?\/(secret (?:[^`\\]|\\")+)(?:\\n)?`/g)]
    .map(([, line]) => line.replaceAll('\\"', '"'))
    .filter((line) => !hasBlank(line))
    .map((line) => command(line));
  const all = [...asked, ...buttons, ...written, ...pulls];
  return all.filter((each, at) => all.findIndex(({ line }) => line === each.line) === at);
}

export function nameOf(offer: Offer): string {
  return 'argument' in offer ? offer.kind : (offer.label ?? `/secret ${offer.line}`);
}
