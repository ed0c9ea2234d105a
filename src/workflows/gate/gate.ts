/** The gate: runs the guards on a change, and decides from rules.ts what their findings mean for it. */

import { readPath } from '../../changes/operations/version/plan.ts';
import { deciding } from '../../core/async/decision.ts';
import type { Actor, VaultPath } from '../../core/names/names.ts';
import type { Effect, Permit } from '../../core/permit.ts';
import { effectsOf, findingId, type GatedChange, type PlannedWrite } from '../../engine/gate.ts';
import type { PassedPlan, PassGate } from '../../engine/operation.ts';
import { findLeaves } from '../../keys/selection/nested.ts';
import { shareLosses } from '../lost-data/open-losses.ts';
import { servicesInView } from '../proposals/services.ts';
import type { Creation, GuardContext, GuardFinding, Guards } from './guard.ts';
import { lastCopy } from './guards/last-copy.ts';
import { leak } from './guards/leak.ts';
import { limits } from './guards/limits.ts';
import { lastCopyInPods, lostData } from './guards/lost-data.ts';
import { missingKey } from './guards/missing-key.ts';
import { removedKey } from './guards/removed-key.ts';
import { restoredLeak } from './guards/restored-leak.ts';
import { isAboutToOverwrite, unanswered } from './guards/unanswered.ts';
import { exceptions, gateGuards, rules } from './rules.ts';
import { confirmationError, notesOf, placeholderError, postponedError, stoppedError } from './wording.ts';

/** The features bring the others. */
export const trunkGuards: Guards = {
  lostData,
  lastCopy,
  lastCopyInPods,
  removedKey,
  missingKey,
  limits,
  leak,
  restoredLeak,
  unanswered,
};

/** A path's credential is tested before its write, and revoked after its delivery. */
function permitFor(changes: readonly GatedChange[], versions: Permit['versions'] = new Map()): Permit {
  const issuers = changes.flatMap(({ writes }) => writes.map(({ path }): Effect => `issuer ${path}`));
  const effects: Permit['effects'] = new Set([...changes.flatMap(effectsOf), ...issuers]);
  return { effects, versions } as Permit;
}

export interface GateFinding extends GuardFinding, Pick<GatedChange, 'target'> {
  readonly id: string;
  /** Whether a plan only gets a warning, even in Slack. */
  readonly isWarning: boolean;
  /** Whether the schedule skips the change, and a person in Slack has to run it again to be asked. */
  readonly postpones: boolean;
}

export function bySeriousness(a: GuardFinding, b: GuardFinding): number {
  const order = Object.keys(rules);
  return order.indexOf(a.code) - order.indexOf(b.code);
}

function hasEffects(change: GatedChange): boolean {
  return effectsOf(change).length > 0;
}

/** Returns the most serious finding first. Throws a guard's refusal, and Vault's errors if the change may create a key. */
export async function inspect(context: GuardContext, whole: GatedChange): Promise<readonly GateFinding[]> {
  const { route, ...change } = whole;
  const creations = (await Promise.all(change.writes.map((each) => findCreation(context, each)))).flat();
  const mayPostpone = isAboutToOverwrite(change) && exceptions[route].unanswered === undefined;
  const found = gateGuards.map(async (name) => {
    const guard = trunkGuards[name] ?? context.guards[name];
    const exception = exceptions[route][name];
    if (guard === undefined || (exception !== undefined && 'skips' in exception)) return [];
    return (await guard({ ...change, creations }, context)).map((each) => ({
      ...each,
      id: findingId(each.code, each.subject),
      target: change.target,
      isWarning: exception !== undefined || !hasEffects(whole),
      postpones: mayPostpone && (each.isUnanswered ?? rules[each.code].nobody === 'postpone'),
    }));
  });
  const findings = (await Promise.all(found)).flat().toSorted(bySeriousness);
  const harm = findings
    .filter(({ code }) => !('allowsPlaceholder' in rules[code]))
    .find((each) => losesValue(each) || each.code === 'leaked-before');
  if (harm && creations.some(({ hasPlaceholder }) => hasPlaceholder)) throw placeholderError(harm);
  return findings;
}

async function findCreation(context: GuardContext, write: PlannedWrite): Promise<readonly Creation[]> {
  if (write.isDone || write.how === 'replace' || write.how === 'restore') return [];
  const { metadata, tree } = await readPath(context, write.path, true);
  context.noteVersion?.(write.path, metadata.currentVersion);
  const existing = findLeaves(tree).names;
  const generated = write.generated.filter((key) => !existing.includes(key));
  const entered = write.entered.filter((key) => !existing.includes(key));
  const keys = [...generated, ...entered];
  return keys.length === 0 && write.copies === undefined
    ? []
    : [{ ...write, generated, entered, keys, existing, tree, metadata }];
}

/** Throws if a script needs `--confirm`. */
export function assertScriptMayRun(findings: readonly GateFinding[]): void {
  const found = findings.find(({ code, isWarning }) => !isWarning && rules[code].script === 'confirm');
  if (found !== undefined) throw confirmationError(found);
}

/** For a plan whose requester has seen all of these, or has been warned. */
export function passedPlan(
  findings: readonly GateFinding[],
  changes: readonly GatedChange[] = [],
): PassedPlan {
  return { permit: permitFor(changes), answers: findings.map(({ id }) => id) };
}

/** Whether the finding stops a change that nobody can be asked about. */
export function losesValue({ code }: GuardFinding): boolean {
  return rules[code].nobody === 'stop';
}

/** A schedule runs as the Slack user who set it, so any other actor is a script, or a person in a terminal. */
function assertNotPostponed(actor: Actor, open: readonly GateFinding[], change: GatedChange): void {
  const found = open.find(({ postpones }) => postpones);
  if (found !== undefined && actor.surface === 'slack') throw postponedError(found, change);
}

/** Creates the pass just before an effect, when it is too late to ask. */
export function createPassGate({
  records,
  gitops,
  guards,
}: Pick<GuardContext, 'records' | 'gitops' | 'guards'>): PassGate {
  return async (step, change, { answers, notes = [] }) => {
    const context = { ...step, call: deciding(step.call) };
    // A journal from release 0.6.0 has no answers. It has passed that release's checks, and its notes were confirmed.
    const isOld = answers === undefined;
    if (!hasEffects(change) || (isOld && change.hasWritten))
      return { permit: permitFor([change]), warnings: [] };
    const versions = new Map<VaultPath, number>();
    const services = {
      records,
      guards,
      gitops: isOld ? undefined : servicesInView(gitops, context.view),
      losses: shareLosses({ records, call: context.call }),
      // If a version arrives between two guards' reads, the older one counts.
      noteVersion: (path: VaultPath, version: number) =>
        void versions.set(path, Math.min(version, versions.get(path) ?? version)),
    };
    const findings = await inspect({ ...context, ...services }, change);
    const isAnswered = ({ id, code }: GateFinding): boolean =>
      answers?.includes(id) ??
      notes.some((note) => note.code === (code === 'encryption-key-lost' ? 'value-lost' : code));
    const stop = findings.find((each) => losesValue(each) && !isAnswered(each));
    if (stop !== undefined) throw stop.error ?? stoppedError(stop, change);
    assertNotPostponed(
      context.actor,
      findings.filter((each) => !isOld && !isAnswered(each)),
      change,
    );
    const warnings = notesOf(findings.filter((each) => losesValue(each) || !isAnswered(each)));
    return { permit: permitFor([change], versions), warnings };
  };
}
