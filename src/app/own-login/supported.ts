/** Decides which requests and plans can run without a bot. */

import type { Card } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { PlanAction, PlanStep } from '../../core/plan.ts';
import type { View } from '../../engine/operation.ts';
import { notInMount } from '../../engine/permissions/name-errors.ts';
import { mountViews } from '../../engine/views.ts';
import { worksWithOwnLogin } from '../../interfaces/terminal/own-login.ts';
import { findUnmanagedSecrets } from '../../keys/catalog/unmanaged-secrets.ts';
import { isBatchTarget } from '../../workflows/rotation/rotate-target.ts';

/** Those of a request, or of a button. */
type Arguments = Readonly<Record<string, unknown>>;

const jobsOfTheBot: Readonly<Record<string, string>> = {
  'secret adopt': 'a pull request',
  'secret remove': 'a pull request',
};

/** Names the part of a request that needs the bot, if any. */
function findJobOfTheBot(name: string, { target, auto, properties, ...rest }: Arguments): string | undefined {
  if (!worksWithOwnLogin(name)) return jobsOfTheBot[name] ?? 'this command';
  if (name === 'secret leaked') return findJobInLeak(rest);
  if (name === 'secret rotate' && isBatchTarget(String(target).trim().replaceAll(' ', ',')))
    return 'rotating several secrets at once';
  if (name === 'secret new' && [properties ?? []].flat().length > 0) return 'a pull request for new keys';
  return auto === true ? 'a schedule' : undefined;
}

/** An own login only records a leak, or withdraws it. A dry run shows the bot's plan, and needs no login that can write. */
function findJobInLeak(args: Arguments): string | undefined {
  return ['replaced', 'dryRun'].some((flag) => args[flag]) ? 'closing a leak' : undefined;
}

export function isForOwnLogin(name: string, rawArgs: Arguments): boolean {
  return findJobOfTheBot(name, rawArgs) === undefined;
}

/** Whether the request reports a leak, rather than closing one or showing the bot's plan. */
export function recordsLeak(name: string, rawArgs: Arguments): boolean {
  return name === 'secret leaked' && !['withdraw', 'replaced', 'dryRun'].some((flag) => rawArgs[flag]);
}

export function assertRequestNeedsNoBot(name: string, rawArgs: Arguments): void {
  const job = findJobOfTheBot(name, rawArgs);
  if (job !== undefined) throw needsBot(job);
}

/** Only the cluster shows whether `secret new NAME` is about first values. The dispatcher then implies `--provide`. */
export function assertParsedNeedsNoBot(name: string, rawArgs: Arguments): void {
  assertRequestNeedsNoBot(name, rawArgs);
  if (name === 'secret new' && !('provide' in rawArgs))
    throw needsBot(
      'no ExternalSecret with that namespace and name is waiting for values, and a pull request',
    );
}

/** `secret new NAME` takes an ExternalSecret that it can't find for a new one, and would only ask for its keys. */
export function explainKvV1(
  home: Pick<View, 'fleet' | 'secretSync'>,
  [, word, ...rest]: readonly string[],
): Card | undefined {
  if (word !== 'new' || !mountViews(home.fleet).every(({ cluster }) => cluster.health().ready))
    return undefined;
  const found = findUnmanagedSecrets(mountViews(home.fleet)).find(
    (each) => each.reason === 'kv-v1' && rest.includes(formatObjectName(each)),
  );
  return found && errorCard(notInMount(formatObjectName(found), home.secretSync, found));
}

/** The actions whose permissions are checked first, and whose progress can be read from Vault after a crash. */
const supportedActions: readonly PlanAction[] = [
  'write',
  'restore',
  'save-metadata',
  'delete-versions',
  'sync',
  'regenerate',
  'set-password',
  'restart',
  'reconcile',
  'keep',
  'skip',
  'unverifiable',
  'manual',
  'note',
];

const roleJob = 'rotating the credentials of a Vault database role';

const jobsByAction: Partial<Record<PlanAction, string>> = {
  'rotate-role': roleJob,
  'switch-login': roleJob,
  'create-user': roleJob,
  'save-record': 'the policy of a Vault database role',
  renew: 'renewing a certificate',
};

export function assertPlanNeedsNoBot(steps: readonly PlanStep[]): void {
  const step = steps.find(({ action }) => !supportedActions.includes(action));
  if (step !== undefined) throw needsBot(jobsByAction[step.action] ?? 'this plan');
}

function needsBot(job: string): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'running the command with --own-login',
    problem: `${job} requires a running bot`,
    next: 'To install the bot, run `chatelaine init` in your GitOps repository.',
    guide: 'own-login.md#what-needs-the-bot',
  });
}
