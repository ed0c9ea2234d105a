/** Works out what a key is, from its names, its path and the images of its workloads. */

import { upperSnakeCase } from '../text.ts';
import {
  clientSecretName,
  isCredentialName,
  isDataName,
  isLikelyJwtSecret,
  isPublicCertificate,
  isReplaceablePrivateKey,
  isSettingName,
  issuedTokenName,
  namesOfOneKind,
  passwordName,
  serverWord,
  tokenName,
  usualNames,
} from './common-names.ts';
import { allServerVariables } from './database-variables.ts';
import { findAppWithAdmin } from './first-start.ts';
import { type KeyKind, keyKinds, type Product, splitNames } from './product.ts';
import { findMentions, findProductByImage, products } from './products.ts';
import { looksLikeEncryptionKey } from './refused-names.ts';

export interface KeyClues {
  /** The key's name in Vault, followed by those in Secrets and in pods. */
  readonly names: readonly string[];
  /** Those of `names` that have other text around the value, such as `config.yaml`. They don't make it a file. */
  readonly enclosingNames?: readonly string[];
  readonly path?: string;
  /** The images and the names of the workloads that get the value. */
  readonly images?: readonly string[];
  readonly apps?: readonly string[];
  /** The names of the keys at the same path. */
  readonly otherKeys?: readonly string[];
}

export interface KeyIdentity {
  readonly kind: KeyKind;
  /** The app or vendor that the value belongs to. */
  readonly product?: Product | undefined;
  /** Set if this is only likely. That is enough for a suggestion, but not for a warning. */
  readonly isGuess?: boolean;
}

interface Surroundings extends Required<KeyClues> {
  readonly running: readonly Product[];
  /** The products that the path names, the last one first. */
  readonly inPath: readonly Product[];
}

/**
 * Returns undefined if nothing fits. If the names disagree, the kind that a generated value would harm most wins, unless
 * the value's server is among the workloads.
 */
export function identifyKey(clues: KeyClues): KeyIdentity | undefined {
  const identity = chooseIdentity(surroundingsOf(clues));
  // Only an app's row is evidence that nothing else depends on a value.
  return identity?.kind === 'own' && !identity.product ? { ...identity, isGuess: true } : identity;
}

function chooseIdentity(around: Surroundings): KeyIdentity | undefined {
  const { names: words } = around;
  const [key = ''] = words;
  const named = words.flatMap((name) => {
    const identity = identifyName(name, around);
    const isEnclosing =
      name !== key && around.enclosingNames.includes(name) && !isReplaceablePrivateKey(name);
    return identity === undefined || (identity.kind === 'file' && isEnclosing) ? [] : { name, identity };
  });
  if (isSetting(key, named, around)) return { kind: 'setting' };
  const all = [...preferServer(named, around), ...identifyInPath(key, around)]
    .filter(({ kind }) => kind !== 'own' || !isClientsSecret(around))
    .toSorted(byHarm);
  const firm = all.find(({ isGuess }) => !isGuess);
  // Only a vendor's own row knows that its key protects nothing, whatever it is called.
  const issued = all.find(({ product, kind }) => product?.isVendor && kind === listedKind(product, key));
  return (isVendorsName(words, around) ? issued : undefined) ?? firm ?? all[0];
}

/** What one of the value's names says. */
interface Named {
  readonly name: string;
  readonly identity: KeyIdentity;
}

function isSetting(key: string, named: readonly Named[], { names, otherKeys }: Surroundings): boolean {
  if (names.some(isCredentialName)) return false;
  const isDatabaseSetting = names.some((name) => allServerVariables.has(name) && isSettingName(name));
  if (isSettingName(key) || isDatabaseSetting) return named.every(({ identity }) => identity.isGuess);
  return named.every(({ identity }) => identity.kind === 'file') && isPublicCertificate(key, otherKeys);
}

