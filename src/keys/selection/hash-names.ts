/** Recognises the names of keys that hold the hash of a password, which a generated value can't replace. */

import { lettersOf } from '../../core/closest-match.ts';

const password = '(?:pass(?:word|wd)?|pwd?)';
const algorithm = '(?:bcrypt|scrypt|argon2(?:id)?|pbkdf2|phc)';

/** A name such as `HASH_KEY` or `SECRET_HASH` is left out, because it usually holds a random value. */
const hashName = new RegExp(
  `(?:(?:${password}|token)(?:hash(?:ed)?|sha\\d+|${algorithm})|(?:hashed|${algorithm})${password}|${algorithm}hash|htpasswd)$`,
);

const hashWord = new RegExp(`hash(?:ed)?|sha\\d+|${algorithm}`, 'g');

export function looksLikePasswordHash(name: string): boolean {
  return hashName.test(lettersOf(name));
}

/** `admin_password_hash` is the hash of `admin_password`. */
export function isHashOf(name: string, key: string): boolean {
  return looksLikePasswordHash(name) && lettersOf(name).replace(hashWord, '') === lettersOf(key);
}
