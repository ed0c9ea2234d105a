/**
 * Marks the notes that only matter until a pull request is merged. The marker is a prefix in the text and not a
 * separate field, because older releases of the bot reject a stored proposal that has an unknown field.
 */

const marker = 'Before you merge: ';

export function mergeWarning(text: string): string {
  return `${marker}${text}`;
}

export function withoutMergeWarnings(notes: readonly string[]): readonly string[] {
  return notes.filter((note) => !note.startsWith(marker));
}
