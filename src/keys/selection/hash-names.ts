/** Recognises the names of keys that hold the hash of a password, which a generated value can't replace. */

const password = '(?:pass(?:word|wd)?|pwd?)';
const algorithm = '(?:bcrypt|argon2(?:id)?)';

/** A name such as `HASH_KEY` or `SECRET_HASH` is left out, because it usually holds a random value. */
const hashName = new RegExp(
  `(?:${password}(?:hash(?:ed)?|${algorithm})|(?:hashed|${algorithm})${password}|${algorithm}hash|htpasswd)$`,
);

export function looksLikePasswordHash(name: string): boolean {
  return hashName.test(name.toLowerCase().replaceAll(/[^a-z\d]/g, ''));
}
