/** Decides whether a workload overrides a key on purpose, or may have a copy of the old value. */

import { formatFullName } from '../../core/names/locate.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { runsPods, type Workload } from '../../core/ports/workloads.ts';
import { findFirstStartApp } from '../../core/products/first-start.ts';
import { findServerKind } from '../../core/products/products.ts';
import { upperSnakeCase } from '../../core/text.ts';
import { noEntries } from '../../keys/metadata/lists.ts';
import { isOwnValue } from '../../keys/metadata/own-values.ts';
import { narrowToKeys, type SecretChange } from '../delivery/plan/affected-workloads.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { formatWorkload, type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';
import { findOverriddenKeys, type OverriddenKey, toOwnValue } from './find.ts';

type Context = Pick<PlanContext, 'workloads' | 'secretSync' | 'vault' | 'call' | 'view'>;

interface Write {
  readonly path: VaultPath;
  readonly changes: readonly SecretChange[];
  /** Predicts the changes for each written key on its own. */
  changesByKey(): Promise<readonly (readonly SecretChange[])[]>;
}

/** Makes no request unless there is an override. */
export async function findOverrideHolders(context: Context, write: Write): Promise<readonly OtherHolder[]> {
  const { vault, call, view } = context;
  const { path } = write;
  const overrides = findOverriddenKeys(context, write.changes);
  if (overrides.length === 0) return [];
  const [byKey, metadata = noEntries] = await Promise.all([
    write.changesByKey(),
    readMetadataIfAny(vault, path, call),
  ]);
  const isReceivedElsewhere = ({ workload, reader, key }: OverriddenKey): boolean => {
    const hidden = byKey.filter((changes) =>
      changes.some(
        (each) => formatObjectName(each.reader) === formatObjectName(reader) && each.keys?.includes(key),
      ),
    );
    return hidden.length > 0 && hidden.every((changes) => hasOtherRecipient(context, changes, workload));
  };
  return overrides.map((each): OtherHolder => {
    const { workload, reader, container, variable, through } = each;
    const { kind, namespace, name } = workload;
    const by = each.by?.secret;
    const isDeliberate = isFromOtherPath(context, each, path) && !isServer(each) && isReceivedElsewhere(each);
    if (isDeliberate || isOwnValue(metadata, toOwnValue(view, each))) {
      const reason = { code: 'own-value', variable, by, isConfirmed: !isDeliberate } as const;
      return { kind, namespace, name, state: 'unaffected', reason };
    }
    const confirm = { target: formatFullName(view, reader), path, workload: `${kind.toLowerCase()}/${name}` };
    const secret = reader.targetSecret;
    const reason = {
      code: 'variable-overridden',
      secret,
      container,
      variable,
      through,
      by,
      confirm,
    } as const;
    return unverifiableHolder({ kind, namespace, name, reason });
  });
}

function isFromOtherPath({ secretSync }: Context, { reader, by }: OverriddenKey, path: VaultPath): boolean {
  if (by === undefined) return false;
  const owners = secretSync.secretOwners(reader.namespace).filter(({ secret }) => secret === by.secret);
  return (
    owners.length > 0 &&
    owners.every((owner) => {
      // A template can also contain the old value as text.
      if (owner.textKeys === 'any' || owner.textKeys?.includes(by.key)) return false;
      const source = secretSync.externalSecret(owner);
      if (source !== undefined) return fillsFromOtherPath(source, by.key, path);
      return secretSync
        .otherExternalSecrets()
        .some((each) => each.reason === 'other-mount' && formatObjectName(each) === formatObjectName(owner));
    })
  );
}

function fillsFromOtherPath({ reads, isPlain }: SyncedSecret, key: string, path: VaultPath): boolean {
  const named = isPlain ? reads.filter(({ secretKey }) => secretKey === key) : [];
  const possible = named.length > 0 ? named : reads;
  return possible.length > 0 && possible.every((each) => each.path !== path);
}

/** A server that keeps its own value still accepts it, whatever its clients get. A login check finds the unknown ones. */
function isServer({ workload, variable, key }: OverriddenKey): boolean {
  const { images = [], serverKeys = [], setsPassword } = workload;
  const name = upperSnakeCase(variable);
  return (
    serverKeys.includes(key) ||
    (setsPassword === true && name.startsWith('INIT_POSTGRES_')) ||
    findFirstStartApp([variable], images) !== undefined ||
    images.some((image) => findServerKind(image)?.logins?.some(({ password }) => password.test(name)))
  );
}

function hasOtherRecipient(
  context: Context,
  changes: readonly SecretChange[],
  overriding: Workload,
): boolean {
  const overridden = findOverriddenKeys(context, changes).map(({ workload }) => workload);
  const without = new Set([overriding, ...overridden].map(formatWorkload));
  return changes.some(({ reader, keys = [] }) =>
    context.workloads.workloadsUsing(reader.namespace, reader.targetSecret).some((each) => {
      const affected = narrowToKeys(each, keys);
      const isStopped = runsPods(each.kind) && each.replicas === 0;
      return (
        affected !== undefined && !affected.isUnaffected && !isStopped && !without.has(formatWorkload(each))
      );
    }),
  );
}
