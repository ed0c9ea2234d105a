/** What the tests need from any real S3 server. */

import { AwsClient } from 'aws4fetch';

export interface S3Key {
  readonly id: string;
  readonly secret: string;
}

export interface S3Server {
  readonly s3Url: string;
  readonly region: string;
  /** Creates a key by hand, for a user or with a name. It can read and write the bucket with that name. */
  createKey(name: string): Promise<S3Key>;
}

/** Sends a signed GET, or a PUT if there is a body, and returns the status. `path` starts with the bucket. */
export async function s3Status(
  { s3Url, region }: Omit<S3Server, 'createKey'>,
  { id, secret }: S3Key,
  path: string,
  body?: string,
): Promise<number> {
  const client = new AwsClient({
    accessKeyId: id,
    secretAccessKey: secret,
    service: 's3',
    region,
    retries: 0,
  });
  const response = await client.fetch(`${s3Url}/${path}`, {
    method: body === undefined ? 'GET' : 'PUT',
    body,
  });
  await response.arrayBuffer();
  return response.status;
}

export function bucketPolicy(bucket: string): string {
  const statement = {
    Effect: 'Allow',
    Action: ['s3:GetObject', 's3:PutObject', 's3:ListBucket'],
    Resource: [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`],
  };
  return JSON.stringify({ Version: '2012-10-17', Statement: [statement] });
}
