/** Decides whether a database that reads a path can be taken for the one that the apps log in to. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import { locate } from '../../../core/names/locate.ts';
import type { ValueChange } from '../../../core/ports/databases.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { PlanContext } from './context.ts';

export type DatabaseContext = Pick<
  PlanContext,
  'databases' | 'secretSync' | 'deployer' | 'permissions' | 'actor' | 'view' | 'call'
>;

/**
 * Returns the ExternalSecrets that are trusted to pass a new value to the apps' database. Trust only spares the user a
 * question. An untrusted database still has the value, so never use this to leave one out of an inventory.
 *
 * Threat: someone with write access to one namespace declares a database there for a path that other namespaces read.
 * The bot then assumes that this database gets each new password, and the next rotation locks the other apps out of
 * the real one. So if several namespaces read the path, the ExternalSecret must come from Git. Flux shows that it does.
 * Argo CD doesn't show edits by hand, so there the actor's grant must cover the path too.
 */
export async function readersForDatabases(
  context: DatabaseContext,
  { path, readers }: Pick<ValueChange, 'path' | 'readers'>,
): Promise<ValueChange['readers']> {
  const { secretSync, deployer, permissions, actor } = context;
  const namespaces = [...new Set(secretSync.readersOf(path).map(({ namespace }) => namespace))];
  if (namespaces.length === 1) return readers;
  // A grant without `paths` never allows a rotation, unless it covers all namespaces.
  const isGranted = (): boolean =>
    namespaces.some((namespace) => permissions.allows(actor, 'rotate', { namespace, path }));
  const isTrusted = await Promise.all(
    readers.map(
      async (reader) =>
        deployer.reviewedSources(secretSync.definingObjects(reader)).length > 0 ||
        (isGranted() && (await isAppliedByArgoCd(context, reader))),
    ),
  );
  return readers.filter((_, index) => isTrusted[index]);
}

/** False if the Applications can't be read. */
async function isAppliedByArgoCd(
  { deployer, view, call }: DatabaseContext,
  reader: SyncedSecret,
): Promise<boolean> {
  const deployments = await deployer.deployments(call, reader).catch(fallBackTo(undefined, call));
  const { namespace } = locate(view, reader);
  const object = { group: 'external-secrets.io', kind: 'ExternalSecret', namespace, name: reader.name };
  return deployments?.applierOf(object)?.kind === 'Application';
}
