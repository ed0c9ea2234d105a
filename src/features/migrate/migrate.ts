/** The dialogue of `chatelaine migrate`: review every record, confirm once, then apply the answers. */

import { createInterface } from 'node:readline';
import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import { isKnownError } from '../../core/errors.ts';
import { listSome } from '../../core/ports/doctor.ts';
import { sanitise } from '../../core/sanitize.ts';
import { count } from '../../core/text.ts';
import type { RecordCheck } from '../../engine/doctor.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import { applyDecision, type Decision } from './apply.ts';
import type { ProposalSources } from './convert-proposal.ts';
import { findForeignLeases, findOldLeases } from './old-leases.ts';
import { findRestored, reviewRestored } from './restored.ts';
import { type Reviewer, reviewOldLeases } from './review.ts';

export interface MigrateOptions extends ProposalSources {
  readonly store: RecordStore;
  /** The kinds of records that this release stores. */
  readonly checks: readonly RecordCheck[];
  readonly input: NodeJS.ReadableStream;
  readonly write: (text: string) => void;
  readonly isDryRun: boolean;
  /** Throws unless `store` signs with the running bot's own key. */
  readonly assertKey: (call: Call) => Promise<void>;
}

/** Returns the exit code. Throws if the Leases can't be listed, or the key is wrong; nothing has changed then. */
export async function migrate(options: MigrateOptions, call: Call): Promise<number> {
  const all = await findOldLeases(options.store, call);
  const restored = await findRestored(options.store, options.checks, call);
  const total = all.length + restored.length;
  reportForeign(await findForeignLeases(options.store, call), options);
  if (total === 0) {
    print(options, ['No records from the old release were found.']);
    return exitCodes.done;
  }
  await options.assertKey(call);
  if (all.length > 0)
    print(options, [
      `Found ${count(all.length, 'Lease')} with unsigned content from an older release.`,
      'Anyone who can write Leases could have forged this content. Sign only what you recognise.',
    ]);
  if (restored.length > 0)
    print(options, [
      `Found ${count(restored.length, 'recreated Lease')} with content that this installation signed earlier.`,
      'The content may be out of date. If you didn’t restore a backup, sign nothing, and find out who recreated the Leases.',
    ]);
  const review: Review = async (reviewer) => [
    ...(await reviewOldLeases(all, reviewer, options, call)),
    ...(await reviewRestored(restored, reviewer)),
  ];
  if (options.isDryRun) return dryRun(review, options);
  const decisions = await askAdmin(review, options, call);
  if (decisions === undefined) {
    options.write('\n');
    print(options, ['Cancelled. Nothing was changed.']);
    return exitCodes.failed;
  }
  return applyAll(total, decisions, options, call);
}

function print({ write }: Pick<MigrateOptions, 'write'>, lines: readonly string[]): void {
  write(`${lines.map(sanitise).join('\n')}\n\n`);
}

const maxForeignListed = 20;

function reportForeign(names: readonly string[], options: MigrateOptions): void {
  if (names.length === 0) return;
  print(options, [
    `These Leases have no valid signature, but are not from the old release: ${listSome(names, maxForeignListed)}.`,
    'This command never changes them. If they were signed with a key that you removed, add that key again.',
    'Otherwise, find out who wrote them, then delete them yourself.',
  ]);
}

type Review = (reviewer: Reviewer) => Promise<readonly Decision[]>;

async function dryRun(review: Review, options: MigrateOptions): Promise<number> {
  const reviewer: Reviewer = { show: (lines) => print(options, lines), choose: async () => 'skip' };
  await review(reviewer);
  print(options, ['Dry run. Nothing was changed.']);
  return exitCodes.done;
}

class EndOfInput extends Error {}

/** Returns undefined if the admin cancels, the input ends, or the command is interrupted. */
async function askAdmin(
  review: Review,
  options: MigrateOptions,
  call: Call,
): Promise<readonly Decision[] | undefined> {
  // The terminal stays in line mode, so Ctrl-C raises SIGINT and Ctrl-D ends the input.
  const reader = createInterface({ input: options.input, terminal: false });
  const lines = reader[Symbol.asyncIterator]();
  // There is no default answer, so pressing Enter never signs or deletes anything.
  async function ask<Answer extends string>(question: string, answers: readonly Answer[]): Promise<Answer> {
    for (;;) {
      options.write(`${question} (${answers.join(', ')}): `);
      const line = await untilAborted(lines.next(), call.signal);
      if (line.done === true) throw new EndOfInput();
      const answer = answers.find((each) => each === line.value.trim().toLowerCase());
      if (answer === undefined) continue;
      options.write('\n');
      return answer;
    }
  }
  try {
    const reviewer: Reviewer = {
      show: (shown) => print(options, shown),
      choose: (choices) => ask('Type your choice', choices),
    };
    const decisions = await review(reviewer);
    if (decisions.length === 0) return decisions;
    return (await ask(describePlan(decisions), ['yes', 'no'])) === 'yes' ? decisions : undefined;
  } catch (error) {
    if (error instanceof EndOfInput || call.signal.aborted) return undefined;
    throw error;
  } finally {
    reader.close();
  }
}

function countDeleted({ old, sign, skipped }: Decision): number {
  return Math.max(old.records.length, 1) - sign.length - skipped.length;
}

function describePlan(decisions: readonly Decision[]): string {
  const signed = decisions.reduce((sum, { sign }) => sum + sign.length, 0);
  const deleted = decisions.reduce((sum, decision) => sum + countDeleted(decision), 0);
  return `Sign ${count(signed, 'record')} and delete ${deleted}?`;
}

async function applyAll(
  total: number,
  decisions: readonly Decision[],
  options: MigrateOptions,
  call: Call,
): Promise<number> {
  let migrated = 0;
  for (const decision of decisions) {
    if (call.signal.aborted) break;
    const isApplied = await applyAndReport(decision, options, call);
    if (isApplied && decision.skipped.length === 0) migrated += 1;
  }
  if (decisions.length > 0) options.write('\n');
  if (migrated === total) {
    print(options, [`Migrated ${count(migrated, 'Lease')}.`]);
    return exitCodes.done;
  }
  print(options, [
    `Migrated ${migrated} of ${count(total, 'Lease')}. Run \`chatelaine migrate\` again to review the rest.`,
  ]);
  return exitCodes.partial;
}

async function applyAndReport(decision: Decision, options: MigrateOptions, call: Call): Promise<boolean> {
  const { name } = decision.old.lease;
  const report = (line: string): void => options.write(`${sanitise(line)}\n`);
  try {
    await applyDecision(options.store, decision, call);
  } catch (error) {
    if (!isKnownError(error)) throw error;
    report(`✗ ${name}: ${error.problem}. ${error.next}`);
    return false;
  }
  const amounts = {
    signed: decision.sign.length,
    deleted: countDeleted(decision),
    skipped: decision.skipped.length,
  };
  const outcomes = Object.entries(amounts).filter(([, amount]) => amount > 0);
  report(`✓ ${name}: ${outcomes.map(([what, amount]) => `${amount} ${what}`).join(', ')}`);
  return true;
}
