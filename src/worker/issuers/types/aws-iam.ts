/** Manages access keys through the AWS IAM API, which SeaweedFS also serves. The identity is the IAM user. */

import { z } from 'zod';
import type { HttpResponse } from '../../../adapters/clients/http.ts';
import { WorkerError } from '../../error.ts';
import { CredentialId, CredentialSecret } from '../credentials.ts';
import { requireShape, sendSigned, successBody, xmlText } from '../http.ts';
import type { IssuerContext, IssuerCredential, KeyIssuer, ListedKey, NewCredential } from '../issuer.ts';
import { type KeyNote, type KeyNotes, openKeyNotes } from '../notes.ts';
import { IssuerUrl, readAdminKey, requireSetting } from '../settings.ts';

const Options = z.strictObject({ region: z.string().default('us-east-1') });

const defaultUrl = 'https://iam.amazonaws.com';

const rejectedKeyCodes = new Set(['InvalidClientTokenId', 'InvalidAccessKeyId', 'SignatureDoesNotMatch']);

/** A key that appeared this soon after the worker announced one is the worker's. This covers the request's timeout. */
const createWindowMs = 15_000;

/** How long to keep a note whose key isn't listed. IAM is eventually consistent, so a new key may appear late. */
const orphanedNoteMs = 600_000;

type Api = (
  action: string,
  parameters?: Readonly<Record<string, string>>,
  caller?: IssuerCredential,
) => Promise<HttpResponse>;

interface AccessKey {
  readonly id: string;
  readonly isActive: boolean;
  /** NaN for SeaweedFS. */
  readonly createdAt: number;
}

export function openIssuer(context: IssuerContext): KeyIssuer {
  const { settings, entry, clock } = context;
  requireSetting(z.object({ idKey: z.string(), lifetimeMs: z.undefined() }), entry);
  const admin = {
    id: readAdminKey(settings, 'access-key-id').open(),
    secret: readAdminKey(settings, 'secret-access-key'),
  };
  const api = openApi(context, admin);
  const notes = openKeyNotes(context, admin.secret);
  const setStatus = async (id: string, status: string): Promise<void> =>
    void xmlOf(await api('UpdateAccessKey', { AccessKeyId: id, Status: status }));
  return {
    sharesPermissions: true,
    propagationMs: propagationMsAt(settings.url ?? defaultUrl),
    async list() {
      const { keys } = await listKeys(api);
      const all = await notes.read();
      return keys.map((key) => toListedKey(key, all, entry.identity));
    },
    async identify(credential) {
      if (credential.id === admin.id) throw new WorkerError('wrong-identity');
      return (await isAccepted(api, credential)) ? credential.id : undefined;
    },
    works: (credential) => isAccepted(api, credential),
    create: (name) => createKey(api, notes, name),
    async disable(id) {
      await notes.replace((note) => isRetirement(note, id), { at: clock.now(), id });
      await setStatus(id, 'Inactive');
    },
    async enable(id) {
      await setStatus(id, 'Active');
      await notes.replace((note) => isRetirement(note, id));
    },
    async delete(id) {
      const response = await api('DeleteAccessKey', { AccessKeyId: id });
      if (codeOf(response) !== 'NoSuchEntity') xmlOf(response);
      await notes.replace((note) => note.id === id);
    },
  };
}

/** Each AWS service learns of a new key separately. Other servers with this API accept it at once. */
export function propagationMsAt(url: string): number {
  return /\.amazonaws\.com(?:\.cn)?$/.test(new URL(url).hostname) ? 15_000 : 0;
}

function openApi(context: IssuerContext, admin: IssuerCredential): Api {
  const { settings, entry } = context;
  const url = `${requireSetting(IssuerUrl, settings.url ?? defaultUrl)}/`;
  const { region } = requireSetting(Options, settings.options);
  requireSetting(CredentialId, admin.id);
  return (action, parameters, caller = admin) => {
    const form = new URLSearchParams({
      Action: action,
      Version: '2010-05-08',
      UserName: entry.identity,
      ...parameters,
    });
    const creates = action === 'CreateAccessKey';
    return sendSigned(context, caller, {
      method: 'POST',
      url,
      service: 'iam',
      region,
      body: form.toString(),
      creates,
    });
  };
}

