/** Manages Cloudflare API tokens of a user or an account. The identity is the name of the first token. */

import { z } from 'zod';
import type { HttpResponse } from '../../../adapters/clients/http.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import { WorkerError } from '../../error.ts';
import { CredentialId, CredentialSecret, isSameSecret } from '../credentials.ts';
import { requireShape, sendWithToken, successBody } from '../http.ts';
import type { IssuerContext, KeyIssuer, ListedKey } from '../issuer.ts';
import { expiryAfter, IssuerUrl, readAdminKey, requireSetting } from '../settings.ts';

const Options = z.strictObject({
  accountId: z
    .string()
    .regex(/^[0-9a-f]{32}$/)
    .optional(),
});

/** Cloudflare has more statuses than it documents, such as `revoked (exposed)`. */
const Verified = z.object({ id: CredentialId, status: z.string() });

const OptionalDate = z
  .string()
  .nullish()
  .transform((date) => date ?? undefined);

const Listed = Verified.extend({ name: z.string(), expires_on: OptionalDate });

/** A token's writable fields. An update replaces all of them. */
const Definition = z.object({
  name: z.string(),
  policies: z.array(
    z.object({
      effect: z.string(),
      resources: z.unknown(),
      permission_groups: z.array(z.object({ id: z.string() })),
    }),
  ),
  condition: z.unknown().optional(),
  expires_on: OptionalDate,
  not_before: OptionalDate,
});

const Created = z.object({ id: CredentialId, value: CredentialSecret });

const Errors = z.object({ errors: z.array(z.object({ code: z.int() })) });

/** The error codes for an unknown token and for a malformed one. */
const invalidTokenCodes = new Set([1000, 6003]);

const pageSize = 50;
const maxPages = 40;

type Api = (method: string, path: string, json?: object) => Promise<HttpResponse>;

export function openIssuer(context: IssuerContext): KeyIssuer {
  const { settings, entry, clock } = context;
  const base = requireSetting(IssuerUrl, settings.url ?? 'https://api.cloudflare.com/client/v4');
  const { accountId } = requireSetting(Options, settings.options);
  requireSetting(z.undefined(), entry.idKey);
  const [url, maxTokens] =
    accountId === undefined ? [`${base}/user/tokens`, 50] : [`${base}/accounts/${accountId}/tokens`, 500];
  const admin = readAdminKey(settings, 'token');
  const api: Api = (method, path, json) =>
    sendWithToken(context, admin, { method, url: url + path, json, creates: method === 'POST' });
  const verify = async (token: SecretValue): Promise<z.infer<typeof Verified> | undefined> => {
    if (!/^[!-~]+$/.test(token.open())) throw new WorkerError('stored-invalid');
    if (isSameSecret(token, admin)) throw new WorkerError('wrong-identity');
    const response = await sendWithToken(context, token, { method: 'GET', url: `${url}/verify` });
    return isInvalidToken(response) ? undefined : resultOf(Verified, response);
  };
  const setStatus = async (id: string, status: string): Promise<void> => {
    const definition = resultOf(Definition, await api('GET', `/${id}`));
    resultOf(z.unknown(), await api('PUT', `/${id}`, { ...definition, status }));
  };
  return {
    list: () => listTokens(api),
    identify: async ({ secret }) => (await verify(secret))?.id,
    works: async ({ secret }) => (await verify(secret))?.status === 'active',
    async create(name, modelId) {
      const { policies, condition } = resultOf(Definition, await api('GET', `/${modelId}`));
      const response = await api('POST', '', {
        name,
        policies,
        condition,
        expires_on: expiryAfter(clock.now(), entry),
      });
      // Cloudflare documents the limit, but not its error code.
      if (response.status >= 400 && (await listTokens(api)).length >= maxTokens)
        throw new WorkerError('key-limit');
      const { id, value } = resultOf(Created, response);
      return { id, secret: value };
    },
    disable: (id) => setStatus(id, 'disabled'),
    enable: (id) => setStatus(id, 'active'),
    async delete(id) {
      const response = await api('DELETE', `/${id}`);
      if (response.status !== 404) resultOf(z.unknown(), response);
    },
  };
}

async function listTokens(api: Api): Promise<readonly ListedKey[]> {
  const keys: ListedKey[] = [];
  for (let page = 1; page <= maxPages; page += 1) {
    const tokens = resultOf(
      z.array(Listed),
      await api('GET', `?include_expired=true&per_page=${pageSize}&page=${page}`),
    );
    for (const { id, name, status, expires_on: expiry } of tokens)
      keys.push({
        id,
        name,
        state: status === 'active' || status === 'disabled' ? status : 'unusable',
        hasExpiry: Boolean(expiry),
      });
    if (tokens.length < pageSize) return keys;
  }
  throw new WorkerError('issuer-unexpected');
}

function isInvalidToken({ body }: HttpResponse): boolean {
  return Errors.safeParse(body).data?.errors.some(({ code }) => invalidTokenCodes.has(code)) === true;
}

const Envelope = z.object({ success: z.literal(true), result: z.unknown().optional() });

function resultOf<Result>(schema: z.ZodType<Result>, response: HttpResponse): Result {
  if (isInvalidToken(response)) throw new WorkerError('issuer-denied');
  return requireShape(schema, requireShape(Envelope, successBody(response)).result);
}
