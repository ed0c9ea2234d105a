/** Works out whether an ExternalSecret that reads a whole Vault path already has the keys that a pull request adds. */

import type { Call } from '../../../../core/async/call.ts';
import { formatObjectName, KeyName } from '../../../../core/names/names.ts';
import type { SecretEffect, SyncedSecret } from '../../../../core/ports/secret-sync.ts';
import type { Reason } from '../../../../core/reasons/reason.ts';
import type { ApplyContext } from '../../../../workflows/proposals/proposal.ts';

/** `unknown` is the reason why the bot can't tell. */
type KeyDelivery = 'yes' | 'no' | { readonly unknown: Reason };

/**
 * Whether the ExternalSecret in the cluster passes every added key on to its Secret. The deployer's status doesn't
 * show that, because Flux applies a chart's Kustomization before it upgrades the HelmRelease.
 */
export async function checkAddedKeys(
  context: ApplyContext,
  secret: SyncedSecret,
  call: Call,
): Promise<KeyDelivery> {
  const { progress, path } = context.state;
  // A person may have edited the manifest in any way, for example so that a later entry overrides a key.
  if (progress.revision !== undefined) return followKeys(context, secret, progress.properties, call);
  // Without a pull request, the ExternalSecret didn't have to change.
  if (progress.change !== 'add' || progress.proposal === undefined || path === undefined) return 'yes';
  const reads = secret.reads.filter((read) => read.path === path);
  const unnamed = progress.properties.filter((key) => !reads.some(({ property }) => property === key));
  if (unnamed.length === 0) return 'yes';
  // Unless the path is read with `dataFrom.extract`, the pull request added `data` entries, which are still missing.
  if (!reads.some(({ how }) => how === 'extract')) return 'no';
  const { template, templateKeys } = secret;
  // The pull request adds a Secret key with the same name. The old template may use the value under another key.
  if (unnamed.some((key) => templateKeys?.includes(key) === false)) return 'no';
  // The caller checks a template whose inputs are known. For any other, follow each key through the rewrites.
  if (templateKeys !== undefined && template !== undefined) return 'yes';
  return followKeys(context, secret, unnamed, call);
}

async function followKeys(
  { state: { path }, secretSync, vault }: ApplyContext,
  secret: SyncedSecret,
  keys: readonly string[],
  call: Call,
): Promise<KeyDelivery> {
  if (path === undefined) return 'no';
  const deliveries = await Promise.all(
    keys.map(async (key) => {
      const effects = await secretSync.predictEffects({ path, keys: [KeyName.parse(key)] }, vault, call);
      return deliveryOf(effects.find(({ reader }) => formatObjectName(reader) === formatObjectName(secret)));
    }),
  );
  return worstOf(deliveries);
}

function worstOf(deliveries: readonly KeyDelivery[]): KeyDelivery {
  return deliveries.includes('no') ? 'no' : (deliveries.find((each) => each !== 'yes') ?? 'yes');
}

function deliveryOf(effect: SecretEffect | undefined): KeyDelivery {
  if (effect?.state === 'unknown') return { unknown: effect.doubt };
  return effect?.state === 'changed' || effect?.state === 'pinned' ? 'yes' : 'no';
}