function preferServer(named: readonly Named[], around: Surroundings): readonly KeyIdentity[] {
  const served = named.find(({ identity }) => identity.kind === 'served')?.identity;
  if (served !== undefined)
    return named.filter((each) => !isClientsName(each, served)).map(({ identity }) => identity);
  // A likely server only overrules the names that leave open who issued the value.
  const likely = guessServer(named, around);
  const isOpen = ({ name, identity }: Named): boolean =>
    identity.isGuess === true || clientSecretName.test(name);
  return likely !== undefined && named.every((each) => isOpen(each) && isClientsName(each, likely))
    ? [likely]
    : named.map(({ identity }) => identity);
}

/** Clients call a server's secret a password or an S3 key. That only means another system if the name says which. */
function isClientsName({ name, identity: { kind, product } }: Named, served: KeyIdentity): boolean {
  const mentioned = [product, ...findMentions(name).map((each) => each.product)];
  return (
    (kind === 'issued' || kind === 'login') &&
    !serverWord.test(name) &&
    mentioned.every((each) => each === undefined || isSameServer(each, served.product))
  );
}

/** Valkey's clients call it Redis. */
function isSameServer(one: Product, other: Product | undefined): boolean {
  const isRedis = (each: Product | undefined): boolean => /^(?:redis|valkey)$/.test(each?.server?.type ?? '');
  return one === other || (isRedis(one) && isRedis(other));
}

/** If several workloads get a token, and one of them is its server, that one probably compares the two. */
function guessServer(named: readonly Named[], { apps, running }: Surroundings): KeyIdentity | undefined {
  if (new Set(apps).size < 2) return undefined;
  // Other providers keep their clients in a database, or want a hash. Dex also reads its connectors' secrets.
  const dex = running.find(({ server }) => server?.oidc === 'dex-oidc');
  if (dex !== undefined && named.some(({ name }) => clientSecretName.test(name)))
    return { kind: 'served', product: dex, isGuess: true };
  const isNamedAfterReader = (name: string): boolean => {
    const [, stem] = /^(.+)_API_?(?:KEY|TOKEN)$/.exec(name) ?? [];
    return stem !== undefined && apps.some((app) => `_${upperSnakeCase(app)}`.endsWith(`_${stem}`));
  };
  return named.some(({ name }) => isNamedAfterReader(name)) ? { kind: 'served', isGuess: true } : undefined;
}

function surroundingsOf({
  names,
  enclosingNames = [],
  path = '',
  images = [],
  apps = [],
  otherKeys = [],
}: KeyClues): Surroundings {
  return {
    names: [...new Set(names.map(upperSnakeCase))],
    enclosingNames: enclosingNames.map(upperSnakeCase),
    path,
    images,
    apps,
    otherKeys,
    running: (images.length > 0 ? images : apps).flatMap((each) => findProductByImage(each) ?? []),
    inPath: findMentions(path).map(({ product }) => product),
  };
}

/** `secret-key` at `paperless/s3` is the bucket's, although Paperless has a key of that name too. */
function isClientsSecret({ names, path }: Surroundings): boolean {
  const isPlain = names.every((name) => /^SECRET(?:_?KEY)?$/.test(name));
  return isPlain && /(?:^|[/_-])(?:s3|buckets?|backups?|oidc|oauth2?)(?:[/_-]|$)/i.test(path);
}

function isVendorsName(words: readonly string[], { images }: Surroundings): boolean {
  const isData = (name: string): boolean => isDataName(name) || looksLikeEncryptionKey(name, images);
  return words.every((name) => !isData(name) || /^APP_KEY$|PRIVATE_KEY$/.test(name));
}

function byHarm(one: KeyIdentity, other: KeyIdentity): number {
  const rankOf = ({ kind, product }: KeyIdentity): number => 2 * keyKinds.indexOf(kind) + Number(!product);
  return rankOf(one) - rankOf(other);
}

function withoutUnderscores(name: string): string {
  return name.replaceAll('_', '');
}

const listedKinds = new Map(
  products.map((product) => {
    const kinds = keyKinds.flatMap((kind) =>
      splitNames(product.keys?.[kind]).map((name) => [withoutUnderscores(name), kind] as const),
    );
    return [product, new Map(kinds)];
  }),
);

function listedKind(product: Product, name: string): KeyKind | undefined {
  return listedKinds.get(product)?.get(withoutUnderscores(name));
}

