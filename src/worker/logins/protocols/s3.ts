/** Tests an S3 key by listing the buckets, or the bucket in the URL. */

import { AwsV4Signer } from 'aws4fetch';
import type { HttpResponse } from '../../../adapters/clients/http.ts';
import { xmlText } from '../../issuers/http.ts';
import type { LogIn } from '../login.ts';
import { sendOnly } from '../request.ts';

export const logIn: LogIn = async (target, { id = target.user ?? '', secret }) => {
  const url = new URL(target.url);
  if (url.pathname !== '/') url.search = 'list-type=2&max-keys=1';
  const request = { method: 'GET', url: url.href };
  const signed = await new AwsV4Signer({
    ...request,
    service: 's3',
    region: target.options?.region ?? 'us-east-1',
    accessKeyId: id,
    secretAccessKey: secret.open(),
  }).sign();
  const headers = Object.fromEntries(signed.headers);
  const response = await sendOnly(target, { ...request, headers, wantsText: true });
  return typeof response === 'string' ? response : answerOf(response);
};

function answerOf({ status, body }: HttpResponse): Awaited<ReturnType<LogIn>> {
  if (status === 200)
    return typeof body === 'string' && /<List(?:AllMyBuckets|Bucket)Result/.test(body)
      ? 'accepted'
      : 'unexpected';
  // AccessDenied alone proves nothing: AWS sends it for a right key, and Garage for a wrong one.
  const isRefused =
    ['InvalidAccessKeyId', 'SignatureDoesNotMatch'].includes(xmlText(body, 'Code') ?? '') ||
    /^Forbidden: (?:Invalid signature|No such key)/.test(xmlText(body, 'Message') ?? '');
  return status === 403 && isRefused ? 'refused' : 'unexpected';
}
