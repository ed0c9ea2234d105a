/* The stored form of a record, implemented apart from the product so that a change to either one is noticed. */
import { createHmac } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { SigningKeys } from './releases.ts';

export const recordAnnotation = 'chatelaine.dev/record';

export const signatureAnnotation = 'chatelaine.dev/signature';

export interface JournalRecord {
  readonly kind: string;
  readonly phase: string;
  readonly step: number;
  readonly actor: { readonly id: string; readonly surface: string };
  readonly locks: readonly { readonly key: string }[];
  readonly messageRef?: { readonly ts?: string };
  readonly state: Readonly<Record<string, unknown>>;
}

export function roleOf({ metadata }: KubeObject): string {
  return metadata.labels?.['chatelaine.dev/role'] ?? '';
}

/** Locks and the leader's Lease have no record. */
export function hasRecord({ metadata }: KubeObject): boolean {
  return metadata.annotations?.[recordAnnotation] !== undefined;
}

export function recordOf({ metadata }: KubeObject): unknown {
  // Formats after the first have a prefix.
  const text = (metadata.annotations?.[recordAnnotation] ?? '').replace(/^v\d+:/, '');
  const packed = /^gzip:(.*)/.exec(text)?.[1];
  return JSON.parse(packed === undefined ? text : gunzipSync(Buffer.from(packed, 'base64')).toString());
}

export function journalOf(lease: KubeObject): JournalRecord {
  return recordOf(lease) as JournalRecord;
}

export function withAnnotation(lease: KubeObject, name: string, value: string): KubeObject {
  const annotations = { ...lease.metadata.annotations, [name]: value };
  return { ...lease, metadata: { ...lease.metadata, annotations } };
}

/** Signs for the Lease's uid. The bot signs with all three keys, a terminal with the last two, an agent with one. */
export function signatureFor(lease: KubeObject, keys: SigningKeys): string {
  const { name, uid, annotations = {} } = lease.metadata;
  const text = `${JSON.stringify([roleOf(lease), name, uid])}\n${annotations[recordAnnotation]}`;
  const count = (annotations[signatureAnnotation] ?? '').split(' ').length;
  return [keys.SIGNING_KEYS, keys.TERMINAL_KEYS, keys.AGENT_KEYS]
    .slice(-count)
    .map((key) => createHmac('sha256', key).update(text).digest('base64url'))
    .join(' ');
}
