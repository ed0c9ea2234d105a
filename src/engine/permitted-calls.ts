/** Refuses a call to a port if its permit is for another change. */

import { assertPermitted, type Effect, type PermittedCall } from '../core/permit.ts';
import { credentialsPath } from '../core/ports/vault.ts';
import { restartEffect, syncEffect } from './gate.ts';
import type { Ports } from './operation.ts';

type Worker = NonNullable<Ports['worker']>;

type Methods = Pick<Ports['vault'], 'create' | 'patch' | 'deleteVersions' | 'rotateRole'> &
  Pick<Ports['secretSync'], 'forceSync'> &
  Pick<Ports['workloads'], 'restart'> &
  Pick<Worker, 'startRestore'> &
  Pick<NonNullable<Worker['issuers']>, 'start'>;

/** Each method's first argument names what it changes. */
const effects: { readonly [Name in keyof Methods]: (subject: Parameters<Methods[Name]>[0]) => Effect } = {
  create: (path) => `write ${path}`,
  patch: (path) => `write ${path}`,
  deleteVersions: (path) => `delete ${path}`,
  rotateRole: (role) => `rotate ${credentialsPath(role)}`,
  forceSync: syncEffect,
  restart: restartEffect,
  startRestore: ({ path }) => `write ${path}`,
  start: ({ entry }) => `issuer ${entry.path}`,
};

/** The type checker decides which methods need a permit. One that has no row above is refused. */
export function assertCallPermitted(method: string | symbol, args: readonly unknown[]): void {
  const { permit } = (args.at(-1) ?? {}) as Partial<PermittedCall>;
  if (permit !== undefined) assertPermitted(permit, effects[method as keyof Methods](args[0] as never));
}
