/** Works out how an encrypted file reaches the cluster, and so whether the bot can follow a change to its pods. */

import type { Call } from '../../../core/async/call.ts';
import type { SopsFile, SopsSecret } from '../../../core/formats/sops/summary.ts';
import { type CommitId, formatObjectName, Namespace } from '../../../core/names/names.ts';
import type { Deployments, DeployUnit } from '../../../core/ports/deployer.ts';
import { baseBranch } from '../../../core/ports/git-host.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Ports } from '../../../engine/operation.ts';
import { pathsBuilt } from '../../../repository/built-paths.ts';
import type { RepositoryReader } from '../../../repository/manifests.ts';
import type { ChangedSecret, HandoverCause } from '../../../workflows/proposals/encrypted.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { repositoryReader } from '../plan/repository.ts';

export interface FileRoute {
  readonly deployments: Deployments;
  /** The Secrets that get the keys, as far as their namespaces are known. */
  readonly secrets: readonly ChangedSecret[];
  /** A Kustomization that is known to apply the file. */
  readonly unit: DeployUnit | undefined;
  /** Absent if the bot can restart and verify the workloads. */
  readonly manual: HandoverCause | undefined;
}

interface ChangedFile {
  readonly path: string;
  readonly commit: CommitId;
  readonly file: SopsFile;
  /** The keys that change. If it is empty, any of them may. */
  readonly keys: readonly string[];
}

/**
 * Threat: the inventory lists a Secret with this name that comes from another file. Its pods would then be restarted
 * and reported as having the new value. So the Kustomization's own list of files has to include this one.
 */
export async function findRoute(ports: Ports, changed: ChangedFile, call: Call): Promise<FileRoute> {
  const host = requireGitHost(ports);
  const [deployments, branch] = await Promise.all([ports.deployer.deployments(call), baseBranch(host, call)]);
  const search = {
    deployments,
    units: deployments.unitsFollowing(branch).filter(({ decrypts }) => decrypts),
    repository: repositoryReader(host, changed.commit, call),
    path: changed.path,
  };
  const defined = changedSecrets(changed);
  const uses = await Promise.all(defined.map((secret) => findUses(search, secret)));
  const secrets = defined.flatMap(({ namespace, name, keys }, index) => {
    const applied = uses[index]?.map((each) => each.namespace) ?? [];
    return (applied.length > 0 ? applied : [namespace ?? []].flat()).map((each) => ({
      namespace: each,
      name,
      keys,
    }));
  });
  const unit = uses.flat()[0]?.unit;
  const route = { deployments, secrets: uniqueBy(secrets, formatObjectName), unit };
  if (unit === undefined || uses.some(({ length }) => length === 0))
    return { ...route, manual: 'unconfirmed' };
  if (defined.some(({ isSkipped }) => isSkipped)) return { ...route, manual: 'skipped' };
  const isShared =
    new Set(uses.flat().map((each) => `${each.namespace} ${formatObjectName(each.unit.id)}`)).size > 1 ||
    secrets.some((each) => deployments.applierOf({ ...each, group: '', kind: 'Secret' })?.otherAppliers);
  if (isShared) return { ...route, manual: 'shared' };
  const isSubstituted = secrets
    .flatMap(({ namespace, name }) => ports.workloads.workloadsUsing(namespace, name))
    .some(({ uses: all }) => all.includes('substituteFrom'));
  return { ...route, manual: isSubstituted ? 'substituted' : undefined };
}

function changedSecrets({ file, keys }: ChangedFile): readonly (SopsSecret & Pick<ChangedSecret, 'keys'>)[] {
  return file.secrets.flatMap((secret) => {
    const own = file.values.filter(({ document }) => document === secret.document).map(({ key }) => key);
    // A key that no Secret has is being added or was removed.
    const isLoose = (key: string): boolean => file.values.every((each) => each.key !== key);
    const changed = keys.length === 0 ? own : keys.filter((key) => own.includes(key) || isLoose(key));
    return changed.length === 0 ? [] : { ...secret, keys: changed };
  });
}

interface Search {
  readonly deployments: Deployments;
  readonly units: readonly DeployUnit[];
  readonly repository: RepositoryReader;
  readonly path: string;
}

/** Finds each Kustomization that builds the file, and lists its Secret in the namespace that results from that. */
async function findUses(
  { deployments, units, repository, path }: Search,
  secret: SopsSecret,
): Promise<readonly { readonly namespace: Namespace; readonly unit: DeployUnit }[]> {
  const listed = deployments.appliedSecrets().filter(({ name }) => name === secret.name);
  const found = listed.map(async (each) => {
    const unit = units.find(({ id }) => formatObjectName(id) === formatObjectName(each.unit.id));
    const namespace = Namespace.safeParse(each.namespace).data;
    if (unit === undefined || namespace === undefined) return [];
    const { files } = await pathsBuilt(repository, unit);
    const isBuilt = files.some(
      (built) => built.path === path && (built.namespace ?? secret.namespace) === namespace,
    );
    return isBuilt ? { namespace, unit } : [];
  });
  return (await Promise.all(found)).flat();
}
