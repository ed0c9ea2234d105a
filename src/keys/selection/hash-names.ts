/** Recognises the names of keys that hold the hash of a password, which a generated value can't replace. */

const password = '(?:pass(?:word|wd)?|pwd?)';
const algorithm = '(?:bcrypt|scrypt|argon2(?:id)?|pbkdf2|phc)';

/** A name such as `HASH_KEY` or `SECRET_HASH` is left out, because it usually holds a random value. */
const hashName = new RegExp(
  `(?:(?:${password}|token)(?:hash(?:ed)?|sha\\d+|${algorithm})|(?:hashed|${algorithm})${password}|${algorithm}hash|htpasswd)$`,
);

export function looksLikePasswordHash(name: string): boolean {
  return hashName.test(name.toLowerCase().replaceAll(/[^a-z\d]/g, ''));
}