/** IAM checks the signature before the permission, so a key needs no permission for this. SeaweedFS lacks STS's test. */
async function isAccepted(api: Api, credential: IssuerCredential): Promise<boolean> {
  const response = await api('ListAccessKeys', {}, credential);
  if (rejectedKeyCodes.has(codeOf(response))) return false;
  if (codeOf(response) !== 'AccessDenied') keysIn(response);
  return true;
}

/** `now` is the time by the issuer's clock. */
async function listKeys(api: Api): Promise<{ readonly keys: readonly AccessKey[]; readonly now: number }> {
  const response = await api('ListAccessKeys');
  return { keys: keysIn(response), now: requireShape(z.number(), Date.parse(response.header('date') ?? '')) };
}

function keysIn(response: HttpResponse): readonly AccessKey[] {
  const xml = xmlOf(response);
  requireShape(z.literal('false').optional(), xmlText(xml, 'IsTruncated'));
  requireShape(z.string().includes('<ListAccessKeysResult'), xml);
  return xml
    .split('<member>')
    .slice(1)
    .map((member) => ({
      id: requireShape(z.string(), xmlText(member, 'AccessKeyId')),
      isActive: requireShape(z.string(), xmlText(member, 'Status')) === 'Active',
      createdAt: Date.parse(xmlText(member, 'CreateDate') ?? ''),
    }));
}

/** Announces the key in a note first, so that the next run finds it even if this one never learns its ID. */
async function createKey(api: Api, notes: KeyNotes, name: string): Promise<NewCredential> {
  const { keys, now: at } = await listKeys(api);
  const others = keys.filter(({ createdAt }) => createdAt >= at).map(({ id }) => id);
  const isOrphaned = (note: KeyNote): boolean =>
    at - note.at > orphanedNoteMs && !keys.some((key) => isAbout(note, key));
  await notes.replace(isOrphaned, { at, name, others });
  const response = await api('CreateAccessKey');
  if (response.status >= 400) await notes.replace((note) => note.name === name);
  const xml = xmlOf(response);
  const id = requireShape(CredentialId, xmlText(xml, 'AccessKeyId'));
  await notes.replace((note) => note.name === name, { at, name, id });
  return { id, secret: requireShape(CredentialSecret, xmlText(xml, 'SecretAccessKey')) };
}

function toListedKey(key: AccessKey, notes: readonly KeyNote[], identity: string): ListedKey {
  const { id } = key;
  const named = notes.filter((note) => note.name !== undefined && isAbout(note, key));
  const name = (named.find((note) => note.id === id) ?? named[0])?.name ?? identity;
  if (key.isActive) return { id, name, state: 'active' };
  const isRetired = notes.some((note) => isRetirement(note, id));
  return { id, name, state: isRetired ? 'disabled' : 'unusable', isRetired };
}

function isAbout({ id, at, others = [] }: KeyNote, key: AccessKey): boolean {
  if (id !== undefined) return id === key.id;
  return key.createdAt >= at && key.createdAt <= at + createWindowMs && !others.includes(key.id);
}

function isRetirement(note: KeyNote, id: string): boolean {
  return note.id === id && note.name === undefined;
}

function codeOf({ body }: HttpResponse): string {
  return xmlText(body, 'Code') ?? '';
}

function xmlOf(response: HttpResponse): string {
  if (codeOf(response) === 'LimitExceeded') throw new WorkerError('key-limit');
  if (codeOf(response) === 'NoSuchEntity') throw new WorkerError('wrong-identity');
  return requireShape(z.string(), successBody(response));
}
