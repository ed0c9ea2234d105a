/** Lists the keys that `secret classify` asks about. */

import { findAnswers } from '../../../src/changes/checks/find-answers.ts';
import { mapConcurrently } from '../../../src/core/async/map-concurrently.ts';
import type { Text } from '../../../src/core/cards/card.ts';
import { describeUnsupportedKeys } from '../../../src/core/reasons/unsupported-names.ts';
import { count } from '../../../src/core/text.ts';
import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { answersAt, type KeysOfPath } from '../../../src/keys/answer/read.ts';
import type { Value } from '../../../src/keys/metadata/history.ts';
import type { Location } from '../../../src/keys/metadata/locations.ts';
import { flatTree } from '../../../src/keys/selection/nested.ts';
import type { Scope, ScopePath } from '../policy/scope.ts';

export interface ScopeKey extends Pick<Value, 'key' | 'location'> {
  readonly item: ScopePath;
  /** How `--set` names the key: `kv/media/jellyfin/api-key`. */
  readonly id: string;
}

export interface Question extends ScopeKey {
  readonly suggestion: Location | undefined;
}

export function keysIn({ paths }: Scope): readonly ScopeKey[] {
  return paths.flatMap((item) =>
    item.facts.keys.map(({ key, location }) => ({ item, key, location, id: `${item.where}/${key}` })),
  );
}

/** A suggestion doesn't depend on the databases, so a form opens without a request for them. */
export function questionsIn(scope: Scope): readonly Question[] {
  return keysIn(scope)
    .filter(({ location }) => location === undefined)
    .map(({ key, item, ...each }) => {
      const [answer] = answersAt(item.context, secretOf(item), [key]);
      return { ...each, key, item, suggestion: answer?.suggestion };
    });
}

export interface JudgedKey extends ScopeKey {
  readonly answer: KeyAnswer;
}

export async function judgeKeysIn(scope: Scope): Promise<readonly JudgedKey[]> {
  const judged = await mapConcurrently(scope.paths, 8, async (item) => {
    const own = keysIn({ ...scope, paths: [item] });
    const answers = await findAnswers(
      item.context,
      secretOf(item),
      own.map(({ key }) => key),
    );
    return own.map((each, index) => ({ ...each, answer: answers[index] as KeyAnswer }));
  });
  return judged.flat();
}

function secretOf({ target, path, facts }: ScopePath): KeysOfPath {
  return { target, path, metadata: facts.metadata, tree: flatTree(facts.keys.map(({ key }) => key)) };
}

const maxPaths = 3;

/** Says what can't be classified: the scope's gaps, and the keys that the bot can't name. */
export function gapsIn({ paths, gaps }: Scope): readonly Text[] {
  const affected = paths.filter(({ facts }) => facts.unsupportedKeys !== undefined);
  const more = affected.length - maxPaths;
  return [
    ...gaps,
    ...affected
      .slice(0, maxPaths)
      .map(({ where, facts }) => describeUnsupportedKeys(where, facts.unsupportedKeys ?? [])),
    ...(more > 0 ? [`The same applies to keys in ${count(more, 'more path')}.`] : []),
  ];
}
