/** Builds the error for a missing permission, including whom to ask. */

import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { joinMessages, mention, say } from '../core/message.ts';
import type { Grant, Permission, Scope } from './permissions.ts';

const verbs: Record<Permission, string> = {
  read: 'view secrets',
  rotate: 'rotate secrets',
  set: 'enter values',
  sync: 'sync secrets',
  policy: 'change policies',
  inspect: 'check the installation',
  freeze: 'freeze',
  thaw: 'thaw',
  snapshot: 'take snapshots',
  confirm: 'confirm recovery checks',
  propose: 'open pull requests for secrets',
  remove: 'remove secrets',
  lease: 'request temporary access',
};

export function notPermittedError(
  permission: Permission,
  where: string,
  grants: readonly Grant[],
  {
    reason = '',
    remedy = `No grant gives the \`${permission}\` permission here. Ask an admin to add one to the configuration.`,
  }: { readonly reason?: string | undefined; readonly remedy?: string | undefined } = {},
): ChatelaineError {
  const grantsToPeople = withPeople(grants);
  const names = namesOf(grantsToPeople);
  const rules = grantsToPeople.map(({ key }) => key).join(', ');
  const advice =
    grants.length === 0
      ? remedy
      : say`Ask ${names.length > 1 ? 'one of ' : ''}${joinMessages(names, ', ')} (see ${rules} in the configuration).`;
  return new ChatelaineError({
    code: 'not-permitted',
    doing: 'checking your permissions',
    wrong: `you don’t have permission to ${verbs[permission]}${where}`,
    state: 'Nothing was read or changed.',
    next: reason === '' ? advice : say`${reason} ${advice}`,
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
  if (name === '*') return 'the full members of the workspace';
  if (name === 'agent') return 'coding agents';
  return name === 'terminal' ? 'anyone with terminal access' : mention(name);
}

export function describeScope({ namespace, path, role }: Scope): string {
  return [
    ...(namespace === undefined ? [] : [` in ${namespace}`]),
    ...(role === undefined ? [] : [` (Vault role ${role.name})`]),
    ...(path === undefined ? [] : [` (path ${path})`]),
  ].join('');
}
