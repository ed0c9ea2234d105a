/** Finds the Vault paths that open proposals will write after their merge. Until then, Vault shows them as free. */

import type { Call } from '../../../core/async/call.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { formatObjectName, type PlainObjectName, type VaultPath } from '../../../core/names/names.ts';
import type { Note } from '../../../repository/notes.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { isInMount } from '../../../workflows/proposals/views.ts';

/** Without a Git host, there are no proposals. */
export type Reservations = Pick<ProposalServices, 'view' | 'fleet'> &
  Partial<Pick<ProposalServices, 'proposals'>>;

/** A secret with the target's name is left out. It is either the same one, or its copy in another cluster. */
export async function reservedPaths(
  gitops: Reservations,
  target: PlainObjectName,
  call: Call,
): Promise<ReadonlySet<VaultPath>> {
  const others = ((await gitops.proposals?.list(call)) ?? []).filter(
    ({ record }) =>
      record.progress.change === 'new' &&
      isInMount(gitops, record) &&
      formatObjectName(record.object) !== formatObjectName(target),
  );
  return new Set(others.flatMap(({ record }) => record.path ?? []));
}

export function reservedWarnings(
  planned: { readonly path: VaultPath; readonly isReserved?: boolean } | undefined,
): readonly Note[] {
  if (planned?.isReserved !== true) return [];
  const beforeMerge = `The pull request for another secret also uses the Vault path ${planned.path}. Merge only one of them.`;
  return [{ beforeMerge }];
}

/** Throws manifest-exists if the path is reserved. The configured path only gets a warning, when it is planned. */
export async function assertNotReserved(
  gitops: Reservations & Pick<ProposalServices, 'pathFor'>,
  { target, path }: { readonly target: PlainObjectName; readonly path: VaultPath },
  call: Call,
): Promise<void> {
  if (path === gitops.pathFor(target) || !(await reservedPaths(gitops, target, call)).has(path)) return;
  throw errorBeforeChange({
    code: 'manifest-exists',
    activity: 'planning a new secret',
    problem: `the pull request for another secret already uses the Vault path ${path}`,
    next: 'Run the command again without `--path`, or choose another path.',
  });
}
