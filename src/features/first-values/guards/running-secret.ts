/** The guard against first values that would replace a Secret that didn't come from Vault. */

import { formatFullName } from '../../../core/names/locate.ts';
import { formatObjectName, type ObjectName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { PlannedWrite } from '../../../engine/gate.ts';
import { mayRead } from '../../../keys/selection/select.ts';
import type { Creation, Guard, GuardContext, GuardFinding } from '../../../workflows/gate/guard.ts';
import type { FindingCode } from '../../../workflows/gate/rules.ts';
import { isInMount } from '../../../workflows/proposals/views.ts';
import { type FoundSign, findSign, type Sign, secretOf } from '../move-in/signs.ts';
import { areUsedKeysStored } from '../move-in/stored-keys.ts';
import { copyValuesAction } from '../offer/cards.ts';

const codes: Readonly<Record<Sign, FindingCode>> = {
  'in-use': 'running-values',
  'only-in-pods': 'running-values',
  replaces: 'replaced-secret',
  'key-in-pods': 'running-values',
  merges: 'merged-secret',
  'older-workload': 'older-workload',
  'no-workload': 'secret-without-workload',
  'pods-unlisted': 'pods-unlisted',
};

/** The change's other writes may reach the same Secret. */
type CreationInChange = Creation & { readonly writes: readonly PlannedWrite[] };

export const runningSecret: Guard = async ({ creations, writes }, context) => {
  const found = creations.flatMap((creation) => {
    const { path, keys, newSecret, copies = [] } = creation;
    const readers = context.secretSync
      .readersOf(path)
      .filter((each) => keys.length === 0 || keys.some((key) => mayRead(each, key)));
    if (newSecret !== undefined && readers.length === 0)
      return inspectSecret(context, { ...creation, writes }, newSecret);
    return readers
      .filter((each) => !copies.includes(formatObjectName(secretOf(each))))
      .map((each) => inspectSecret(context, { ...creation, writes }, secretOf(each), each));
  });
  return (await Promise.all(found)).flat();
};

async function codeOf(
  context: GuardContext,
  { generated, writes }: CreationInChange,
  reader: SyncedSecret | undefined,
  sign: Sign,
): Promise<FindingCode> {
  if (sign !== 'in-use' && sign !== 'only-in-pods') return codes[sign];
  if (reader !== undefined && (await areUsedKeysStored(context, reader, writes)))
    return 'running-keys-stored';
  return generated.length > 0 ? 'generated-over-running' : 'running-values';
}

/** Neither the bot's own new Secret, nor one that gets a copy, is expected to have a workload yet. */
async function needsNoWorkload(
  { gitops, call }: GuardContext,
  { path, copies, newSecret }: Creation,
): Promise<boolean> {
  if ((newSecret ?? copies) !== undefined) return true;
  // A person enters a proposal's value with a command of their own.
  return (
    gitops !== undefined &&
    (await gitops.proposals.list(call)).some(
      ({ record }) => record.path === path && record.progress.change === 'new' && isInMount(gitops, record),
    )
  );
}

function secretsAtRisk(
  { sign, sources }: FoundSign,
  secret: ObjectName,
  { copies }: Creation,
): readonly ObjectName[] {
  return sign === 'replaces' ? sources.filter((each) => !copies?.includes(formatObjectName(each))) : [secret];
}

async function inspectSecret(
  context: GuardContext,
  creation: CreationInChange,
  secret: ObjectName,
  reader?: SyncedSecret,
): Promise<readonly GuardFinding[]> {
  const madeUp = creation.hasPlaceholder ? creation.keys : creation.generated;
  const found = await findSign(context, secret, reader, [{ path: creation.path, keys: madeUp }]);
  if (found === undefined) return [];
  const { sign } = found;
  if (sign === 'no-workload' && (await needsNoWorkload(context, creation))) return [];
  const atRisk = secretsAtRisk(found, secret, creation);
  const code = await codeOf(context, creation, reader, sign);
  const isVisible = context.permissions.allows(context.actor, 'read', { namespace: secret.namespace });
  const target = isVisible && reader ? formatFullName(context.view, reader) : undefined;
  return atRisk.map((each) => ({
    code,
    isDenied: found.isDenied,
    subject: formatFullName(context.view, each),
    names: [isVisible ? `the Secret ${formatObjectName(each)}` : 'a Secret in another namespace'],
    instead: target === undefined || sign === 'key-in-pods' ? undefined : copyValuesAction({ target }),
  }));
}
