/** The notes of a pull request: warnings and manual steps, some of which only matter until it is merged. */

export type Note = string | { readonly beforeMerge: string };

export function describeNote(note: Note): string {
  return typeof note === 'string' ? note : `Before you merge: ${note.beforeMerge}`;
}

/** Cuts a note, a problem or the text of a step to the length that a proposal can store. */
export function storedText(text: string): string {
  return text.slice(0, 500);
}

interface StoredNotes {
  readonly notes: string[];
  /** Those of `notes` that only matter until the merge. */
  readonly mergeWarnings?: string[] | undefined;
}

export function storedNotes(all: readonly Note[]): StoredNotes {
  const kept = all.slice(0, 10);
  const toText = (note: Note): string => storedText(describeNote(note));
  const mergeWarnings = kept.filter((note) => typeof note !== 'string').map(toText);
  return { notes: kept.map(toText), ...(mergeWarnings.length > 0 && { mergeWarnings }) };
}

export function notesAfterMerge({ notes, mergeWarnings = [] }: StoredNotes): readonly string[] {
  return notes.filter((note) => !mergeWarnings.includes(note));
}
