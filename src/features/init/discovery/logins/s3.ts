/** Recognises the secret half of an S3 key. */

import { wholeKeyOf } from '../../../../core/ports/topology.ts';
import { type Address, asIdentifier, asPort, parseAddress } from '../address.ts';
import { type NamedSetting, Neighbours, suffix } from '../neighbours.ts';
import type { Endpoint } from '../network.ts';
import {
  asGuess,
  type FoundLogin,
  type KeyUse,
  type LoginField,
  nameIn,
  urlOf,
  vaultKeyOf,
} from './login.ts';
import { settingOf } from './server.ts';

const secretSuffix = /(?:^|_)(?:SECRET_ACCESS_KEY|ACCESS_(?:KEY_)?SECRET|SECRET_KEY|SECRET)$/;

const storage = /(?:^|_)(?:S3|AWS|MINIO|GARAGE|R2|B2|BUCKET|OBJECT_?STOR(?:E|AGE)|LITESTREAM)(?:_|$)/;

/** These services of AWS have keys that can't list a bucket. */
const otherService = /(?:^|_)(?:SES|SNS|SQS|KMS|ROUTE_?53|BEDROCK|RPC|ADMIN)(?:_|$)/;

const suffixes = {
  id: suffix('ACCESS_KEY(?:_ID)?|ACCESS_ID'),
  // With another stem, these may name an encryption key.
  shortId: suffix('KEY(?:_ID)?'),
  endpoint: suffix('(?:S3_)?(?:ENDPOINT(?:_URL)?(?:_S3)?|ENDPOINTS|HOST(?:NAME)?|URL)', true),
  port: suffix('PORT', true),
  bucket: suffix('(?:S3_)?BUCKET(?:_NAME)?', true),
  region: suffix('(?:S3_|DEFAULT_)?REGION(?:_NAME)?', true),
};

export function isS3Name(words: string): boolean {
  const isSecret = words.endsWith('SECRET_ACCESS_KEY') || (secretSuffix.test(words) && storage.test(words));
  return isSecret && !otherService.test(words) && !words.endsWith('CLIENT_SECRET');
}

export function findS3Login(use: KeyUse): FoundLogin | undefined {
  const { setting, settings } = use;
  if (!secretSuffix.test(setting.words) || wholeKeyOf(setting.value) === undefined) return undefined;
  const stem = setting.words.replace(secretSuffix, '');
  const near = new Neighbours(
    settings,
    stem,
    (other) => storage.test(other) && !/PUBLIC|CDN|WEB/.test(other),
  );
  const isBesideBucket =
    setting.words.endsWith('SECRET_KEY') && near.findExact(suffixes.bucket) !== undefined;
  const id =
    isS3Name(setting.words) || isBesideBucket
      ? (near.find(suffixes.id) ?? near.findExact(suffixes.shortId))
      : undefined;
  return id && { type: 's3', ...idFields(use, id), ...addressFields(use, near) };
}

function addressFields({ settings, app, network }: KeyUse, near: Neighbours): Partial<FoundLogin> {
  const source = near.find(suffixes.endpoint) ?? settings.find(({ words }) => words === 'RESTIC_REPOSITORY');
  const address = parseAddress(source?.value);
  const { host, port = asPort(near.findExact(suffixes.port)?.value), path } = address;
  const region = near.find(suffixes.region);
  if (host === undefined) return { url: {}, region: region && nameIn(region) };
  const endpoint = network.resolve(app, host, port);
  const bucket = nameIn(near.find(suffixes.bucket)).value ?? path[0];
  const url = { ...bucketUrl(address, endpoint, bucket), source: source?.name };
  return { url, region: regionOf(region, endpoint), endpoint, server: endpoint.server };
}

/** A check can only read an ID from the same path. */
function idFields({ key }: KeyUse, id: NamedSetting): Pick<FoundLogin, 'idKey' | 'user'> {
  const idKey = wholeKeyOf(id.value);
  const isBeside = idKey?.mount === key.mount && idKey.path === key.path && idKey.key !== key.key;
  if (isBeside) return { idKey };
  return {
    user: /(?:ACCESS_KEY|ID)$/.test(id.words)
      ? { value: asIdentifier(id.value), source: id.name, storedIn: vaultKeyOf(id) }
      : {},
  };
}

function bucketUrl(address: Address, endpoint: Endpoint, bucket: string | undefined): LoginField {
  const { scheme = endpoint.host.endsWith('.svc') ? 'http' : 'https' } = address;
  if (!/^https?$/.test(scheme)) return {};
  // Garage and MinIO let every key list its own buckets. Other services may not.
  if (endpoint.server?.kind.type === 's3') return urlOf(scheme, endpoint);
  if (bucket === undefined) return asGuess(urlOf(scheme, endpoint));
  const url = urlOf(scheme, endpoint, [bucket]);
  return address.scheme === undefined && endpoint.port !== undefined ? asGuess(url) : url;
}

function regionOf(setting: NamedSetting | undefined, { server, host }: Endpoint): LoginField | undefined {
  const own = nameIn(setting);
  if (server?.kind.isGarage) {
    const configured = nameIn(settingOf(server, /(?:^|_)S3_REGION$/));
    return [configured, own].find(({ value }) => value !== undefined) ?? { suggestion: 'garage' };
  }
  const inHost = /^s3[.-]([a-z]+-[a-z]+-\d+)\./.exec(host)?.[1];
  if (inHost !== undefined) return { value: inHost };
  return setting === undefined && !host.endsWith('.amazonaws.com') ? undefined : own;
}
