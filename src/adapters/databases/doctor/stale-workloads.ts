/** Checks for workloads that nothing restarts when their database credentials change. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { type Finding, listSome } from '../../../core/ports/doctor.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import { type DatabasesCheckOptions, findings, type Inspection, withFallback } from './context.ts';
import { type Credential, pathOf, refreshMs } from './credentials.ts';
import type { StaticRoleDetails } from './static-roles.ts';

/** A login, with a workload that keeps the old credentials when they change. */
interface StaleWorkload extends Credential {
  readonly workload: Workload;
}

export async function findStaleWorkloads(
  { workloadsUsing }: DatabasesCheckOptions,
  logins: readonly Credential[],
  call: Inspection,
): Promise<readonly StaleWorkload[]> {
  const found = await Promise.all(
    logins.map(async (login) => {
      const { name, targetSecret } = login.reader;
      const using = await withFallback(workloadsUsing(name.namespace, targetSecret, call), [], call);
      return using.filter(keepsOldValue).map((workload) => ({ ...login, workload }));
    }),
  );
  return found.flat();
}

/**
 * Whether the workload keeps the old value until someone restarts it. A CronJob reads the new value on its next run.
 */
function keepsOldValue({ kind, uses, replicas, restartedBy }: Workload): boolean {
  const isFixed = uses.includes('env') || uses.includes('subPath');
  return isFixed && kind !== 'CronJob' && replicas > 0 && restartedBy.who !== 'reloader';
}

/**
 * Roles with a rotation period this long or longer aren't reported, because homelab apps are restarted within a year
 * for some other reason anyway.
 */
const yearMs = 365 * 24 * 3_600_000;

export function checkStaleAfterRotation(
  stale: readonly StaleWorkload[],
  roles: readonly StaticRoleDetails[],
): readonly Finding[] {
  const soon = stale.flatMap((login) => {
    const seen = roles.find(({ role }) => credentialsPath(role) === credentialsPath(login.role));
    if (login.kind === 'dynamic' || seen === undefined || (seen.periodMs ?? 0) >= yearMs) return [];
    const { path, user, periodMs } = seen;
    const when = periodMs === undefined ? 'rotation_schedule' : `rotation_period ${periodMs / 1000}s`;
    return [{ ...login, path, user, description: `${describeWorkload(login)}: ${path} has ${when}` }];
  });
  const [first] = soon;
  if (first === undefined) return [];
  return [
    findings.warning(
      'some apps will lose database access, because they aren’t restarted when Vault automatically rotates their password',
      listSome([...new Set(soon.map(({ description }) => description))]),
      [
        'For each role, run: ',
        shell`bao write ${first.path} username=${shellQuote(first.user)} rotation_period=8760h`,
        '. To change the password, use ',
        botCommand('secret rotate', { target: formatObjectName(first.reader.name) }),
        ', which also restarts the app. Alternatively, ',
        ...suggestReloader(first),
      ],
    ),
  ];
}

/**
 * Quotes a database username for a suggested shell command. Threat: a crafted username runs code in the shell of the
 * person who pastes the command.
 */
function shellQuote(text: string): string {
  return /^[\w.@-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

export function checkStaleAfterExpiry(forgotten: readonly StaleWorkload[]): readonly Finding[] {
  const ending = forgotten.filter(
    ({ kind, through, reader }) =>
      kind === 'dynamic' && through.isGenerator && refreshMs(reader) !== undefined,
  );
  const [first] = ending;
  if (first === undefined) return [];
  return [
    findings.warning(
      'some apps will lose database access, because they aren’t restarted when their dynamic credentials expire',
      listSome([
        ...new Set(ending.map((each) => `${describeWorkload(each)}: ${pathOf(each.role, each.kind)}`)),
      ]),
      ['For each app, ', ...suggestReloader(first)],
    ),
  ];
}

function describeWorkload({ workload }: StaleWorkload): string {
  return `${workload.kind} ${formatObjectName(workload)}`;
}

function suggestReloader(login: StaleWorkload) {
  return [
    'configure Reloader to restart it with ',
    { code: 'reloader.stakater.com/auto: "true"' },
    ` in the annotations of ${describeWorkload(login)}`,
  ];
}
