/** Builds the error for a missing permission, including whom to ask. */

import { joinMessages, mention, say, type Wording } from '../../core/cards/message.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { FleetLayout } from '../../core/ports/fleet.ts';
import type { Grant, Permission, Scope } from './permissions.ts';

const verbs: Record<Permission, string> = {
  read: 'view secrets',
  rotate: 'rotate secrets',
  set: 'set secret values',
  sync: 'sync secrets',
  policy: 'change rotation policies',
  inspect: 'check the installation',
  freeze: 'freeze secrets',
  thaw: 'unfreeze secrets',
  snapshot: 'take snapshots',
  confirm: 'confirm recovery checks',
  propose: 'add or edit secrets',
  remove: 'remove secrets',
  lease: 'request temporary access',
};

/** Why the user's own grant isn't enough, and how to extend it. */
export interface Explanation {
  readonly reason: string;
  readonly grant: Grant;
  /** Shown only if there is nobody else to ask. */
  readonly remedy?: string | undefined;
}

export function notPermittedError(
  permission: Permission,
  where: string,
  grants: readonly Grant[],
  {
    reason = '',
    grant,
    remedy = `No one has been granted the \`${permission}\` permission for this. Ask an admin to add a grant to the configuration.`,
  }: Partial<Explanation> = {},
): ChatelaineError {
  const grantsToPeople = withPeople(grants);
  const names = namesOf(grantsToPeople);
  const advice = grants.length === 0 ? remedy : say`Ask ${joinMessages(names, ' or ')} for help.`;
  return new ChatelaineError({
    code: 'not-permitted',
    activity: 'checking your permissions',
    problem: `you don’t have permission to ${verbs[permission]}${where}`,
    state: 'Nothing was read or changed.',
    next: reason === '' ? advice : say`${reason} ${advice}`,
    setting: grant?.key,
  });
}

/** Leaves out grants that are only for terminals and agents, if other grants name users to ask. */
function withPeople(grants: readonly Grant[]): readonly Grant[] {
  const people = grants.filter(({ to }) => to.some(isPerson));
  return people.length === 0 ? grants : people;
}

export function namesOf(grants: readonly Grant[]): readonly Wording[] {
  const names = [...new Set(grants.flatMap(({ to }) => to))];
  const people = names.filter(isPerson);
  return (people.length === 0 ? names : people).map(describeName);
}

function isPerson(name: string): boolean {
  return name !== 'terminal' && name !== 'agent';
}

function describeName(name: string): Wording {
  if (name === '*') return 'any full member of the workspace';
  if (name === 'agent') return 'coding agents';
  return name === 'terminal' ? 'anyone with terminal access' : mention(name);
}

export function describeScope({ namespace, path, role }: Scope): string {
  return [
    ...(namespace === undefined ? [] : [` in ${namespace}`]),
    ...(role === undefined ? [] : [` (Vault role ${role.name})`]),
    ...(path === undefined ? [] : [` (Vault path ${path})`]),
  ].join('');
}

/**
 * Explains that a grant doesn't cover the `needed` clusters. Pass `shared` if those clusters are needed because they
 * also read the value that the user wants to change.
 */
export function explainClusters(
  grant: Grant,
  layout: FleetLayout,
  needed: readonly string[],
  why?: 'shared',
): Explanation {
  const current = grant.clusters ?? (layout.home === undefined ? [] : [layout.home]);
  const named = needed.filter((each) => each !== '');
  const all = named.length === 0 ? ['*'] : [...new Set([...current, ...named])];
  const shared = why === 'shared' ? `This value may also be used in ${named.join(', ')}. ` : '';
  return {
    grant,
    reason: `${shared}Your grant ${describeCoverage(grant, layout)}. To extend it, an admin can set ${clustersSetting(all)}.`,
    remedy: 'No other user has this permission either.',
  };
}

function describeCoverage({ clusters }: Grant, { home, main, mounts }: FleetLayout): string {
  if (clusters !== undefined) return `is limited to ${clustersSetting(clusters)}`;
  const covered = [
    ...(home === undefined ? [] : [`cluster ${home}`]),
    ...(mounts.length > 1 ? [`the \`${main.mount}\` mount of the main Vault`] : []),
  ];
  return `doesn’t set \`clusters\`, so it only covers ${covered.join(' and ')}`;
}

function clustersSetting(patterns: readonly string[]): string {
  return `\`clusters: [${patterns.map((each) => (each.includes('*') ? `"${each}"` : each)).join(', ')}]\``;
}

/**
 * The error for a permission check that can't be decided. The answer depends on which ExternalSecrets read the value,
 * and the bot can't list the ExternalSecrets of some cluster.
 */
export function unknownReadersError(grant: Grant, cause: ChatelaineError): ChatelaineError {
  return new ChatelaineError({
    code: cause.code,
    activity: 'checking your permissions',
    problem: cause.problem,
    state: 'Nothing was read or changed.',
    next: 'Until every cluster is available, Chatelaine can’t check that your grant covers all the secrets that share this value. Try again later, or ask someone who has access to this path in all clusters.',
    setting: grant.key,
  });
}
