/** Detects unseal keys or age private keys that a user pasted by mistake, so that the input can be refused. */

import { botCommand } from './cards/bot-command.ts';
import type { Card } from './cards/card.ts';
import { shell } from './cards/shell-command.ts';
import { ageKeyRunbook } from './formats/sops/summary.ts';
import type { Actor } from './names/names.ts';
import { isRandomMixedCase, isVendorToken } from './value-shapes.ts';

/**
 * Returns a refusal if the text contains an unseal key or an age private key, and undefined otherwise. The card never
 * repeats any of the text.
 */
export function pastedKeyRefusal(text: string): Card | undefined {
  if (containsAgeIdentity(text)) return ageKeyRefusal();
  // A long token is refused later, with advice that fits it.
  const withoutTokens = text.replace(/[\w.-]+/g, (word) => (isVendorToken(word) ? '' : word));
  return containsUnsealShare(withoutTokens) ? shareRefusal() : undefined;
}

/** Says who has seen a value that the user typed into a command, and what to do about that. */
export function describeExposure({ surface }: Pick<Actor, 'surface'>): string {
  return surface === 'slack'
    ? 'Slack has seen what you typed, so treat the value as exposed and get a new one. If it is in a message, delete the message.'
    : 'What you typed may be in your shell history or in an agent’s transcript, so treat the value as exposed and get a new one.';
}

/** The prefix of an age identity, and the first characters of its bytes in bech32. */
const ageIdentity = /AGESECRETKEY(?:PQ)?1[02-9ac-hj-np-z]{10}/i;

/** Whether the text contains an age private key. Threat: anyone who finds that key can decrypt the files in Git. */
export function containsAgeIdentity(text: string): boolean {
  return ageIdentity.test(text.replace(/[\s\p{Cf}\p{Pd}]/gu, ''));
}

export function ageKeyRefusal(): Card {
  return {
    state: 'failure',
    title: 'That looks like an age private key. Chatelaine didn’t use, store or log it',
    lines: [
      'Treat the key as exposed, and delete it from where you typed it. Anyone who has this key can decrypt your SOPS files, including old versions in Git history.',
      `To replace the key and the secrets in those files, follow ${ageKeyRunbook}.`,
      'Chatelaine never needs a private key. It encrypts files with public keys.',
    ],
  };
}

/**
 * Whether the text contains something that looks like an unseal key: base64, base64url or hex, whole or split into
 * groups.
 */
export function containsUnsealShare(text: string): boolean {
  const plain = normalise(text);
  return [[plain], ...findGroups(plain)].some((groups) => {
    const joined = groups.join('');
    return containsHexKey(joined) || (!areNames(groups) && containsBase64Key(joined));
  });
}

/** Long words can be judged one by one. A secret's name followed by a key may look random only when they are joined. */
function areNames(groups: readonly string[]): boolean {
  const [first = '', second] = groups;
  if (second === undefined || first.length < 16) return false;
  return !/[A-Z]/.test(first) || !groups.some(isRandomMixedCase);
}

/**
 * Undoes the changes that a clipboard, a phone or URL encoding makes to text. It also drops links, because their IDs
 * look like unseal keys.
 */
