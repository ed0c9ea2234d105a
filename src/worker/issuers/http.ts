/** Sends HTTP requests to an issuer, and reduces every failure to a code. */

import { AwsV4Signer } from 'aws4fetch';
import type { z } from 'zod';
import {
  abortReason,
  exchange,
  type HttpResponse,
  isServerError,
  type Request,
} from '../../adapters/clients/http.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import { WorkerError } from '../error.ts';
import type { IssuerContext, IssuerCredential } from './issuer.ts';

interface Call {
  readonly method: string;
  readonly url: string;
  /** Such a request is not sent again if it may have arrived. */
  readonly creates?: boolean;
}

const activity = 'calling the issuer';

async function send(
  { transport, clock, signal }: IssuerContext,
  request: Call & Omit<Request, 'signal'>,
): Promise<HttpResponse> {
  const isRepeatable = request.creates !== true;
  const options = {
    clock,
    activity,
    timeoutMs: 10_000,
    isRepeatable,
    toFault: () => abortReason(signal, activity),
  };
  const response = await exchange(options, signal, async (attempt) => {
    const received = await transport.send({ ...request, signal: attempt });
    // AWS reports a rate limit with status 400.
    return xmlText(received.body, 'Code') === 'Throttling' ? { ...received, status: 429 } : received;
  }).catch(() => undefined);
  if (response === undefined || isServerError(response)) throw new WorkerError('issuer-unreachable');
  if (response.status === 429) throw new WorkerError('issuer-rate-limited');
  return response;
}

/** Calls a JSON API. Throws issuer-unreachable and issuer-rate-limited, and returns any other response. */
export function sendWithToken(
  context: IssuerContext,
  token: SecretValue,
  { json, ...call }: Call & { readonly json?: object | undefined },
): Promise<HttpResponse> {
  const headers = { authorization: `Bearer ${token.open()}`, 'content-type': 'application/json' };
  return send(context, { ...call, headers, body: json && JSON.stringify(json) });
}

/** Calls an XML API with AWS Signature Version 4. The response's body is text. Throws like `sendWithToken`. */
export async function sendSigned(
  context: IssuerContext,
  { id = '', secret }: IssuerCredential,
  call: Call & { readonly service: string; readonly region: string; readonly body?: string },
): Promise<HttpResponse> {
  const signed = await new AwsV4Signer({ ...call, accessKeyId: id, secretAccessKey: secret.open() }).sign();
  if (call.body !== undefined) signed.headers.set('content-type', 'application/x-www-form-urlencoded');
  return send(context, { ...call, headers: Object.fromEntries(signed.headers), wantsText: true });
}

/** Returns the body of a successful response. */
export function successBody({ status, body }: HttpResponse): unknown {
  if (status === 401 || status === 403) throw new WorkerError('issuer-denied');
  if (status >= 300) throw new WorkerError('issuer-unexpected');
  return body;
}

export function requireShape<Parsed>(schema: z.ZodType<Parsed>, body: unknown): Parsed {
  const result = schema.safeParse(body);
  if (!result.success) throw new WorkerError('issuer-unexpected');
  return result.data;
}

/** The text of the first element with this name. The fields that we read have no attributes or entities. */
export function xmlText(xml: unknown, name: string): string | undefined {
  return typeof xml === 'string'
    ? new RegExp(`<${name}>([^<&]*)</${name}>`).exec(xml)?.[1]?.trim()
    : undefined;
}
