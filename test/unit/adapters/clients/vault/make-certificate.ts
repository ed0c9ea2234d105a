import { generateKeyPairSync, sign } from 'node:crypto';
import { isIPv4 } from 'node:net';

export interface CertificateOptions {
  /** The start and the end of its validity, in days from now. */
  readonly days?: readonly [from: number, to: number];
  readonly isAuthority?: boolean;
  readonly otherNames?: readonly string[];
  /** Default: it is self-signed. */
  readonly issuer?: { readonly name: string; readonly key: string };
}

/** A certificate for one name or address and its key, both PEM, created for this run. */
export function makeCertificate(
  name: string,
  { days: [from, to] = [-1, 1], isAuthority = false, otherNames = [], issuer }: CertificateOptions = {},
): { readonly cert: string; readonly key: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const algorithm = sequence(oid('2a8648ce3d040302'));
  const constraints = isAuthority
    ? [sequence(oid('551d13'), der(0x04, sequence(der(0x01, Buffer.from([255])))))]
    : [];
  const names = sequence(
    ...[name, ...otherNames].map((each) =>
      isIPv4(each) ? der(0x87, Buffer.from(each.split('.').map(Number))) : der(0x82, Buffer.from(each)),
    ),
  );
  const facts = sequence(
    der(0xa0, integer(2)),
    integer(Math.floor(Math.random() * 1e6) + 1),
    algorithm,
    commonName(issuer?.name ?? name),
    sequence(utcTime(from), utcTime(to)),
    commonName(name),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(sequence(oid('551d11'), der(0x04, names)), ...constraints)),
  );
  const signature = sign('sha256', facts, issuer?.key ?? privateKey);
  const whole = sequence(facts, algorithm, der(0x03, Buffer.from([0]), signature));
  const lines = whole.toString('base64').match(/.{1,64}/g) ?? [];
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`,
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}

function commonName(name: string): Buffer {
  return sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(name)))));
}

function der(tag: number, ...contents: readonly Buffer[]): Buffer {
  const content = Buffer.concat(contents);
  const size = content.length;
  const length = size < 128 ? [size] : size < 256 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

function sequence(...contents: readonly Buffer[]): Buffer {
  return der(0x30, ...contents);
}

function oid(hex: string): Buffer {
  return der(0x06, Buffer.from(hex, 'hex'));
}

function integer(value: number): Buffer {
  const hex = value.toString(16);
  const bytes = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  return der(0x02, (bytes[0] ?? 0) > 127 ? Buffer.concat([Buffer.from([0]), bytes]) : bytes);
}

function utcTime(days: number): Buffer {
  const at = new Date(Date.now() + days * 24 * 60 * 60_000).toISOString();
  return der(0x17, Buffer.from(`${at.slice(2, 19).replace(/[-T:]/g, '')}Z`));
}
