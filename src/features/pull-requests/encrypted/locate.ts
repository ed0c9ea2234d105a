/** Finds the file of a bootstrap secret at the head of the base branch. */

import { basename } from 'node:path/posix';
import { errorBeforeChange, fallBackOn } from '../../../core/errors.ts';
import { everyNamespace, Namespace, type PlainObjectName, ResourceName } from '../../../core/names/names.ts';
import { appliedObject, type PlannedObject } from '../../../repository/manifests.ts';
import { generatorOfSecret } from '../../../repository/secret-generators.ts';
import { ageKeyError } from '../../../workflows/bootstrap/age-key.ts';
import { encryptedSuffix, type SecretFinder } from '../../../workflows/bootstrap/files.ts';
import type { BootstrapSecret } from '../../../workflows/bootstrap/secret.ts';
import { type ProposalServices, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { readBase, snapshotAt } from '../plan/repository.ts';
import { type EditContext, type LocatedFile, readLocatedFile } from './plan.ts';

export async function locateFile(context: EditContext, secret: BootstrapSecret): Promise<LocatedFile> {
  const { name, namespace } = secret;
  if (secret.isAgeKey) throw ageKeyError(name);
  context.permissions.require(context.actor, 'propose', { namespace });
  const { commit, snapshot } = await readBase(context, requireProposalServices(context.gitops), name);
  return readLocatedFile({ name, commit, snapshot, object: objectOf(secret) });
}

function objectOf({ name, path, namespace, secrets: [first] }: BootstrapSecret): PlannedObject {
  if (path === undefined)
    throw errorBeforeChange({
      code: 'manifest-missing',
      activity: `looking for the file of ${name}`,
      problem: `Flux applies ${name}, but Chatelaine found no SOPS file in this repository that defines it`,
      next: 'It may come from a generator or another repository. Change it in your own pull request.',
    });
  if (first === undefined || namespace === everyNamespace) return fileObject(path);
  return {
    kind: 'Secret',
    target: { namespace: first.namespace, name: first.name },
    path,
    secret: first.name,
  };
}

/** Lets the catalog find a file by its Secret, as `new` and `remove` do. */
export function secretFinder(inView: ProposalServices['inView']): SecretFinder {
  return ({ host, deployer, view, commit }, call) => {
    const snapshot = snapshotAt(host, deployer, commit, call);
    const find = async ({ namespace, name }: PlainObjectName): Promise<string | undefined> => {
      const object = { kind: 'Secret', target: { namespace, name } } as const;
      const found = await inView(view).manifests.find(snapshot, object);
      if (found !== undefined) return found.path;
      const unit = (await snapshot.appliedBy(appliedObject(object)))?.covering;
      const { paths = [] } = (unit && (await generatorOfSecret(snapshot.repository, unit, name))) ?? {};
      return paths.find((path) => encryptedSuffix.test(path)) ?? paths[0];
    };
    return (secret) =>
      find(secret).catch(
        fallBackOn(['manifest-not-editable', 'manifest-refused', 'forge-unexpected'], undefined),
      );
  };
}

/** A proposal's record needs a namespace and a name. For a file, they only name the branch. */
function fileObject(path: string): PlannedObject {
  const stem = basename(path).replace(encryptedSuffix, '');
  const namespace = Namespace.safeParse(path.split('/')[0]).data ?? Namespace.parse('file');
  const name = ResourceName.safeParse(stem).data ?? ResourceName.parse('sops');
  return { kind: 'File', target: { namespace, name }, path, secret: name };
}
