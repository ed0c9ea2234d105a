/** Which requests from Slack get past a trial's dispatcher. */

import { describe, expect, test, vi } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import type { Assumptions } from '../../../../src/app/read-only/answers.ts';
import { confirmInTerminal, notOffered, notPaired, notYours } from '../../../../src/app/try/cards.ts';
import { trialDispatcher } from '../../../../src/app/try/dispatcher.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import type { RawArguments } from '../../../../src/interfaces/dispatcher/arguments/raw.ts';
import type { Invocation } from '../../../../src/interfaces/dispatcher/command.ts';
import type { Dispatcher } from '../../../../src/interfaces/dispatcher/dispatcher-interface.ts';

const alice: Actor = { id: 'U1', name: 'alice', surface: 'slack' };
/** Anyone can copy a display name. */
const stranger: Actor = { ...alice, id: 'U2' };

const target = 'media/sonarr';
const { signal } = new AbortController();
const call = { signal, requestId: 'test' };
const assumed = { context: 'home', otherVaults: [], describeConnection: () => [] } as unknown as Assumptions;

function invocation(name: string, rawArgs: RawArguments = { target }): Invocation {
  const command = commands.find((each) => each.name === name);
  if (command === undefined) throw new Error(`no command is named ${name}`);
  return { command, rawArgs };
}

const view = invocation('secret status');
const change = invocation('secret rotate');

/** Returns a way to call each method. `reached` collects the calls to the inner dispatcher and `startChange`. */
function setUp(person: Actor | undefined, actor: Actor, asked: Invocation) {
  const reached: string[] = [];
  const record =
    <Result>(name: string, result: Result) =>
    (): Result => {
      reached.push(name);
      return result;
    };
  const views = {
    parse: record('parse', { kind: 'ready', ...asked }),
    parseFields: record('parseFields', { kind: 'ready', ...asked }),
    run: record('run', {}),
    choices: record('choices', [{ value: target, label: target }]),
    prepareForm: record('prepareForm', { notes: [] }),
    secretNamedIn: record('secretNamedIn', target),
    homes: { cards: record('homes.cards', []) },
  } as unknown as Dispatcher;
  const findObstacle = vi.fn(async (): Promise<Card | undefined> => undefined);
  const guess = vi.fn(() => 'wrong' as const);
  const startChange = record('startChange', confirmInTerminal);
  const trial = trialDispatcher({
    views,
    pairing: { person, guess },
    assumed,
    clusterFlags: [],
    findObstacle,
    startChange,
  });
  const request = { ...asked, actor, call };
  const methods = {
    parse: () => trial.parse([...asked.command.name.split(' '), target], actor),
    parseFields: () => trial.parseFields(asked.command, asked.rawArgs, actor),
    run: () => trial.run({ ...request, replyTo: { surface: 'slack' }, deliveryId: 'test', signal }),
    choices: () => trial.choices({ ...request, field: 'target', typed: '', limit: 10 }),
    prepareForm: () => trial.prepareForm(request),
    secretNamedIn: () => trial.secretNamedIn(target, actor),
    'homes.cards': () => trial.homes?.cards(actor, call),
  };
  return { trial, methods, reached, findObstacle, guess };
}

const refusals = (card: Card) => ({
  parse: { kind: 'answer', card },
  parseFields: { kind: 'answer', card },
  run: { card },
  choices: [],
  prepareForm: undefined,
  secretNamedIn: undefined,
  'homes.cards': [card],
});

const everyMethod = Object.keys(refusals(notPaired)) as (keyof ReturnType<typeof refusals>)[];

test.for(everyMethod)('%s passes on the paired person’s view', async (method) => {
  const { methods, reached } = setUp(alice, alice, view);
  await methods[method]();
  expect(reached).toEqual([method]);
});

test('the paired person’s change only goes to startChange', async () => {
  const { methods, reached } = setUp(alice, alice, change);
  expect(await methods.run()).toEqual({ card: confirmInTerminal });
  expect(reached).toEqual(['startChange']);
});

describe.for([
  { name: 'before the pairing', person: undefined, actor: alice, card: notPaired },
  { name: 'for a stranger', person: alice, actor: stranger, card: notYours(alice) },
])('$name', ({ person, actor, card }) => {
  test.for(everyMethod)('%s refuses, and passes nothing on', async (method) => {
    for (const asked of [view, change]) {
      const { methods, reached } = setUp(person, actor, asked);
      expect(await methods[method]()).toEqual(refusals(card)[method]);
      expect(reached).toEqual([]);
    }
  });
});

test('a stranger can’t guess a code after the pairing', () => {
  const { trial, guess } = setUp(alice, stranger, view);
  expect(trial.parse(['secret', 'pair', 'bcdfghjk'], stranger)).toEqual(refusals(notYours(alice)).parse);
  expect(guess).not.toHaveBeenCalled();
});

test.for(['parse', 'parseFields', 'run', 'choices', 'prepareForm'] as const)(
  '%s refuses an unlisted command from the paired person',
  async (method) => {
    const unlisted = invocation('secret set');
    const { methods, reached } = setUp(alice, alice, unlisted);
    expect(await methods[method]()).toEqual(refusals(notOffered(unlisted, []))[method]);
    // The inner dispatcher has to parse a request before it can be refused.
    expect(reached).toEqual(method.startsWith('parse') ? [method] : []);
  },
);

test.for(['run', 'choices', 'prepareForm', 'homes.cards'] as const)(
  '%s reads nothing while the laptop has a problem',
  async (method) => {
    const { methods, reached, findObstacle } = setUp(alice, alice, view);
    const obstacle: Card = { state: 'failure', title: 'Can’t see Vault' };
    findObstacle.mockResolvedValue(obstacle);
    expect(await methods[method]()).toEqual(refusals(obstacle)[method]);
    expect(reached).toEqual([]);
  },
);
