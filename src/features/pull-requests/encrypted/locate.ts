/** Finds the file of a bootstrap secret at the head of the base branch. */

import { basename } from 'node:path/posix';
import { errorBeforeChange } from '../../../core/errors.ts';
import { everyNamespace, Namespace, ResourceName } from '../../../core/names/names.ts';
import type { PlannedObject, RepositorySnapshot } from '../../../repository/manifests.ts';
import { ageKeyError } from '../../../workflows/bootstrap/age-key.ts';
import { encryptedSuffix } from '../../../workflows/bootstrap/files.ts';
import type { BootstrapSecret } from '../../../workflows/bootstrap/secret.ts';
import { requireProposalServices } from '../../../workflows/proposals/services.ts';
import { readBase } from '../plan/repository.ts';
import { type EditContext, type LocatedFile, readLocatedFile } from './plan.ts';

export async function locateFile(context: EditContext, secret: BootstrapSecret): Promise<LocatedFile> {
  const { name, namespace } = secret;
  if (secret.isAgeKey) throw ageKeyError(name);
  context.permissions.require(context.actor, 'propose', { namespace });
  const { commit, snapshot } = await readBase(context, requireProposalServices(context.gitops), name);
  return readLocatedFile({ name, commit, snapshot, object: await objectOf(context, snapshot, secret) });
}

async function objectOf(
  { gitops }: EditContext,
  snapshot: RepositorySnapshot,
  { name, path, namespace, secrets: [first] }: BootstrapSecret,
): Promise<PlannedObject> {
  const target = first && { namespace: first.namespace, name: first.name };
  if (path !== undefined)
    return target && namespace !== everyNamespace
      ? { kind: 'Secret', target, path, secret: target.name }
      : fileObject(path);
  // The catalog only knows the files whose names mark them as encrypted.
  const found =
    target && (await requireProposalServices(gitops).manifests.find(snapshot, { kind: 'Secret', target }));
  if (found !== undefined) return found;
  throw errorBeforeChange({
    code: 'manifest-missing',
    activity: `looking for the file of ${name}`,
    problem: `Flux applies ${name}, but Chatelaine found no file in this repository that defines it`,
    next: 'It may come from a generator or another repository. Change it in your own pull request.',
  });
}

/** A proposal's record needs a namespace and a name. For a file, they only name the branch. */
function fileObject(path: string): PlannedObject {
  const stem = basename(path).replace(encryptedSuffix, '');
  const namespace = Namespace.safeParse(path.split('/')[0]).data ?? Namespace.parse('file');
  const name = ResourceName.safeParse(stem).data ?? ResourceName.parse('sops');
  return { kind: 'File', target: { namespace, name }, path, secret: name };
}
