/** Manages S3 keys through version 2 of Garage's admin API. The identity is the name of the first key. */

import { z } from 'zod';
import type { HttpResponse } from '../../../adapters/clients/http.ts';
import { CredentialId, CredentialSecret, isSameSecret } from '../credentials.ts';
import { requireShape, sendSigned, sendWithToken, successBody } from '../http.ts';
import type { IssuerContext, IssuerCredential, KeyIssuer, ListedKey } from '../issuer.ts';
import { expiryAfter, IssuerUrl, readAdminKey, requireSetting } from '../settings.ts';

const Options = z.strictObject({ s3Url: IssuerUrl.optional(), region: z.string().default('garage') });

const Listed = z.object({
  id: z.string(),
  name: z.string(),
  expiration: z.string().nullish(),
  expired: z.boolean(),
});

const Key = z.object({ accessKeyId: CredentialId, secretAccessKey: CredentialSecret, expired: z.boolean() });

const Permissions = z.record(z.string(), z.boolean());

const Access = z.object({
  permissions: Permissions,
  buckets: z.array(z.object({ id: z.string(), localAliases: z.array(z.string()), permissions: Permissions })),
});

/** Garage can't disable a key. This expiry date does that, and tells such a key from one that has really expired. */
const disabledDate = '2000-01-01T00:00:00Z';

/** The name of the key that `--default-access-key` creates. Garage doesn't start once that key has been deleted. */
const defaultKeyName = 'default access key';

type Api = (endpoint: string, json?: object) => Promise<HttpResponse>;

export function openIssuer(context: IssuerContext): KeyIssuer {
  const { settings, entry, clock } = context;
  const url = requireSetting(IssuerUrl, settings.url);
  const { s3Url, region } = requireSetting(Options, settings.options);
  requireSetting(z.string(), entry.idKey);
  const token = readAdminKey(settings, 'token');
  const api: Api = (endpoint, json) =>
    sendWithToken(context, token, {
      method: json ? 'POST' : 'GET',
      url: `${url}/v2/${endpoint}`,
      json,
      creates: endpoint === 'CreateKey',
    });
  const expiry = (): object => {
    const expiration = expiryAfter(clock.now(), entry);
    return expiration === undefined ? { neverExpires: true } : { expiration };
  };
  return {
    identifiesDisabledKeys: true,
    list: async () => resultOf(z.array(Listed), await api('ListKeys')).map(toListedKey),
    identify: async (credential) => (await findKey(api, credential))?.accessKeyId,
    async works(credential) {
      if (s3Url === undefined) return (await findKey(api, credential))?.expired === false;
      const response = await sendSigned(context, credential, {
        method: 'GET',
        url: `${s3Url}/`,
        service: 's3',
        region,
      });
      if (response.status === 403) return false;
      resultOf(z.string().regex(/<ListAllMyBucketsResult/), response);
      return true;
    },
    async create(name, modelId) {
      const { permissions, buckets } = resultOf(Access, await api(`GetKeyInfo?${byId(modelId)}`));
      const key = resultOf(Key, await api('CreateKey', { name, allow: permissions, ...expiry() }));
      await grant(api, key.accessKeyId, buckets);
      return { id: key.accessKeyId, secret: key.secretAccessKey };
    },
    disable: async (id) => void successBody(await api(`UpdateKey?${byId(id)}`, { expiration: disabledDate })),
    enable: async (id) => void successBody(await api(`UpdateKey?${byId(id)}`, expiry())),
    async delete(id) {
      const response = await api(`DeleteKey?${byId(id)}`, {});
      if (!isMissing(response)) successBody(response);
    },
  };
}

function toListedKey({ id, name, expiration, expired }: z.infer<typeof Listed>): ListedKey {
  const key = { id, name, isPermanent: name === defaultKeyName };
  if (Date.parse(expiration ?? '') === Date.parse(disabledDate)) return { ...key, state: 'disabled' };
  return { ...key, state: expired ? 'unusable' : 'active', hasExpiry: Boolean(expiration) };
}

/** Returns undefined unless the key exists and has this secret. */
async function findKey(
  api: Api,
  { id = '', secret }: IssuerCredential,
): Promise<z.infer<typeof Key> | undefined> {
  const response = await api(`GetKeyInfo?${byId(id)}&showSecretKey=true`);
  if (isMissing(response)) return undefined;
  const key = resultOf(Key, response);
  return isSameSecret(key.secretAccessKey, secret) ? key : undefined;
}

async function grant(
  api: Api,
  accessKeyId: string,
  buckets: z.infer<typeof Access>['buckets'],
): Promise<void> {
  for (const { id: bucketId, permissions, localAliases } of buckets) {
    successBody(await api('AllowBucketKey', { bucketId, accessKeyId, permissions }));
    // An app may know its bucket by a name that exists only for its key.
    for (const localAlias of localAliases)
      successBody(await api('AddBucketAlias', { bucketId, accessKeyId, localAlias }));
  }
}

const NoSuchKey = z.object({ code: z.literal('NoSuchAccessKey') });

/** The status alone could come from a proxy. */
function isMissing({ status, body }: HttpResponse): boolean {
  return status === 404 && NoSuchKey.safeParse(body).success;
}

function resultOf<Result>(schema: z.ZodType<Result>, response: HttpResponse): Result {
  return requireShape(schema, successBody(response));
}

function byId(id: string): string {
  return `id=${encodeURIComponent(id)}`;
}
