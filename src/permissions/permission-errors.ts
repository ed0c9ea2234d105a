/** Words the error for a missing permission, including whom to ask. */

import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { joinMessages, mention, say } from '../core/message.ts';
import { plural } from '../core/text.ts';
import type { Grant, Permission, Scope } from './permissions.ts';

const verbs: Record<Permission, string> = {
  read: 'look at secrets',
  rotate: 'rotate',
  set: 'enter values',
  sync: 'sync',
  policy: 'change policies',
  inspect: 'inspect the installation',
  freeze: 'freeze',
  thaw: 'thaw',
  snapshot: 'take snapshots',
  confirm: 'confirm what recovery needs',
  propose: 'propose secrets in Git',
  remove: 'remove secrets',
  lease: 'ask for access',
};

export function notPermittedError(
  permission: Permission,
  where: string,
  grants: readonly Grant[],
  remedy = `Nobody may: no grant in the configuration has the right \`${permission}\` here. Whoever maintains it can add one.`,
): ChatelaineError {
  const grantsToPeople = withPeople(grants);
  const names = namesOf(grantsToPeople);
  const rules = plural(grantsToPeople.length, 'The rule:', 'The rules:');
  return new ChatelaineError({
    code: 'not-permitted',
    doing: 'checking your right',
    wrong: `you may not ${verbs[permission]}${where}`,
    state: 'Nothing was read or changed.',
    next:
      grants.length === 0
        ? remedy
        : say`Ask ${names.length > 1 ? 'one of ' : ''}${joinMessages(names, ', ')}. ${rules} ${grantsToPeople.map(({ key }) => key).join(', ')} in the configuration.`,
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
  return name === 'terminal' ? 'those who may use the terminal' : mention(name);
}

export function describeScope({ namespace, path, role }: Scope): string {
  return [
    ...(namespace === undefined ? [] : [` in ${namespace}`]),
    ...(role === undefined ? [] : [` the password of Vault’s role ${role.name}`]),
    ...(path === undefined ? [] : [` at the path ${path}`]),
  ].join('');
}
