/** The cards and the checklist of `secret classify`. */

import { type BotCommand, botCommand } from '../../../src/core/cards/bot-command.ts';
import { type Action, type Card, capitalise, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import { locateName, noFocus, qualifiedName } from '../../../src/core/names/locate.ts';
import { Namespace } from '../../../src/core/names/names.ts';
import { keyClasses } from '../../../src/core/result/classification.ts';
import { count, listInProse, plural } from '../../../src/core/text.ts';
import { containsValue } from '../../../src/core/value-shapes.ts';
import { checkUrlOf } from '../../../src/features/init/discovery/entries.ts';
import type { EntryProposal } from '../../../src/features/init/discovery/finding.ts';
import {
  classHeadings,
  describeEvidence,
  describeWarning,
  fieldNames,
  summarise,
} from '../../../src/features/init/discovery/wording.ts';
import type { FormContent } from '../../../src/interfaces/dispatcher/command.ts';
import { locationWarnings } from '../../../src/keys/answer/warnings.ts';
import {
  type Location,
  locationLabels,
  locationMeanings,
  locations,
} from '../../../src/keys/metadata/locations.ts';
import { isBatchTarget } from '../../../src/workflows/rotation/rotate-target.ts';
import { describeAnswer } from './answers.ts';
import { gapsIn, type Question } from './keys.ts';
import type { DiscoveredOverview, KeyOverview } from './overview.ts';

/** Slack's limits are 100 blocks in a form, and 255 characters in a block's ID. */
const maxRows = 90;

const maxIdLength = 240;

export function checklistOf(questions: readonly Question[], gaps: readonly Text[]): FormContent {
  // One name that looks like a value would make the dispatcher refuse the whole form.
  const asked = questions
    .filter(({ id }) => id.length <= maxIdLength && !containsValue(id))
    .slice(0, maxRows);
  const left = questions.length - asked.length;
  if (questions.length === 0) return { notes: ['Found no keys to classify.', ...gaps] };
  return {
    notes: [
      'Suggestions are based on each key’s name and use. Check every answer before you save.',
      ...locationWarnings,
      ...(left === 0 ? [] : [`This form has no room for ${count(left, 'more key')}.`]),
      ...gaps,
    ],
    checklist: {
      field: 'set',
      choices: Object.fromEntries(locations.map((each) => [each, capitalise(locationLabels[each])])),
      rows: asked.map(({ id, key, item, suggestion }) => ({
        id,
        label: `${key} in ${item.where}`,
        suggestion,
      })),
    },
  };
}

export const everything = '**';

export function overviewCard(target: string, keys: readonly KeyOverview[], gaps: readonly Text[]): Card {
  const { open = [], classified = [] } = Object.groupBy(keys, ({ location }) =>
    location === undefined ? 'open' : 'classified',
  );
  const [first] = open;
  const title = summarise(keys);
  // A table would cut off the keys' names on a phone.
  const lists = [...listOf('Needs an answer:', open), ...listOf('Classified:', classified)];
  const evidence = keys.slice(0, maxExplained).map(evidenceLine);
  const pointer =
    'The bot judges by names and images. To find the checks and issuers, with their addresses, run `chatelaine init`.';
  if (first === undefined)
    return {
      title,
      state: 'warning',
      lines: [`Found no keys to classify${inScope(target)}.`, ...gaps, formatMarkup(pointer), ...lists],
      details: evidence,
      actions: nextActions(target, 0),
    };
  return {
    title,
    state: 'info',
    lines: [
      `${count(open.length, 'key')}${inScope(target)} ${plural(open.length, 'isn’t', 'aren’t')} classified. An answer with a question mark is a suggestion, and hasn’t been saved.`,
      ...gaps,
      formatMarkup(pointer),
      ...lists,
    ],
    details: [
      [
        'To answer without the form, repeat --set for each key: ',
        botCommand('secret classify', { target, set: [`${first.id}=LOCATION`] }),
      ],
      ...locations.map((each) => `${each}: ${locationMeanings[each]}`),
      ...locationWarnings,
      ...evidence,
    ],
    actions: [
      {
        label: 'Open checklist',
        command: botCommand('secret classify', { target }),
        opensForm: true,
        inTerminal: botCommand('secret classify', { target, set: [`${first.id}=LOCATION`] }),
        style: 'primary',
      },
    ],
  };
}

/** The JSON result has the evidence for the other keys. */
const maxExplained = 100;

function listOf(heading: string, keys: readonly KeyOverview[]): readonly string[] {
  const lines = keys.map((key) => `• ${key.id}: ${describeAnswer(key)}`);
  return lines.length === 0 ? [] : [heading, ...lines];
}

function evidenceLine({ id, evidence }: KeyOverview): string {
  return `${id}: ${evidence
    .filter(({ code }) => code !== 'classified')
    .map(describeEvidence)
    .join('; ')}`;
}

function inScope(target: string): string {
  return target === everything ? '' : ` in ${target}`;
}

/** For a terminal, where a table would cut the evidence short. */
export function discoveryCard({ keys, scope, unseen }: DiscoveredOverview): Card {
  const groups = Map.groupBy(keys, (key) => key.class);
  const sections = keyClasses.flatMap((name) => {
    const group = groups.get(name)?.toSorted((one, other) => (one.id < other.id ? -1 : 1));
    return group === undefined ? [] : ['', `${classHeadings[name]}:`, ...group.flatMap(keyLines)];
  });
  const hasEntries = keys.some(({ check }) => check !== undefined);
  return {
    state: 'info',
    title: summarise(keys),
    lines: [
      ...sections,
      '',
      ...(hasEntries
        ? [
            formatMarkup(
              'To set up these checks and issuers, run `chatelaine init` in your GitOps repository.',
            ),
          ]
        : []),
      ...unseen,
      ...gapsIn(scope),
    ],
  };
}

function keyLines({ id, check, issuer, evidence, warnings }: KeyOverview): readonly string[] {
  const missing = [check, issuer]
    .flatMap((each) => each?.missing ?? [])
    .map(({ field }) => fieldNames[field]);
  // The ID already ends in the key's name.
  const reasons = evidence
    .filter(({ code }) => code !== 'classified')
    .map((each) =>
      each.code === 'variable' && id.endsWith(`/${each.name}`)
        ? `used by ${each.workload}`
        : describeEvidence(each),
    );
  return [
    `  ${id}${check === undefined ? '' : `: ${describeLogin(check)}`}`,
    `    ${reasons.join('; ')}`,
    ...(missing.length === 0 ? [] : [`    init would ask for the ${listInProse([...new Set(missing)])}.`]),
    ...warnings.map((each) => `    ${describeWarning(each)}`),
  ];
}

function describeLogin(check: EntryProposal): string {
  const { type, user, missing } = check;
  const url = checkUrlOf(check);
  const types = missing.find(({ field }) => field === 'type')?.choices ?? [type];
  return `${types.join(' or ')}${url === undefined ? '' : ` at ${url}`}${user === undefined ? '' : ` as ${user}`}`;
}

/** Returns one line for each location. */
export function savedLines(
  saved: readonly { readonly key: string; readonly answer: Location }[],
): readonly string[] {
  return [...Map.groupBy(saved, ({ answer }) => answer)].map(
    ([location, keys]) =>
      `${capitalise(locationLabels[location])}: ${[...new Set(keys.map(({ key }) => key))].join(', ')}`,
  );
}

export function nextActions(target: string, unanswered: number): readonly Action[] {
  const { cluster, name } = locateName(noFocus, target);
  const pattern = qualifiedName({
    cluster,
    name: Namespace.safeParse(name).success ? `${name}/*` : name || '**',
  });
  const schedule = (auto?: true): BotCommand =>
    botCommand('secret policy', { target: pattern, every: '90d', auto });
  // Only a pattern gets a preview, so the policy of a single secret goes through its form.
  const opensForm = !isBatchTarget(pattern);
  return [
    { label: 'Rotate every 90 days', command: schedule(true), opensForm, style: 'primary' },
    { label: 'Choose a schedule', command: schedule(), opensForm: true },
    ...(unanswered === 0
      ? []
      : [
          {
            label: `Classify ${count(unanswered, 'more key')}`,
            command: botCommand('secret classify', { target }),
            opensForm: true,
          },
        ]),
  ];
}