function identifyName(name: string, around: Surroundings): KeyIdentity | undefined {
  const listed = findListed(name, around);
  if (listed && (listed.kind === 'data' || listed.product?.isVendor)) return listed;
  return (
    identifyProtected(name, around) ??
    listed ??
    (isSettingName(name) ? undefined : identifyUnlisted(name, around))
  );
}

function identifyProtected(name: string, around: Surroundings): KeyIdentity | undefined {
  if (isReplaceablePrivateKey(name) && isReplaceablePrivateKey(withPath(name, around)))
    return { kind: 'file' };
  if (looksLikeEncryptionKey(name, around.images) || isDataName(name)) return { kind: 'data' };
  const product = findAppWithAdmin([name], around.images);
  return product && { kind: 'first-start', product };
}

/** Looks for the name in the row of each product that it mentions, that reads it, or that the path mentions. */
function findListed(name: string, around: Surroundings): KeyIdentity | undefined {
  const { running, inPath } = around;
  const candidates = [
    ...findMentions(name),
    ...running.filter((each) => mayOwn(each, name, around)).map((product) => ({ product, rest: name })),
    ...inPath
      .filter((each) => ['data', 'login'].includes(listedKind(each, name) ?? ''))
      .map((product) => ({ product, rest: name })),
  ];
  const found = candidates.flatMap(({ product, rest }) => asListed(product, rest, around) ?? []);
  return found.toSorted(byHarm).find(({ isGuess }) => !isGuess) ?? found[0];
}

/** An app also reads the keys of others, which then have another app's path, or as plain a name as `password`. */
function mayOwn(product: Product, name: string, { inPath: [owner] }: Surroundings): boolean {
  if (product.isVendor && looksLikeEncryptionKey(name, [])) return false;
  const kind = listedKind(product, name);
  if (owner?.name === product.name || (kind !== 'own' && kind !== 'served')) return true;
  return !/^(?:PASS(?:WORD)?|API_?KEY)$/.test(name) && !hasClients(owner);
}

export function hasClients(product: Product | undefined): boolean {
  return Boolean(product && (product.isVendor ?? product.tokens ?? product.server));
}

function asListed(product: Product, name: string, { running }: Surroundings): KeyIdentity | undefined {
  const kind = listedKind(product, name);
  if (kind === undefined) return undefined;
  // Unless the server gets this very key, it is a client's copy.
  const isCopy = kind === 'served' && !running.includes(product);
  return isCopy ? { kind: 'login', product, isGuess: true } : { kind, product };
}

function identifyUnlisted(name: string, around: Surroundings): KeyIdentity | undefined {
  const kindIn = (rules: typeof usualNames): KeyIdentity | undefined => {
    const kind = rules.find(([pattern]) => pattern.test(name))?.[1];
    return kind && { kind };
  };
  const [{ product } = { product: undefined }] = findMentions(name);
  const named = kindIn(namesOfOneKind);
  if (!product?.isVendor)
    return (
      named ?? guessJwtSecret(name, around) ?? kindIn(usualNames) ?? identifyLogin(name, product, around)
    );
  // `LASTFM_SESSION_KEY` is a login at the vendor, and doesn't sign the app's own sessions.
  if (named?.kind === 'own') return { kind: 'issued', product, isGuess: true };
  return named ?? issuedBy(product, name, around);
}

/** A known app's key of that name may be a PEM file, so it needs a row. */
function guessJwtSecret(name: string, { otherKeys }: Surroundings): KeyIdentity | undefined {
  const isLikely = findMentions(name).length === 0 && isLikelyJwtSecret(name, otherKeys);
  return isLikely ? { kind: 'own', isGuess: true } : undefined;
}

/** If the issuer gets the value too, a script may install it there. */
function issuedBy(product: Product, name: string, { running, apps }: Surroundings): KeyIdentity {
  const isReader = [
    ...running,
    ...apps.flatMap((app) => findMentions(app).map((each) => each.product)),
  ].includes(product);
  return {
    kind: 'issued',
    product,
    isGuess: isReader || !/(?:KEY|TOKEN|SECRET|PAT|WEBHOOK|URL)$/.test(name),
  };
}

