/** Generates key pairs in the formats that their tools expect. */

import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair as generateByNode,
  type KeyObject,
} from 'node:crypto';
import { promisify } from 'node:util';
import { bech32 } from '@scure/base';
import { encodeBase64, hash } from 'bcryptjs';
import { KeyName } from '../../core/names/names.ts';
import { type Random, SecretValue } from '../../core/secret-value.ts';
import {
  badOption,
  type Cleared,
  charactersFor,
  createRecipe,
  drawBytes,
  drawCharacters,
} from './generate.ts';

export interface KeyPairRecipe {
  readonly kind: KeyPairKind;
  /** ssh only: the comment at the end of the public key. */
  readonly comment: string;
  /** htpasswd only: the username. */
  readonly user: string;
}

export type KeyPairKind = (typeof keyPairKinds)[number];

/** Two Vault keys that belong together and are written in one request. */
export interface KeyPair {
  /** Both halves, including a public one. */
  readonly values: ReadonlyMap<KeyName, SecretValue>;
  /** The halves that may be shown to people. */
  readonly publicTexts: ReadonlyMap<KeyName, string>;
  /** The text that leak checks search for: the unique part of each secret half, without headers and names. */
  readonly secretParts: ReadonlyMap<KeyName, SecretValue>;
}

/**
 * The kinds of key pair. They aren't among `valueKinds`, which `/secret rotate` can generate, because replacing one
 * half of a pair would break the other.
 */
export const keyPairKinds = [
  'ssh',
  'age',
  'wireguard',
  'rsa-3072',
  'rsa-4096',
  'ec-p256',
  'htpasswd',
] as const;

export const keyPairRecipeKey = 'chatelaine-key-pairs';

const sshAlgorithm = 'ssh-ed25519';

/** The line length that ssh-keygen uses for a private key. */
const keyLineLength = 70;

/** The private section is padded to a multiple of this if it isn't encrypted. */
const paddingBlock = 8;

const agePrefix = 'age-secret-key-';

const generateNodeKeyPair = promisify(generateByNode);

/** The log2 of the number of rounds. The password is random, so a higher cost would only slow down each login. */
const bcryptCost = 10;

/** The DER header of a 32-byte private key (RFC 8410). */
const privatePrefix = {
  ed25519: '302e020100300506032b657004220420',
  x25519: '302e020100300506032b656e04220420',
};

interface KeyPairFormat {
  readonly generate: (recipe: KeyPairRecipe, random: Random) => Halves | Promise<Halves>;
  /** The suffixes that are appended to the requested name. The private half comes first. */
  readonly suffixes: readonly [string, string];
}

interface Halves {
  readonly secret: string;
  readonly other: string;
  /** Whether the other half may be shown. */
  readonly isPublic: boolean;
  /** The part of each half that leak checks search for (`KeyPair.secretParts`), if it isn't the whole text. */
  readonly secretPart?: { readonly secret?: string; readonly other?: string };
}

const formats: Record<KeyPairKind, KeyPairFormat> = {
  // Flux reads a deploy key from `identity` and `identity.pub`.
  ssh: { generate: generateSsh, suffixes: ['', '.pub'] },
  // Flux treats every key with this suffix as an age identity.
  age: { generate: generateAge, suffixes: ['.agekey', '.pub'] },
  wireguard: { generate: generateWireguard, suffixes: ['', '.pub'] },
  'rsa-3072': { generate: () => generateRsa(3072), suffixes: ['.key', '.pub'] },
  'rsa-4096': { generate: () => generateRsa(4096), suffixes: ['.key', '.pub'] },
  'ec-p256': { generate: generateEc, suffixes: ['.key', '.pub'] },
  htpasswd: { generate: generateHtpasswd, suffixes: ['', '.htpasswd'] },
};

function generateSsh({ comment }: KeyPairRecipe, random: Random): Halves {
  const seed = drawBytes(random, 32);
  const key = { seed, publicKey: derivePublicKey('ed25519', seed), check: drawBytes(random, 4) };
  const { privateText, publicText } = formatSshKey(key, comment);
  // An OpenSSH private key embeds its public key, so one of its lines can start with public text. Leave such lines
  // out of `secretPart`, so that a leak check doesn't mistake the public key for a leak.
  const lines = privateText.split('\n').filter((line) => !publicText.includes(line.slice(0, 16)));
  return { secret: privateText, other: publicText, isPublic: true, secretPart: { secret: lines.join('\n') } };
}

function derivePublicKey(curve: keyof typeof privatePrefix, secret: Uint8Array): Buffer {
  const der = Buffer.concat([Buffer.from(privatePrefix[curve], 'hex'), secret]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  return createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32);
}

/** The two files that `ssh-keygen` writes. */
export interface SshKeyTexts {
  readonly privateText: string;
  readonly publicText: string;
}

/**
 * Formats an Ed25519 key. The private key is in OpenSSH's own format, without a passphrase
 * (https://github.com/openssh/openssh-portable/blob/master/PROTOCOL.key). The public key line follows RFC 4253 and
 * RFC 8709.
 */
export function formatSshKey(
  key: { readonly seed: Uint8Array; readonly publicKey: Uint8Array; readonly check: Uint8Array },
  comment: string,
): SshKeyTexts {
  const publicBlob = Buffer.concat([sshString(sshAlgorithm), sshString(key.publicKey)]);
  const secret = addPadding(
    Buffer.concat([
      key.check,
      key.check,
      publicBlob,
      sshString(Buffer.concat([key.seed, key.publicKey])),
      sshString(comment),
    ]),
  );
  const all = Buffer.concat([
    Buffer.from('openssh-key-v1\0'),
    sshString('none'),
    sshString('none'),
    sshString(''),
    uint32(1),
    sshString(publicBlob),
    sshString(secret),
  ]);
  const lines = all.toString('base64').match(new RegExp(`.{1,${keyLineLength}}`, 'g')) ?? [];
  return {
    privateText: [
      '-----BEGIN OPENSSH PRIVATE KEY-----',
      ...lines,
      '-----END OPENSSH PRIVATE KEY-----',
      '',
    ].join('\n'),
    publicText: `${sshAlgorithm} ${publicBlob.toString('base64')} ${comment}\n`,
  };
}