function normalise(text: string): string {
  return text
    .replace(/\p{Cf}/gu, '')
    .replace(/[‐-―−]/g, '-')
    .replace(/%(2b|2f|3d)/gi, (code) => decodeURIComponent(code))
    .replace(/\bhttps:\/\/(?:[a-z0-9-]+\.)+[a-z]{2,}(?:\/[^\s?#"']*)?/gi, ' ')
    .replace(/[="'`“”‘’«»,;()<>]/g, ' ');
}

/**
 * Finds consecutive words of equal length, because an unseal key may be written in groups. Commit hashes (7 or 40
 * characters) and UUIDs (36) don't count as groups.
 */
function findGroups(text: string): readonly (readonly string[])[] {
  const words = text.split(/\s+/);
  return words.flatMap((word, from) => {
    const { length } = word;
    if (!isGroup(length) || words[from - 1]?.length === length) return [];
    const other = words.findIndex((each, at) => at > from && each.length !== length);
    const end = other < 0 ? words.length : other;
    // The last group may be shorter.
    const last = (words[end]?.length ?? length) < length ? end + 1 : end;
    return last - from > 1 ? [words.slice(from, last)] : [];
  });
}

function isGroup(length: number): boolean {
  return length >= 2 && length <= 33 && length !== 7;
}

const minHexDigits = 64;

/** Whether the text contains a long hex key. An image digest (`sha256:…`) doesn't count. */
function containsHexKey(text: string): boolean {
  const found = text.matchAll(/(sha\d{3}:)?([\da-f]+(?:[-:][\da-f]+)*)/gi);
  return [...found].some(([, digest, run = '']) => {
    const digits = run.replace(/[-:]/g, '').toLowerCase();
    return digest === undefined && digits.length >= minHexDigits && new Set(digits).size > 7;
  });
}

function containsBase64Key(text: string): boolean {
  return [...text.matchAll(/[A-Za-z0-9+/_-]{43,}/g)].some(([run]) => containsRandomRun(run));
}

/*
 * The bot never accepts an unseal key. The threat is a tired person who pastes a key into the wrong window. Anything
 * that looks like an unseal key is refused before it is parsed, so that it never reaches a message, a log or a form.
 *
 * A share of a 32-byte key has 33 bytes, which Vault and OpenBao print as 44 base64 characters or 66 hex digits. An
 * unsplit key has 32 bytes. Unlike names, random bytes switch between uppercase letters, lowercase letters and digits
 * at about every other character. The check misses about one in a million random shares.
 */

/** The length of 32 bytes in base64, without padding. */
const minBase64Length = 43;

/** Checks every offset, because a flag or a path may be attached to the unseal key. */
function containsRandomRun(run: string): boolean {
  for (let at = 0; at + minBase64Length <= run.length; at += 1) {
    if (isRandom(run.slice(at, at + minBase64Length))) return true;
  }
  return false;
}

function isRandom(part: string): boolean {
  const all = (form: RegExp): readonly string[] => part.match(form) ?? [];
  if (all(/[A-Z]/g).length < 3 || all(/[a-z]/g).length < 3) return false;
  // Tell random text from a camel-case name. Split at changes of case and at digits, a name such as
  // `ApiKeyForTheDatabase` has few pieces for its length, and almost all of them are words.
  const pieces = all(/[A-Z]?[a-z]+|[A-Z]+|\d+/g).length;
  const inWords = all(/[A-Z]?[a-z]{2,}/g).join('').length / part.length;
  return pieces > 12 || (pieces > 9 && inWords < 0.9);
}

export function shareRefusal(): Card {
  return {
    state: 'failure',
    title: 'That looks like an unseal key. Chatelaine didn’t use, store or log it',
    lines: [
      'Treat the key as exposed. Delete it from where you typed it, and tell the other key holders.',
      [
        'To replace the unseal keys, log in as a Vault admin and run ',
        shell`bao operator rotate-keys -init -key-shares=5 -key-threshold=3`,
        '. Each key holder must then log in and enter their old key with ',
        shell`bao operator rotate-keys`,
        '. With HashiCorp Vault, use ',
        { code: 'vault operator rekey' },
        ' for both steps.',
      ],
      [
        'Only ever enter an unseal key at the Vault CLI’s prompt. For instructions, run ',
        botCommand('vault unseal'),
        '.',
      ],
      [
        'Chatelaine rejects any random-looking text of 43 characters or more. If this was another secret, it is exposed too: Slack has seen it, or it is in your shell history. Get a new value, and enter it on the one-time page with ',
        botCommand('secret set', { target: 'SECRET', properties: ['KEY'] }),
        '.',
      ],
    ],
  };
}

/**
 * Whether a secret value consists of unseal keys. This is stricter than `containsUnsealShare`: ordinary secret values
 * look random too, so it matches only the exact format of a key share. It misses an unsplit key, which can't be
 * distinguished from a base64 password.
 */
export function isUnsealShare(value: string): boolean {
  const lines = value.split('\n').map((line) => line.trim());
  const nonEmpty = lines.filter((line) => line !== '');
  return nonEmpty.length > 0 && nonEmpty.every((line) => isShareLine(line.replace(/(key \d+:)\s+/i, '$1')));
}

/** Matches a share as `operator init` prints it: 33 bytes in base64 or hex, with or without its label. */
const share = /^(?:(?:unseal|recovery) key \d+:)?([A-Za-z0-9+/_-]{44}|[\da-f]{66})$/i;

function isShareLine(line: string): boolean {
  const bytes = share.exec(line)?.[1];
  if (bytes === undefined) return false;
  return bytes.length === 66 ? containsHexKey(bytes) : containsRandomRun(bytes);
}
