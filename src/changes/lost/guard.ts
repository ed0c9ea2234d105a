/** Keeps a generated value from replacing the last copy of a lost one unnoticed. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { Answer, Text } from '../../core/cards/card.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { errorFacts } from '../../core/result/facts.ts';
import { noEntries, type StoredEntries } from '../../keys/metadata/lists.ts';
import { isConfirmedRotatable, readLocations } from '../../keys/metadata/locations.ts';
import { RefusalError } from '../../keys/refusals/refusal-error.ts';
import { findSuspectedEncryptionKeys } from '../../keys/selection/recognise.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findLosses, type Loss } from './find.ts';
import { describeLastCopy, recoveryLines } from './wording.ts';

type Context = Pick<
  PlanContext,
  'vault' | 'call' | 'secretSync' | 'workloads' | 'permissions' | 'actor' | 'view' | 'addNote'
>;

interface NewValues {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  /** The keys to write, and those that Vault has. */
  readonly keys: readonly KeyName[];
  readonly existing: readonly KeyName[];
}

/** A refusal that a person can lift, with what they need to decide. */
export class LostValueError extends RefusalError {
  readonly #target: string;
  readonly #lines: readonly Text[];

  constructor(target: string, { loss, mayEncrypt, lines }: LossReport) {
    super({ code: 'value-lost', target, loss, mayEncrypt }, `generating a value for ${target}`);
    this.#target = target;
    this.#lines = lines;
  }

  /** `confirmation` is the same command with `--confirm`. */
  asQuestion(confirmation: BotCommand): Answer {
    const target = this.#target;
    return {
      card: {
        state: 'warning',
        title: `A new value would overwrite the last copy in ${target}. Generate one anyway?`,
        lines: [...this.#lines, 'Nothing has changed yet.'],
        actions: [
          { label: 'Status', command: botCommand('secret status', { target }) },
          { label: 'Generate anyway', command: confirmation, confirms: true },
        ],
      },
      facts: () => errorFacts(this),
    };
  }
}

interface LossReport {
  readonly loss: string;
  readonly mayEncrypt: boolean;
  readonly lines: readonly Text[];
}

/**
 * Throws `LostValueError` in Slack, and elsewhere for a possible encryption key, unless the user has confirmed. Scripts
 * can't answer a question, so they otherwise get a warning.
 */
export async function guardLostValues(
  context: Context,
  values: NewValues,
  isConfirmed: boolean | undefined,
): Promise<void> {
  const report = await reportOverwrittenLoss(context, values);
  if (report === undefined) return;
  if (isConfirmed !== true && (report.mayEncrypt || context.actor.surface === 'slack'))
    throw new LostValueError(values.target, report);
  context.addNote?.('value-lost', report.loss);
}

/** Returns undefined if the write would overwrite no last copy. */
export async function reportOverwrittenLoss(
  context: Context,
  { path, keys, existing }: Omit<NewValues, 'target'>,
): Promise<LossReport | undefined> {
  const { secretSync, permissions, actor } = context;
  const created = keys.filter((key) => !existing.includes(key));
  if (created.length === 0) return undefined;
  const { losses, metadata } = await findLosses(context, secretSync.readersOf(path), path, existing);
  const hit = losses.filter((each) => each.isWholePath || each.keys.some((key) => created.includes(key)));
  const visible = hit.find(({ reader: { namespace } }) => permissions.allows(actor, 'read', { namespace }));
  const shown = visible ?? hit[0];
  if (shown === undefined) return undefined;
  // The other keys of a hidden ExternalSecret stay hidden.
  const own = shown.keys.filter((key) => created.includes(key));
  const loss =
    visible === undefined ? describeLastCopy({ ...shown, keys: own }, true) : describeLastCopy(visible);
  const mayEncrypt = hit.some((each) => mayLoseEncryptionKey(context, each, created, metadata));
  const lines = [
    `${loss}.${mayEncrypt ? ' It may be an encryption key, without which the app can’t read its stored data.' : ''}`,
    ...(visible === undefined ? [] : recoveryLines(visible, context, metadata)),
  ];
  return { loss, mayEncrypt, lines };
}

function mayLoseEncryptionKey(
  context: Context,
  { reader, path, keys, isWholePath }: Loss,
  created: readonly KeyName[],
  metadata: StoredEntries = noEntries,
): boolean {
  const lost = isWholePath ? [...keys, ...created] : keys.filter((key) => created.includes(key));
  const users = isWholePath ? context.workloads.workloadsUsing(reader.namespace, reader.targetSecret) : [];
  return (
    [...readLocations(metadata, lost).values()].includes('encryption-key') ||
    findSuspectedEncryptionKeys(context, path, lost).some((key) => !isConfirmedRotatable(metadata, key)) ||
    users.some(({ encryptionKeys }) => encryptionKeys !== undefined)
  );
}
