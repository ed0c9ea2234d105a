/** The SOPS files in `secret list`. */

import type { OtherSecrets, StartListing } from '../../../commands/secret/list/others.ts';
import { qualifiedNamespace } from '../../core/names/locate.ts';
import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import { gapTasks, prefetchCatalog } from '../../workflows/bootstrap/catalog.ts';
import { fullNamesOf } from '../../workflows/bootstrap/find.ts';
import { isFromGit, mayAccess, workloadsOfFile } from '../../workflows/bootstrap/secret.ts';
import { bootstrapFacts, summariseFile } from './describe.ts';

export function listBootstrapSecrets(context: CommandContext): ReturnType<StartListing> {
  const { fleet } = context;
  const catalog = prefetchCatalog(context);
  return async (isWanted): Promise<OtherSecrets> => {
    const { secrets, gaps } = await catalog();
    // A grant is about a namespace, and many files share one.
    const allowed = new Map<string, boolean>();
    const shown = secrets.filter((each) => {
      const namespace = qualifiedNamespace({ cluster: each.view.focus, namespace: each.namespace });
      return (
        isFromGit(each) &&
        isWanted(namespace, () => fullNamesOf(each)) &&
        allowed.getOrInsertComputed(namespace, () => mayAccess(context, 'read', each))
      );
    });
    return {
      noun: 'bootstrap secret',
      source: 'sops-files',
      rows: shown.map((each) => ({
        name: each.name,
        changedAt: each.file?.lastEncrypted,
        hasProblem: each.problem !== undefined,
        describe: () => ({ apps: workloadsOfFile(fleet, each)?.length, note: summariseFile(each) }),
      })),
      gaps: gaps.map((gap) => ({ ...gap, task: gapTasks[gap.source] })),
      legend: 'For a SOPS file, Age is the time since the file was last encrypted. Its values may be older.',
      facts: () => ({ bootstrapSecrets: shown.map((each) => bootstrapFacts(fleet, each)) }),
    };
  };
}
