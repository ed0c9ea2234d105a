/** Stores in custom_metadata what a person has stated about a key, so that a question isn't asked again. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { listPatch, readList, type StoredEntries } from './lists.ts';

/** Each item is `KEY=accepts:KIND:APP` or `KEY=same-until:VERSION`. Any other item answers nothing. */
const list = { key: 'chatelaine-answers', maxParts: 4 };

/** The cautions that can be accepted for a schedule. */
const acceptableCautions = ['issued', 'first-start', 'file', 'beside-hash', 'chart-password'] as const;

/** A generated value works for the key, although it looks like `kind`. `app` is empty if the caution names none. */
export interface Acceptance {
  readonly says: 'accepts';
  readonly key: KeyName;
  readonly kind: (typeof acceptableCautions)[number];
  readonly app: string;
}

/** The key has had one value up to this version. */
interface SameUntil {
  readonly says: 'same-until';
  readonly key: KeyName;
  readonly version: number;
}

export type Statement = Acceptance | SameUntil;

/** Returns undefined for a caution that can't be answered for good. */
export function acceptanceOf(
  key: KeyName,
  caution: { readonly kind: string; readonly app?: string | undefined },
): Acceptance | undefined {
  const kind = acceptableCautions.find((each) => each === caution.kind);
  const app = (caution.app ?? '').replace(/[^\w.-]+/g, '-').slice(0, 60);
  return kind && { says: 'accepts', key, kind, app };
}

function parseItem(item: string): Statement | undefined {
  const [, name, kind = '', app, version] =
    /^([^=]+)=(?:accepts:([a-z-]+):([\w.-]*)|same-until:([1-9]\d{0,9}))$/.exec(item) ?? [];
  const key = KeyName.safeParse(name).data;
  if (key === undefined) return undefined;
  return version === undefined
    ? acceptanceOf(key, { kind, app })
    : { says: 'same-until', key, version: Number(version) };
}

export function formatStatement(statement: Statement): string {
  const about = statement.says === 'accepts' ? `${statement.kind}:${statement.app}` : statement.version;
  return `${statement.says}:${about}`;
}

/** Includes the statements that no longer count. `statementsOf` leaves those out. */
export function readStatements({ custom }: StoredEntries): readonly Statement[] {
  return readList(custom, list.key).flatMap((item) => parseItem(item) ?? []);
}

function subjectOf(statement: Statement): string {
  return `${statement.key} ${statement.says === 'accepts' ? statement.kind : ''}`;
}

/** A statement replaces an earlier one about the same question. Throws limit-reached. */
export function statementsPatch({ custom }: StoredEntries, given: readonly Statement[]): MetadataPatch {
  if (given.length === 0) return {};
  const subjects = given.map(subjectOf);
  return boundedListPatch(custom, list, [
    ...itemsWithout({ custom }, (each) => subjects.includes(subjectOf(each))),
    ...given.map((each) => `${each.key}=${formatStatement(each)}`),
  ]);
}

export function withdrawnStatementsPatch(
  entries: StoredEntries,
  isWithdrawn: (statement: Statement) => boolean,
): MetadataPatch {
  return readStatements(entries).some(isWithdrawn)
    ? listPatch(entries.custom, list.key, itemsWithout(entries, isWithdrawn))
    : {};
}

/** Keeps the items that a later release may understand. */
function itemsWithout({ custom }: StoredEntries, isLeftOut: (statement: Statement) => boolean): string[] {
  return readList(custom, list.key).filter((item) => {
    const statement = parseItem(item);
    return statement === undefined || !isLeftOut(statement);
  });
}
