/** Reminds people to destroy a soft-deleted path when its grace period ends. */

import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import { findLeakOfDeletedVersion } from '../../../changes/lost/leaked.ts';
import { leakWarnings } from '../../../changes/lost/wording.ts';
import type { Call } from '../../../core/async/call.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import { describeUnknown, isKnownError } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import type { Permit } from '../../../core/permit.ts';
import type { ViewName } from '../../../core/ports/fleet.ts';
import type { Surface } from '../../../core/ports/surface.ts';
import { type SecretMetadata, undeleteCommand, type Vault } from '../../../core/ports/vault.ts';
import type { Role } from '../../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { Operations } from '../../../engine/operation.ts';
import type { StoredRecord } from '../../../engine/records/records.ts';
import { DeletedPath, type DeletedPaths } from '../../../workflows/proposals/deleted-paths.ts';
import { destroyCommand } from '../cards.ts';
import { ignoreRefusal } from './messages.ts';

export interface DeletedPathOptions {
  readonly deletedPaths: DeletedPaths;
  readonly vault: Pick<Vault, 'mount' | 'metadata'>;
  /**
   * Returns the Vault client for the mount that a record names. Undefined if that mount or its cluster is no longer
   * configured.
   */
  readonly vaultOf?: (view: ViewName) => Pick<Vault, 'mount' | 'metadata'> | undefined;
  readonly operations: Pick<Operations, 'permitDeletion'>;
  readonly surface: Pick<Surface, 'show'>;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly intervalMs: number;
}

/**
 * Sends one reminder to the channel where the removal was requested. The bot has no permission to destroy a path
 * itself. Paths that were restored or destroyed in the meantime are dropped silently.
 */
export function remindDeletedPaths(options: DeletedPathOptions): Loop {
  return everyWhileLeading(options, {
    name: 'sending removal reminders',
    everyMs: options.intervalMs,
    timeoutMs: 60_000,
    isLeader: () => options.role() === 'leader',
    work: (call) => checkAll(options, call),
  });
}

async function checkAll(options: DeletedPathOptions, call: Call): Promise<void> {
  const { deletedPaths, clock } = options;
  for (const stored of await deletedPaths.list(call)) {
    if (Date.parse(stored.record.until) > clock.now()) continue;
    // A path that can't be checked must not keep the others from being reported.
    await remindOrForget(options, stored, call).catch((error: unknown) =>
      logFault(options, error, call.signal),
    );
  }
}

async function remindOrForget(
  { deletedPaths, surface, vault: main, vaultOf, operations }: DeletedPathOptions,
  stored: StoredRecord<DeletedPath>,
  call: Call,
): Promise<void> {
  const { record } = stored;
  const vault = record.view === undefined ? main : vaultOf?.(record.view);
  const show = (card: Card) => surface.show(record.replyTo, card, call).catch(ignoreRefusal);
  const metadata = vault && (await readMetadataIfAny(vault, record.path, call));
  if (vault === undefined) await show(uncheckedCard(record));
  else if (metadata !== undefined && isStillDeleted(metadata, record)) {
    const permit = await operations.permitDeletion(record.path, record.view, call);
    // Until someone confirms Vault's data, the path may only look deleted. The reminder waits for that.
    if (permit === undefined) return;
    await show(reminderCard(record, vault.mount, permit, metadata));
  }
  await deletedPaths.forget(stored, call);
}

function isStillDeleted({ currentVersion, versions }: SecretMetadata, { version }: DeletedPath): boolean {
  return currentVersion === version && versions.every(({ state }) => state !== 'live');
}

/**
 * The reminder for a path whose cluster or mount is no longer configured. It suggests no delete command, because the
 * bot can't check whether someone has restored the path.
 */
function uncheckedCard({ target, actor, requestId, path, view }: DeletedPath): Card {
  return {
    state: 'info',
    askedBy: actor,
    title: `The grace period for ${target} has ended`,
    lines: [
      `Its cluster or mount is no longer configured, so Chatelaine can’t check whether ${view?.mount}/${path} in Vault ${view?.vault} is still deleted. If it is still soft-deleted, you can now destroy it.`,
    ],
    requestId,
  };
}

function reminderCard(
  { target, actor, at, requestId, path, version, view }: DeletedPath,
  mount: string,
  permit: Permit,
  metadata: SecretMetadata,
): Card {
  const where = `${mount}/${path}`;
  return {
    state: 'info',
    askedBy: actor,
    title: `${where}${view === undefined ? '' : ` in Vault ${view.vault}`} can now be permanently deleted`,
    lines: [
      [
        `${target} was removed `,
        { time: at },
        ' and has not been restored. To delete it permanently: ',
        { ...destroyCommand(mount, path, permit), vault: view?.vault },
      ],
      ...leakWarnings(findLeakOfDeletedVersion(metadata)),
      ['To restore it instead: ', { ...undeleteCommand(where, version), vault: view?.vault }],
    ],
    requestId,
  };
}

function logFault({ log }: Pick<DeletedPathOptions, 'log'>, error: unknown, signal: AbortSignal): void {
  if (signal.aborted) return;
  if (!isKnownError(error)) throw error;
  log.warn({ code: error.code, reason: describeUnknown(error) }, 'could not check removed secrets');
}