function identifyLogin(
  name: string,
  product: Product | undefined,
  around: Surroundings,
): KeyIdentity | undefined {
  if (/ADMIN_PASS(?:WORD)?$/.test(name)) return { kind: 'first-start', isGuess: true };
  if (passwordName.test(name)) return { kind: 'login', product, isGuess: !name.includes('_') };
  if (product?.tokens !== undefined && isAppsToken(name)) return issuedBy(product, name, around);
  // Homepage only has the credentials of the apps that it shows.
  const isOthers =
    /^HOMEPAGE_\w+_(?:KEY|TOKEN|SECRET)$/.test(name) ||
    issuedTokenName.test(name) ||
    (tokenName.test(name) && isNamedAfterOther(name, around));
  return isOthers ? { kind: 'issued', isGuess: true } : undefined;
}

/** `GRAFANA_API_KEY` is one, and `GRAFANA_SECRET_KEY` or `GRAFANA_RENDERER_TOKEN` isn't. */
function isAppsToken(name: string): boolean {
  const [{ rest } = { rest: '' }] = findMentions(name);
  return /^(?:(?:API|ACCESS|AUTH|BOT|RUNNER|REGISTRATION|BOUNCER|SA|SERVICE_ACCOUNT|ROOT_TOKEN|PROMETHEUS)_?)*(?:KEY|TOKEN(?:_SECRET)?|PAT|AUTH|API_SECRET)$/.test(
    rest,
  );
}

/** Whether a token is named after something other than the apps that read it, which has then issued it. */
function isNamedAfterOther(name: string, { apps, path, running }: Surroundings): boolean {
  const stem = withoutUnderscores(name.replace(/(?:^|_)(?:API|AUTH)?_?(?:KEY|TOKEN|PAT)$/, ''));
  const subject = stem || withoutUnderscores(upperSnakeCase(path.replace(/.*\//, '')));
  const own = [...apps, ...running.map((each) => each.name)].map((each) =>
    withoutUnderscores(upperSnakeCase(each)),
  );
  const isToken = /(?:API_?KEY|TOKEN|PAT)$/.test(name) && (stem !== '' || apps.length > 0);
  return isToken && subject !== '' && !own.some((app) => app.includes(subject) || subject.startsWith(app));
}

/** `app` and `key` aren't Laravel's APP_KEY, and `authentik/config` is Authentik's own path. */
const fillers = /(?<=^|_)(?:APPS?|CONFIG|ENV|SECRETS?|CREDENTIALS|CREDS)_/g;

function withPath(key: string, { path }: Surroundings): string {
  return `${`${upperSnakeCase(path).replaceAll('/', '_')}_`.replace(fillers, '')}${key}`;
}

/** Covers a key whose name says little, such as `token` at `cloudflare/zone-editor`. */
function identifyInPath(key: string, around: Surroundings): readonly KeyIdentity[] {
  if (around.path === '') return [];
  const name = withPath(key, around);
  const [mention] = findMentions(name);
  const listed = mention && asListed(mention.product, mention.rest, around);
  if (listed !== undefined) return [listed];
  const folders = around.path.split('/').filter((each) => each !== 'app');
  const isData = (folder: string): boolean => looksLikeEncryptionKey(`${folder}_${key}`, []);
  if (!looksLikeEncryptionKey(key, []) && folders.some(isData)) return [{ kind: 'data' }];
  if (passwordName.test(key)) return [];
  const guess = guessFromPath(name.replace(/_TOKEN_TOKEN$/, '_TOKEN'), around);
  return guess === undefined ? [] : [{ ...guess, isGuess: true }];
}

function guessFromPath(name: string, { inPath }: Surroundings): KeyIdentity | undefined {
  const [mention] = findMentions(name);
  // An app that takes its API key from a variable may get it from here.
  const issuer =
    mention?.product.tokens && listedKind(mention.product, 'API_KEY') === undefined && isAppsToken(name)
      ? mention.product
      : undefined;
  const product = inPath.find(({ isVendor }) => isVendor) ?? issuer;
  const isS3Key = /(?:^|_)(?:S3|AWS|R2|MINIO)_/.test(name) && isCredentialName(name);
  return product !== undefined || isS3Key ? { kind: 'issued', product } : undefined;
}