/** RFC 4251: the length, then the content. */
function sshString(content: string | Uint8Array): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([uint32(bytes.length), bytes]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** The padding bytes are 1, 2, 3 … */
function addPadding(bytes: Buffer): Buffer {
  const missing = (paddingBlock - (bytes.length % paddingBlock)) % paddingBlock;
  return Buffer.concat([bytes, Buffer.from(Array.from({ length: missing }, (_, index) => index + 1))]);
}

/** An X25519 identity (https://age-encryption.org/v1), as the file that age-keygen writes. */
function generateAge(_: KeyPairRecipe, random: Random): Halves {
  const scalar = drawBytes(random, 32);
  const recipient = bech32.encodeFromBytes('age', derivePublicKey('x25519', scalar));
  const identity = bech32.encodeFromBytes(agePrefix, scalar).toUpperCase();
  return {
    secret: `# public key: ${recipient}\n${identity}\n`,
    other: recipient,
    isPublic: true,
    secretPart: { secret: identity.slice(`${agePrefix}1`.length) },
  };
}

/** The output of `wg genkey` and `wg pubkey`, without the newline. */
function generateWireguard(_: KeyPairRecipe, random: Random): Halves {
  const scalar = drawBytes(random, 32);
  // Clamp the key (RFC 7748) as `wg genkey` does, because some programs compare keys as text.
  scalar.writeUInt8(scalar.readUInt8(0) & 248, 0);
  scalar.writeUInt8((scalar.readUInt8(31) & 127) | 64, 31);
  const other = derivePublicKey('x25519', scalar).toString('base64');
  return { secret: scalar.toString('base64'), other, isPublic: true };
}

async function generateRsa(modulusLength: number): Promise<Halves> {
  return exportPem(await generateNodeKeyPair('rsa', { modulusLength, publicExponent: 0x10001 }));
}

/** PKCS #8 (RFC 5958) and SubjectPublicKeyInfo (RFC 5280), in PEM. */
function exportPem({ privateKey, publicKey }: Record<'privateKey' | 'publicKey', KeyObject>): Halves {
  return {
    secret: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    other: publicKey.export({ type: 'spki', format: 'pem' }),
    isPublic: true,
  };
}

async function generateEc(): Promise<Halves> {
  return exportPem(await generateNodeKeyPair('ec', { namedCurve: 'P-256' }));
}

/** A password and its line in an htpasswd file, with Apache's prefix for bcrypt. Both are secret. */
async function generateHtpasswd({ user }: KeyPairRecipe, random: Random): Promise<Halves> {
  const recipe = createRecipe({});
  const password = drawCharacters(charactersFor(recipe), recipe.length, random);
  const salt = encodeBase64(drawBytes(random, 16), 16);
  const hashed = await hash(password, `$2y$${bcryptCost}$${salt}`);
  return { secret: password, other: `${user}:${hashed}`, isPublic: false, secretPart: { other: hashed } };
}

/**
 * RSA and EC keys use the system's random source; all other kinds use `random`. Throws bad-argument if the name is
 * too long once the suffixes are added.
 */
export async function generateKeyPair(
  recipe: Cleared<KeyPairRecipe>,
  name: KeyName,
  random: Random,
): Promise<KeyPair> {
  const [secretName, otherName] = keyPairNames(recipe.kind, name);
  const { secret, other, isPublic, secretPart = {} } = await formats[recipe.kind].generate(recipe, random);
  return {
    values: new Map([
      [secretName, new SecretValue(secret)],
      [otherName, new SecretValue(other)],
    ]),
    publicTexts: new Map(isPublic ? [[otherName, other]] : []),
    secretParts: new Map([
      [secretName, new SecretValue(secretPart.secret ?? secret)],
      ...(isPublic ? [] : [[otherName, new SecretValue(secretPart.other ?? other)] as const]),
    ]),
  };
}

/** The Vault key names of both halves, the private half first. Throws bad-argument if either name is invalid. */
export function keyPairNames(kind: KeyPairKind, name: KeyName): readonly [KeyName, KeyName] {
  const [first, second] = formats[kind].suffixes.map((ending) => KeyName.safeParse(`${name}${ending}`));
  if (first?.success && second?.success) return [first.data, second.data];
  throw badOption('properties', 'the name is too long for a key pair', 'Choose a shorter name.');
}

/** Fills in the defaults. Throws bad-argument for text that would break the line it ends up in. */
export function createKeyPairRecipe(
  options: Pick<KeyPairRecipe, 'kind'> & Partial<KeyPairRecipe>,
): KeyPairRecipe {
  const { kind, comment = 'chatelaine', user = 'admin' } = options;
  if (!/^[\x21-\x7e]{1,100}$/.test(comment)) {
    throw badOption(
      'comment',
      'an SSH key comment must be a single word of up to 100 characters',
      'Use only letters, digits, `@` and `-`.',
    );
  }
  if (!/^[A-Za-z0-9._@-]{1,64}$/.test(user)) {
    throw badOption(
      'user',
      'the username can only contain letters, digits, dots, underscores, @ signs and hyphens',
      'Choose a different username.',
    );
  }
  return { kind, comment, user };
}
