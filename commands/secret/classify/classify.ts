/** `secret classify`: shows what the bot could do for each key, and records the locations of those that have none. */

import { z } from 'zod';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { CommandReply, Text } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { errorBeforeChange, isKnownError } from '../../../src/core/errors.ts';
import { quote } from '../../../src/core/sanitize.ts';
import { count } from '../../../src/core/text.ts';
import { typedName } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { locationWarnings } from '../../../src/keys/answer/warnings.ts';
import {
  type Location,
  locations,
  locationsPatch,
  readLocations,
  type StoredLocation,
} from '../../../src/keys/metadata/locations.ts';
import { updateHistory } from '../../../src/keys/metadata/update.ts';
import {
  failureLines,
  readScope,
  readWholeScope,
  type Scope,
  type ScopePath,
  stateOfChanges,
  tryEach,
} from '../policy/scope.ts';
import { checklistOf, discoveryCard, everything, nextActions, overviewCard, savedLines } from './cards.ts';
import { overviewFacts } from './facts.ts';
import { gapsIn, judgeKeysIn, keysIn, questionsIn, type ScopeKey } from './keys.ts';
import { discoverOverview, overviewByName } from './overview.ts';

function splitAnswer(text: string): { readonly id: string; readonly answer: Location | undefined } {
  return {
    id: text.slice(0, text.lastIndexOf('=')),
    answer: locations.find((each) => text.endsWith(`=${each}`)),
  };
}

const TypedAnswer = z
  .string()
  .max(1_000)
  .refine(
    (text) => splitAnswer(text).answer !== undefined,
    `must be PATH/KEY=LOCATION, with one of ${locations.join(', ')}`,
  );

const maxAnswers = 500;

const schema = z.object({
  target: typedName(1).optional().meta({
    title: 'Namespace',
    description: 'Namespace, or a pattern such as media/* (default: all secrets)',
  }),
  set: z
    .array(TypedAnswer)
    .max(maxAnswers)
    .default([])
    .meta({
      title: 'Answers',
      description: `Answer for one key, in the form PATH/KEY=LOCATION. Locations are ${locations.join(', ')}`,
      isAskedLater: true,
    }),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret classify': z.input<typeof schema>;
  }
}

export const classify = defineCommand({
  name: 'secret classify',
  notDone: (target) => `The keys in ${target} were not classified`,
  summary: 'See what the bot could do for each key, and record which are safe to rotate',
  details: [
    `Lists every key with its evidence, and suggests a location for those that have none. The list only requires the read permission. Only the answers that you submit are saved. To change an existing location, use ${commandExample('secret policy')}.`,
  ],
  guide: 'review.md#classify-your-keys',
  examples: [
    'secret classify',
    'secret classify home',
    'secret classify observability --set kv/observability/grafana/admin-user=not-secret',
  ],
  permission: 'policy',
  writes: false,
  allowedWhileFrozen: false,
  spansMounts: true,
  needsPerson: ({ set }) => set !== undefined,
  onlyShows: ({ set }) => set === undefined,
  args: schema,
  positional: ['target'],
  async prepareForm(context, target, { set }) {
    // A form that is reopened after a refusal keeps its answers.
    if (set !== undefined) return { notes: locationWarnings };
    const scope = await readScope(context, target);
    return checklistOf(questionsIn(scope), gapsIn(scope));
  },
  async handler(context, { target = everything, set }) {
    if (context.ownCluster !== undefined) {
      const found = await discoverOverview(context, context.ownCluster, target);
      const unchecked = found.isClusterPartial ? (['cluster'] as const) : [];
      return {
        outcome: 'answered',
        card: discoveryCard(found),
        facts: () => ({ ...overviewFacts(found.scope, found.keys), unchecked }),
      };
    }
    const scope = await readScope(context, target, { maxAgeMs: 0 }).catch((error: unknown) => {
      if (set.length > 0 || !isKnownError(error, 'not-permitted')) throw error;
      return undefined;
    });
    if (scope === undefined) return answerViewer(target, await readWholeScope(context, target));
    if (set.length > 0) {
      const answers = matchAnswers(scope, set);
      context.reviewPlan(
        answers
          .filter(({ location }) => location === undefined)
          .map(({ item, key, answer }) => ({
            action: 'save-metadata',
            name: item.where,
            keys: [{ name: key }],
            settings: { location: answer },
          })),
      );
      return saveAnswers(target, scope, answers);
    }
    const keys = (await judgeKeysIn(scope)).map(overviewByName);
    const card = overviewCard(target, keys, gapsIn(scope));
    const isDone = gapsIn(scope).length === 0 && keys.every(({ location }) => location !== undefined);
    return {
      card: isDone ? { ...card, ...stateOfChanges(0, []) } : card,
      facts: () => overviewFacts(scope, keys),
    };
  },
});

