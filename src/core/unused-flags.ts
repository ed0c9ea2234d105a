/** Tells the user that a flag had no effect. It isn't refused, because it works in other situations. */

import { type AddNote, describeRequestNote, type NoteCode } from './request-notes.ts';

/** Says for each flag whether it was given in vain. */
type Flags = Readonly<Record<string, boolean>>;

function namesOf(flags: Flags): readonly string[] {
  return Object.keys(flags).flatMap((flag) => (flags[flag] ? `--${flag}` : []));
}

/** For a card that outlasts its operation, or places the line itself. Returns one line, or none. */
export function unusedFlagLines(cause: NoteCode, flags: Flags): string[] {
  const names = namesOf(flags);
  return names.length === 0 ? [] : [describeRequestNote(cause, names)];
}

export function noteUnusedFlags(
  { addNote }: { readonly addNote?: AddNote | undefined },
  cause: NoteCode,
  flags: Flags,
): void {
  const names = namesOf(flags);
  if (names.length > 0) addNote?.(cause, ...names);
}
