/** A mock of AWS IAM, for what SeaweedFS does differently: the limit of two keys, creation dates, delays and error codes. */

import { randomBytes } from 'node:crypto';
import { AwsV4Signer } from 'aws4fetch';
import { type Received, type Reply, startHttpStandIn } from '../../../../playground/http-stand-in.ts';

interface Key {
  readonly id: string;
  readonly secret: string;
  readonly user: string;
  createdAt: number;
  status: string;
  /** How many more requests are rejected because the key is new. */
  delay: number;
}

export async function startAwsMock(givenAdmin?: Pick<Key, 'id' | 'secret'>) {
  const keys = new Map<string, Key>();
  const keysOf = (user: string) => [...keys.values()].filter((key) => key.user === user);
  function createKey(user: string, delay = 0) {
    const [id, secret] = [
      `AKIA${randomBytes(8).toString('hex').toUpperCase()}`,
      randomBytes(30).toString('base64'),
    ];
    keys.set(id, { id, secret, user, createdAt: Date.now(), status: 'Active', delay });
    return { id, secret };
  }
  const putKey = (key: Key): void => void keys.set(key.id, key);
  const admin = givenAdmin ?? createKey('admin');
  putKey({ ...admin, user: 'admin', createdAt: Date.now(), status: 'Active', delay: 0 });

  function act({
    Action: action = '',
    UserName: user = '',
    AccessKeyId: id,
    Status: status = '',
  }: Record<string, string>): Reply {
    const result = (xml: string) => ({
      status: 200,
      body: `<${action}Response>\n  <${action}Result>${xml}</${action}Result>\n</${action}Response>`,
    });
    if (action === 'ListAccessKeys')
      return result(
        `<AccessKeyMetadata>${keysOf(user).map(member).join('\n')}</AccessKeyMetadata><IsTruncated>false</IsTruncated>`,
      );
    if (action === 'CreateAccessKey') {
      if (keysOf(user).length >= 2) return awsError(409, 'LimitExceeded');
      const key = createKey(user, 1);
      return result(
        `<AccessKey><AccessKeyId>${key.id}</AccessKeyId><SecretAccessKey>${key.secret}</SecretAccessKey></AccessKey>`,
      );
    }
    const key = keysOf(user).find((each) => each.id === id);
    if (key === undefined) return awsError(404, 'NoSuchEntity');
    if (action === 'UpdateAccessKey') Object.assign(key, { status, delay: 1 });
    else if (action === 'DeleteAccessKey') keys.delete(key.id);
    // The admin has only the four documented permissions.
    else return awsError(403, 'AccessDenied');
    return result('');
  }

  const server = await startHttpStandIn('aws', async (call) => {
    const caller = keys.get(/Credential=(\w+)/.exec(call.headers['authorization'] ?? '')?.[1] ?? '');
    if (caller?.status !== 'Active' || caller.delay-- > 0) return awsError(403, 'InvalidClientTokenId');
    if (!(await isSignedBy(caller, call))) return awsError(403, 'SignatureDoesNotMatch');
    return caller.id === admin.id
      ? act(Object.fromEntries(new URLSearchParams(call.body)))
      : awsError(403, 'AccessDenied');
  });
  return { ...server, admin, keysOf, createKey, putKey };
}

function member({ id, status, createdAt }: Key): string {
  const date = new Date(createdAt).toISOString().replace(/\.\d+/, '');
  return `<member><AccessKeyId>${id}</AccessKeyId><Status>${status}</Status><CreateDate>${date}</CreateDate></member>`;
}

async function isSignedBy({ id, secret }: Key, { method, url, headers, body }: Received): Promise<boolean> {
  const scope = { service: 'iam', region: 'us-east-1', datetime: headers['x-amz-date'] };
  const signer = new AwsV4Signer({
    ...scope,
    method,
    url: `http://${headers['host']}${url}`,
    body,
    accessKeyId: id,
    secretAccessKey: secret,
  });
  return (await signer.authHeader()) === headers['authorization'];
}

export function awsError(status: number, code: string): Reply {
  return {
    status,
    body: `<ErrorResponse><Error><Code>${code}</Code><Message>Text from AWS</Message></Error></ErrorResponse>`,
  };
}