async function answerViewer(target: string, scope: Scope): Promise<CommandReply> {
  const keys = (await judgeKeysIn(scope)).map(overviewByName);
  const card = overviewCard(target, keys, [
    ...gapsIn(scope),
    'Saving an answer requires the policy permission.',
  ]);
  return {
    outcome: 'answered',
    card: { ...card, state: 'info', actions: [] },
    facts: () => overviewFacts(scope, keys),
  };
}

interface AnsweredKey extends ScopeKey {
  readonly answer: Location;
}

/** Throws no-such-property or bad-argument, so that a mistake saves nothing. */
function matchAnswers(scope: Scope, typed: readonly string[]): readonly AnsweredKey[] {
  const keys = new Map(keysIn(scope).map((each) => [each.id, each]));
  const answers = [...new Set(typed)].map(splitAnswer);
  return answers.map(({ id, answer }, index) => {
    const key = keys.get(id);
    if (key !== undefined && answer !== undefined && answers.findIndex((each) => each.id === id) === index)
      return { ...key, answer };
    throw errorBeforeChange({
      code: key === undefined ? 'no-such-property' : 'bad-argument',
      activity: 'classifying keys',
      problem: `${quote(id)} ${key === undefined ? 'is not among the keys that you can classify here' : 'has two different answers'}`,
      next: 'To list the keys, and any that were skipped, run the command without answers.',
    });
  });
}

async function saveAnswers(
  target: string,
  scope: Scope,
  answers: readonly AnsweredKey[],
): Promise<CommandReply> {
  const byPath = Map.groupBy(answers, ({ item }) => item);
  const conflicts = new Set<AnsweredKey>();
  const failures = await tryEach([...byPath.keys()], async (item) => {
    for (const each of await saveInPath(item, byPath.get(item) ?? [])) conflicts.add(each);
  });
  const saved = answers.filter((each) => !conflicts.has(each) && !failures.has(each.item));
  const problems = [
    ...failureLines('Couldn’t save the answers for', failures),
    ...[...conflicts].map(
      ({ id, item, key, answer }): Text => [
        `${id} already has another location. To change it, run `,
        botCommand('secret policy', {
          target: item.target,
          properties: [key],
          location: answer,
          path: item.path,
        }),
      ],
    ),
  ];
  const { state, outcome } = stateOfChanges(saved.length, problems);
  const unanswered = keysIn(scope).filter(
    ({ id, location }) => location === undefined && !saved.some((each) => each.id === id),
  );
  return {
    outcome,
    card: {
      state,
      title: `Classified ${problems.length === 0 ? '' : `${saved.length} of `}${count(answers.length, 'key')} in ${target}`,
      lines: [...problems, ...savedLines(saved)],
      actions: nextActions(target, unanswered.length),
    },
  };
}

/**
 * Returns the answers that contradict a stored location, which aren't saved. Threat: a checklist that was opened
 * earlier overwrites a colleague's warning that a key encrypts data.
 */
async function saveInPath(
  { context: { vault, call }, path }: ScopePath,
  answers: readonly AnsweredKey[],
): Promise<readonly AnsweredKey[]> {
  let stored: ReadonlyMap<string, StoredLocation> = new Map();
  await updateHistory({ vault, call }, path, (metadata) => {
    stored = readLocations(
      metadata,
      answers.map(({ key }) => key),
    );
    const added = answers
      .filter(({ key }) => !stored.has(key))
      .map(({ key, answer }) => [key, answer] as const);
    return added.length === 0 ? {} : locationsPatch(metadata, new Map(added));
  });
  return answers.filter(({ key, answer }) => (stored.get(key) ?? answer) !== answer);
}
