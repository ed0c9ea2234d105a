import { z } from 'zod';
import type { Card, CommandReply } from '../../../../src/core/cards/card.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import { checkArguments } from '../../../../src/interfaces/dispatcher/arguments/check.ts';
import { parseWords } from '../../../../src/interfaces/dispatcher/arguments/parse-words.ts';
import type { RawArguments } from '../../../../src/interfaces/dispatcher/arguments/raw.ts';
import { type Command, defineCommand } from '../../../../src/interfaces/dispatcher/command.ts';
import type {
  Choice,
  ChoicesRequest,
  Dispatcher,
  DispatchRequest,
  ParseResult,
} from '../../../../src/interfaces/dispatcher/dispatcher-interface.ts';

const kinds = ['password', 'hex', 'uuid'] as const;

/** A command with a field of every kind. */
export const rotate = defineCommand({
  name: 'secret rotate',
  notDone: () => '/secret rotate was not run',
  summary: 'Make a new value',
  examples: ['secret rotate media/jellyfin api-key'],
  permission: 'rotate',
  writes: true,
  positional: ['target', 'properties'],
  args: z.object({
    target: z
      .string()
      .regex(/^[a-z/-]+$/)
      .meta({ title: 'Secret', description: 'namespace/name', field: 'target' }),
    properties: z.array(z.string()).default([]).meta({ title: 'Properties', field: 'property' }),
    length: z.number().int().min(8).max(128).optional().meta({ title: 'Length' }),
    kind: z.enum(kinds).optional().meta({ title: 'Kind' }),
    restart: z.boolean().optional().meta({ title: 'Restart' }),
    reason: z.string().max(200).optional().meta({ title: 'Reason' }),
  }),
  handler: async () => ({}),
});

export const list = defineCommand({
  name: 'secret list',
  notDone: () => '/secret list was not run',
  summary: 'All secrets',
  examples: ['secret list'],
  permission: 'read',
  writes: false,
  positional: ['namespace'],
  args: z.object({ namespace: z.string().optional() }),
  handler: async () => ({}),
});

export interface FakeDispatcher extends Dispatcher {
  readonly requests: DispatchRequest[];
  readonly readings: { readonly words: readonly string[]; readonly actor: Actor }[];
  onRun: (request: DispatchRequest) => Promise<CommandReply>;
  onChoices: (request: ChoicesRequest) => Promise<readonly Choice[]>;
  onHome: (actor: Actor) => readonly Card[];
  readonly openHomes: Map<string, string>;
}

/** Parses with the commands' schemas like the real one, and runs what a test provides. */
export function fakeDispatcher(): FakeDispatcher {
  const commands: readonly Command[] = [rotate, list];
  const fake: FakeDispatcher = {
    commands,
    requests: [],
    readings: [],
    onRun: async (request) => ({
      card: { state: 'success', title: `ran ${JSON.stringify(request.rawArgs)}` },
    }),
    onChoices: async () => [],
    onHome: ({ name }) => [{ state: 'success', title: `Nothing waits for ${name}` }],
    openHomes: new Map(),
    parse(words, actor) {
      fake.readings.push({ words, actor });
      const command = commands.find(({ name }) => words.join(' ').startsWith(name));
      if (command === undefined) {
        return {
          kind: 'answer',
          card: { state: 'failure', title: `Unknown command ${words.join(' ')}` },
        };
      }
      return parseRawArgs(command, parseWords(command, words.slice(2)).rawArgs);
    },
    receive: async ({ command, rawArgs, actor, replyTo, deliveryId }) => ({
      requestId: deliveryId,
      actor,
      replyTo,
      asked: { command: command.name, given: rawArgs },
      signal: new AbortController().signal,
      keepAnswer: async () => undefined,
      close: async () => undefined,
      reclaim: async () => undefined,
    }),
    refuse: async () => true,
    resume: async () => ({}),
    parseFields: (command, rawArgs) => parseRawArgs(command, rawArgs),
    async run(request) {
      fake.requests.push(request);
      return fake.onRun(request);
    },
    choices: (request) => fake.onChoices(request),
    linkState: async () => 'open',
    secretNamedIn: (text) => /\bmedia\/[a-z]+\b/.exec(text)?.[0],
    homes: {
      cards: async (actor) => fake.onHome(actor),
      opened: async (person) => void fake.openHomes.set(person, new Date().toISOString()),
      recentlyOpened: async () => [...fake.openHomes].map(([person, since]) => ({ person, since })),
    },
  };
  return fake;
}

function parseRawArgs(command: Command, rawArgs: RawArguments): ParseResult {
  const { problems, missing } = checkArguments(command, rawArgs);
  if (Object.keys(problems).length === 0 && missing.length === 0) return { kind: 'ready', command, rawArgs };
  const why = missing.length > 0 ? `Choose: ${missing.join(', ')}.` : 'Something is not right yet.';
  const card = {
    state: 'failure',
    title: `/${command.name} was not run: ${missing.join(', ')} missing`,
  } as const;
  return { kind: 'ask', command, rawArgs, why, problems, card };
}
