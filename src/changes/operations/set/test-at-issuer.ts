/** Has an issuer test a key that a person entered, before any workload gets it. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { IssuerEntry } from '../../../core/ports/issuers.ts';
import { describeWorkerFailure } from '../../../core/ports/worker.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { readChanges } from '../../../keys/metadata/changes.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import { readVerifiedVersion } from '../../../keys/metadata/versions.ts';
import { issuerEntriesAt, type WorkerPort } from '../../../keys/selection/issuer-entries.ts';
import { loginChecksAt } from '../../../keys/selection/login-checks.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { recordIssuerTest } from '../../../keys/state/record.ts';
import { uniqueHolders } from '../../delivery/other-holders.ts';
import { type DeliveryState, type OtherHolder, unverifiableHolder } from '../../delivery/state.ts';
import { askIssuer } from '../../issuers/jobs.ts';
import { plannedCredential } from '../../issuers/state.ts';
import { holdBack } from '../../login-checks/steps.ts';

/** A key with a login check is left to that. */
function entriesToTest(ports: WorkerPort, path: VaultPath, keys: readonly KeyName[]): readonly IssuerEntry[] {
  // Without keys, every entry of the path would match.
  if (keys.length === 0) return [];
  return issuerEntriesAt(ports, path, keys).filter(
    ({ method, secretKey }) => method === 'issue' && loginChecksAt(ports, path, [secretKey]).length === 0,
  );
}

/** Finds the keys that a sync has to test, because the `set` that wrote them wasn't verified. */
export function findEnteredKeys(
  ports: WorkerPort,
  path: VaultPath,
  metadata: Dated,
): { readonly entered?: KeyName[] } {
  const verified = readVerifiedVersion(metadata) ?? 0;
  const keys = [...readChanges(metadata)].flatMap(([version, change]) =>
    version > verified && change.action === 'set' ? change.keys : [],
  );
  const entered = entriesToTest(ports, path, keys).map(({ secretKey }) => secretKey);
  return entered.length === 0 ? {} : { entered };
}

/** Any other failure than a refusal says nothing about the key, so the result only says that it is untested. Safe to repeat. */
export async function testAtIssuer(
  context: StepContext<DeliveryState>,
  {
    path,
    version,
    keys,
  }: { readonly path: VaultPath; readonly version: number | undefined; readonly keys: readonly KeyName[] },
): Promise<void> {
  if (version === undefined) return;
  for (const entry of entriesToTest(context, path, keys)) {
    const error = await ask(context, entry, version);
    const login = { server: entry.issuer, app: `the issuer ${entry.issuer}`, key: entry.secretKey };
    if (error === 'refused' || (error !== undefined && (await wasRefused(context, entry)))) {
      addHolder(context, entry, { code: 'login-refused', ...login, old: 'untested' }, 'unverifiable');
      await holdBack(context);
    } else if (error !== undefined) {
      addHolder(context, entry, { code: 'login-check-failed', ...login, error: error.problem }, 'unaffected');
    }
  }
}

/** Returns undefined if the issuer accepts the key. Its answer is recorded for the to-do list. */
async function ask(
  context: StepContext<DeliveryState>,
  entry: IssuerEntry,
  version: number,
): Promise<'refused' | { readonly problem: string } | undefined> {
  const recover = (error: unknown): { readonly problem: string } => {
    if (!isRecoverable(error, context.call)) throw error;
    return { problem: error.problem };
  };
  const action = { action: 'check', current: version } as const;
  const result = await askIssuer({ ...context, state: entry }, plannedCredential(entry), action).catch(
    recover,
  );
  if ('problem' in result) return result;
  const isRefused = result.state === 'failed' && result.reason === 'stored-invalid';
  if (result.state !== 'done' && !isRefused) return { problem: describeWorkerFailure(result.reason) };
  const at = new Date(context.clock.now()).toISOString();
  const answer = isRefused ? 'refused' : 'accepted';
  await recordIssuerTest(context, entry, { version, answer, at }).catch(recover);
  return isRefused ? 'refused' : undefined;
}

/** An issuer that is down doesn't cancel its earlier refusal. */
async function wasRefused(
  context: StepContext<DeliveryState>,
  { path, secretKey }: IssuerEntry,
): Promise<boolean> {
  const metadata = await context.vault.metadata(path, context.call);
  return keyStateOf(setupOf(context, path), metadata, secretKey).isRefused;
}

function addHolder(
  context: StepContext<DeliveryState>,
  { issuer }: IssuerEntry,
  reason: Reason,
  state: OtherHolder['state'],
): void {
  const holder = { ...unverifiableHolder({ kind: '', name: `Issuer ${issuer}`, reason }), state };
  context.update({ others: [...uniqueHolders([...(context.state.others ?? []), holder])] });
}
