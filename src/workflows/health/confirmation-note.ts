/** Validates the note that a person attaches to a confirmation. */

import { containsUnsealShare } from '../../core/pasted-keys.ts';

/** Snapshot names and links, which look random but are not secrets. */
const harmlessText = /\bvault-\d{8}T\d{6}Z[\w.-]*|\bhttps:\/\/[a-z0-9.-]+(?:\/[a-z0-9_-]{1,30})*/g;

/** Prefixes of the tokens and keys of the systems that the bot works with. */
const knownSecretFormats =
  /\b(?:hv[sbr]\.|s\.[A-Za-z0-9]{16}|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|xapp-|AKIA)|AGE-SECRET-KEY|-----BEGIN|\beyJ[\w-]{8,}/i;

const longWord = /[A-Za-z0-9+/_=.-]{16,}/g;

/**
 * Returns the reason to reject a note, if there is one. Threat: notes are shown to everyone with read permission, and
 * a person could paste the secret that they are confirming.
 */
export function noteProblem(note: string): string | undefined {
  if (/[^\P{C}]/u.test(note)) return 'it contains line breaks or invisible characters';
  if (note.length > 200) return 'it is longer than 200 characters';
  const suspicious = note.replace(harmlessText, ' ');
  if (
    containsUnsealShare(suspicious) ||
    knownSecretFormats.test(suspicious) ||
    (suspicious.match(longWord) ?? []).some(looksRandom)
  )
    return 'it contains something that looks like a secret';
  return undefined;
}

/** Whether letters and digits alternate more often than in a real word. */
function looksRandom(word: string): boolean {
  const runs = word.match(/[A-Z]+|[a-z]+|\d+/g) ?? [];
  return /\d/.test(word) && /[A-Za-z]/.test(word) && runs.length >= 5;
}
