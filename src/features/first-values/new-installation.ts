/** Tells a new installation from a rebuilt Vault that hasn't been restored, as far as the mount and an admin's answer can. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { fallBackOn, isKnownError } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import type { Context, View } from '../../engine/operation.ts';
import { everything } from '../../engine/permissions/freeze-scope.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { hasNeverSynced } from '../../keys/selection/missing.ts';
import { type ListOccasion, listMount, type UnreadSource } from '../unread-paths/exports.ts';
import type { AppSecrets } from './apps.ts';
import type { Offer } from './offer/offer.ts';

const maxRemembered = 50;

/** The mounts that a person has called new, each with the cluster ID of its Vault, which a rebuild changes. */
export const newInstallations: RecordKind<string[]> = {
  name: 'optional-new-mounts',
  schema: z.array(z.string().max(400)).max(maxRemembered),
  replacesUnsigned: true,
};

export const newInstallationLabel = 'It is a new installation';

type Source = Pick<View, 'vault'> & { readonly records: RecordStore; readonly call: Call };

/** Returns the mount's entry in the record, or undefined if Vault doesn't tell its cluster ID. */
export async function entryOfMount({ vault, call }: Source): Promise<string | undefined> {
  const clusterId = (await vault.replicas(call)).find((each) => each.clusterId !== undefined)?.clusterId;
  return clusterId && `${clusterId} ${vault.mount}`;
}

export async function rememberAsNew({ records, call }: Source, entry: string): Promise<void> {
  const store = records.of(newInstallations);
  const stored = await store.get(call);
  // If two answers collide, the bot only asks once more.
  await store.save(stored, [...new Set([...(stored?.record ?? []), entry])].slice(-maxRemembered), call);
}

/** Threat: one team's answer silences the question for the apps of all the others. */
export function mayCallNew({ permissions, actor }: Pick<Context, 'permissions' | 'actor'>): boolean {
  try {
    permissions.requireForFreeze(actor, 'rotate', everything);
    return true;
  } catch (error) {
    if (!isKnownError(error, 'not-permitted')) throw error;
    return false;
  }
}

/** Marks the offer of an app that has never synced, if its mount has no old value, and nobody has called that mount new. */
export async function withMountAge(
  source: Source & UnreadSource,
  app: AppSecrets,
  offer: Offer,
  occasion: ListOccasion,
): Promise<Offer> {
  const { records, call } = source;
  if (!app.some(hasNeverSynced) || !(await isYoung(source, occasion).catch(fallBackTo(false, call))))
    return offer;
  const [entry, stored] = await Promise.all([
    entryOfMount(source).catch(fallBackTo(undefined, call)),
    records.of(newInstallations).get(call).catch(fallBackTo(undefined, call)),
  ]);
  return entry !== undefined && stored?.record?.includes(entry) ? offer : { ...offer, isMountYoung: true };
}

/** The first values of the other apps mustn't end the reminder while a rebuild is under way. */
const oldAfterMs = 7 * dayMs;

const maxPaths = 100;

/** A mount that the bot can't see whole doesn't count as young. The paths that have synced usually save listing it. */
async function isYoung(source: UnreadSource, occasion: ListOccasion): Promise<boolean> {
  const synced = source.secretSync.externalSecrets().filter((each) => !hasNeverSynced(each));
  const read = new Set(synced.flatMap(pathsOf));
  if (!(await areAllYoung(source, [...read]))) return false;
  const { found, gaps } = await listMount(source, occasion);
  return (
    gaps.length === 0 &&
    areAllYoung(
      source,
      found.filter((path) => !read.has(path)),
    )
  );
}

async function areAllYoung(
  { vault, clock, call }: UnreadSource,
  paths: readonly VaultPath[],
): Promise<boolean> {
  if (paths.length > maxPaths) return false;
  for (const path of paths) {
    const metadata = await vault.metadata(path, call).catch(fallBackOn(['vault-missing'], undefined));
    const times = [metadata?.createdTime, ...(metadata?.versions ?? []).map((each) => each.createdTime)];
    if (times.some((time = '') => Date.parse(time) < clock.now() - oldAfterMs)) return false;
  }
  return true;
}
