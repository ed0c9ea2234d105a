/** Tells a token or a generated password from a name, by its shape alone. */

/**
 * Whether a text contains a token, a random string, or a URL with credentials. Commit hashes, digests and UUIDs don't
 * count, because people cite them. A password that a person made up can't be recognised.
 */
export function containsValue(text: string): boolean {
  const plain = text.replace(/\p{Cf}/gu, '').slice(0, maxLength);
  if (credentialFormats.test(plain)) return true;
  return wordsOf(plain).some((word) => isVendorToken(word) || isRandomMixedCase(word) || hasRandomRun(word));
}

/** Like `containsValue`, for a place where a name is expected, so that a bare hash or UUID is a value too. */
export function isValueInsteadOfName(word: string): boolean {
  return containsValue(word) || isBareId(word);
}

export function isBareId(word: string): boolean {
  return /^(?=.*\d)(?:[\da-f]{16,}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i.test(word);
}

/** Whether a word only looks like a value because one part of it is an ID, such as a tenant's or an account's. */
export function isNameWithId(word: string): boolean {
  const rest = word.replace(/(?<![A-Za-z\d])(?:[a-z\d]{20,}|[A-Z\d]{20,})(?![A-Za-z\d])/g, 'id');
  return rest !== word && /^[\w*.:/,-]{3,}$/.test(rest) && !isVendorToken(word) && !containsValue(rest);
}

/**
 * Whether a word is a PIN, a well-known password with digits such as `hunter2`, or has the shape of `Summer2024`.
 * Other words that end in a number don't count, because keys are often numbered: `backup01`, `node3`.
 */
export function isPasswordLike(word: string): boolean {
  if (/^\d{6,}$/.test(word) || commonPassword.test(word)) return true;
  return /^[A-Z][a-z]{4,}[1-9]\d*$/.test(word) && !keyVocabulary.test(word);
}

const commonPassword =
  /^(?:(?:hunter|swordfish|letmein|changeme|qwerty|welcome|iloveyou|trustno)\d+|[a-z]+123(?:45?6?)?|p[a4]ssw0rd\d*|s3cr3t\d*)$/i;

const keyVocabulary =
  /key|token|secret|pass|user|login|auth|cert|host|port|url|uri|name|salt|hash|client|bucket|region|endpoint|route53|id$/i;

/** Slack's limit for a command. It bounds the time that the patterns take. */
const maxLength = 4_000;

const credentialFormats =
  /-----BEGIN|:\/\/[^\s/:@]{0,99}:[^\s/@]{1,200}@|hooks\.slack\.com\/services\/\w|discord(?:app)?\.com\/api\/webhooks\/\d/;

/** Leaves out the paths of links, because they often contain random IDs. */
function wordsOf(text: string): readonly string[] {
  return text.replace(/\bhttps?:\/\/[^\s?#"']*/gi, ' ').split(/[\s,=&"'`“”‘’«»]+/);
}

/** GitHub, GitLab, Slack, Vault, Stripe, Tailscale, DigitalOcean, AI vendors, AWS and JSON Web Tokens. */
const vendorPrefix =
  /^(?:gh[pousr]_|github_pat_|glpat-|xox[a-z]-|xapp-|hv[sbr]\.|[sr]k_(?:live|test)_|tskey-|do[por]_v1_|sk-(?:proj|ant|or)-|(?:AKIA|ASIA)(?=[A-Z\d]{16}$)|eyJ(?=[\w-]+\.eyJ))/;

/** The prefix isn't enough, because `github_pat_readonly` is a name. */
export function isVendorToken(word: string): boolean {
  const prefix = vendorPrefix.exec(word)?.[0];
  return prefix !== undefined && /[A-Za-z\d]{16}|\d{8}/.test(word.slice(prefix.length));
}

/**
 * Split at each change of case and at digits, a camel-case name falls into a few pieces, most of which are words.
 * Random text falls into many short ones.
 */
export function isRandomMixedCase(word: string): boolean {
  const runs = (word.match(/[A-Za-z\d]+/g) ?? []).filter((run) => /[a-z]/.test(run) && /[A-Z]/.test(run));
  const pieces = runs.flatMap((run) => run.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+/g) ?? []);
  const { length } = pieces.join('');
  return length >= 12 && pieces.length >= 5 && pieces.filter(isWord).join('').length < length / 2;
}

const abbreviations = new Set(
  `api app aws ca crt db dns dsn gcp gpg hmac http id ip jwt key ldap mqtt nfs oidc pem pgp pub pwd rsa smb smtp sql ssh
  ssl sso tls uri url vpn web`.split(/\s+/),
);

function isWord(piece: string): boolean {
  if (abbreviations.has(piece.toLowerCase())) return true;
  return /^[A-Za-z][a-z]{3,}$/.test(piece) && /[aeiouy]/i.test(piece) && !/[^aeiouy]{5}/i.test(piece);
}

/**
 * Finds a long run in which digits and letters of one case alternate. Of hex strings, only those of 32 digits count:
 * many apps issue such API keys, and few hashes that people cite have that length.
 */
function hasRandomRun(word: string): boolean {
  // An age recipient is a public key, and is how a leaked age key is named.
  if (/^age1[02-9ac-hj-np-z]{58}$/.test(word)) return false;
  return (word.match(/[a-z\d]{20,}|[A-Z\d]{20,}/g) ?? []).some((run) =>
    /^[\da-f]+$/i.test(run) ? run.length === 32 && /\d/.test(run) : (run.match(/\d+/g) ?? []).length >= 4,
  );
}
