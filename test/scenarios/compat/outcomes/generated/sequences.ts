/* Generates sequences of one to three commands, in an order that covers as much as possible early. */
import { seededRandom } from '../../../../support/seeded-random.ts';
import { type CommandForm, commandForms } from './commands.ts';
import type { Sequence } from './observe.ts';
import { type Subject, subjects, worldNames } from './subjects.ts';

export interface GeneratedSequence extends Sequence {
  readonly subject: Subject;
  readonly key: string | undefined;
  readonly steps: readonly { readonly form: CommandForm; readonly line: string }[];
}

type Choose = <T>(items: readonly T[]) => T;

const candidatesPerSequence = 150;

/** Each sequence is the one among some random candidates that adds the most for its cost. */
export function* generateSequences(
  seed: string,
  size: number,
  forms: readonly CommandForm[] = commandForms,
): Generator<GeneratedSequence, undefined> {
  const random = seededRandom(seed);
  const pick: Choose = (items) => items[Buffer.from(random(4)).readUInt32BE() % items.length] as never;
  const weightedForms = forms.flatMap((form) => Array.from({ length: form.weight }, () => form));
  const uses = new Map<string, number>();
  // Starting a world costs about as much as two commands.
  const scoreOf = (sequence: GeneratedSequence): number =>
    [...featuresOf(sequence)].reduce((sum, [name, worth]) => sum + worth / 8 ** (uses.get(name) ?? 0), 0) /
    (sequence.steps.length + 2);
  for (let number = 1; number <= size; number += 1) {
    const candidates = Array.from({ length: candidatesPerSequence }, () =>
      drawSequence(number, weightedForms, pick),
    );
    const scores = candidates.map(scoreOf);
    const best = candidates[scores.indexOf(Math.max(...scores))] as GeneratedSequence;
    for (const name of featuresOf(best).keys()) uses.set(name, (uses.get(name) ?? 0) + 1);
    yield best;
  }
}

/** What a sequence covers, and how much that is worth: single things first, then the pairs of common commands. */
function featuresOf({ world, subject, key, steps }: GeneratedSequence): ReadonlyMap<string, number> {
  const location = subject.keys[key ?? ''] ?? 'none';
  const features = new Map([
    [world, 30],
    [subject.trait, 30],
    [`${subject.target} ${key}`, 3],
  ]);
  for (const [index, { form, line }] of steps.entries()) {
    const { name, weight } = form;
    features
      .set(name, 60)
      .set(line, 0.5)
      .set(`${name} in ${world}`, weight / 2);
    features
      .set(`${name} of ${subject.trait}`, weight)
      .set(`${name} of ${subject.trait} in ${world}`, weight / 4);
    const previous = steps[index - 1]?.form;
    if (previous?.next?.includes(name))
      features.set(`${previous.name}, ${name} of ${location} in ${world}`, (previous.weight * weight) / 4);
  }
  return features;
}

function drawSequence(
  number: number,
  weightedForms: readonly CommandForm[],
  pick: Choose,
): GeneratedSequence {
  // Most installations have no worker.
  const world = pick([...worldNames, 'flux' as const]);
  const subject = pick(subjects.filter(({ worlds }) => worlds?.includes(world) ?? true));
  const key = pick(Object.keys(subject.keys)) as string | undefined;
  const forms = [pick(weightedForms.filter(({ isFollowUp }) => !isFollowUp))];
  for (const length = pick([1, 2, 3, 3]); forms.length < length; ) {
    const usual = weightedForms.filter(({ name }) => forms.at(-1)?.next?.includes(name));
    forms.push(pick(usual.length > 0 ? pick([usual, usual, weightedForms]) : weightedForms));
  }
  const fill = (line: string): string =>
    line
      .replace('{secret}', subject.target)
      .replace('{namespace}', subject.target.replace(/\/.*/, ''))
      // Without the worker, `undo` would wait for a person to copy the version.
      .replace(' {login}', world === 'flux+worker' ? '' : ' --own-login')
      .replace(' {key}', key === undefined ? '' : ` ${key}`);
  return {
    name: String(number),
    world,
    subject,
    key,
    steps: forms.map((form) => ({ form, line: fill(pick(form.lines)) })),
  };
}
