/** Works out how an encrypted file reaches the cluster, and so whether the bot can follow a change to its pods. */

import { dirname, join } from 'node:path/posix';
import type { Call } from '../../../core/async/call.ts';
import { overridesInKustomization, type SecretOverride } from '../../../core/formats/secret-overrides.ts';
import { readSopsFile, type SopsFile, type SopsSecret } from '../../../core/formats/sops/summary.ts';
import { type CommitId, formatObjectName, Namespace } from '../../../core/names/names.ts';
import {
  type AppliedSecret,
  type DeployCoverage,
  type Deployments,
  type DeployUnit,
  type UnitName,
  unitKindOf,
} from '../../../core/ports/deployer.ts';
import { baseBranch } from '../../../core/ports/git-host.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Ports } from '../../../engine/operation.ts';
import { cleanPath, kustomizationIn, pathsBuilt } from '../../../repository/built-paths.ts';
import type { RepositoryReader } from '../../../repository/manifests.ts';
import { generatorOfFile, isGeneratedBy } from '../../../repository/secret-generators.ts';
import type { ChangedSecret, HandoverCause } from '../../../workflows/proposals/encrypted.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { repositoryReader } from '../plan/repository.ts';

export interface Handover {
  /** Absent if the bot can restart and verify the workloads. */
  readonly manual?: HandoverCause | undefined;
  /** Names the unit or the setting behind `manual`. */
  readonly source?: string | undefined;
}

export interface FileRoute extends Handover {
  readonly deployments: Deployments;
  /** The Secrets that get the keys, as far as their namespaces are known. */
  readonly secrets: readonly ChangedSecret[];
  /** A Kustomization that is known to apply the file. */
  readonly unit: DeployUnit | undefined;
  /** Whether Flux may substitute variables in a value under `stringData`. */
  readonly isSubstituted: boolean;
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
    units: deployments.unitsFollowing(branch),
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
  const { candidates, ...handover } =
    unit === undefined || uses.some(({ length }) => length === 0)
      ? await untracedHandover(search, defined, deployments.coverageOf({ ...branch, path: changed.path }))
      : { candidates: [], ...handoverOf(ports, route, uses.flat(), defined) };
  const isSubstituted =
    hasSecretValues(changed) &&
    (defined.length === 0 || defined.some(({ allowsSubstitution }) => allowsSubstitution)) &&
    [...uses.flat().map((each) => each.unit), ...candidates].some(
      ({ substitute }) => substitute !== undefined,
    );
  return { ...route, ...handover, isSubstituted };
}

/** `candidates` are the units that may apply the file. */
async function untracedHandover(
  search: Search,
  defined: readonly SopsSecret[],
  coverage: DeployCoverage,
): Promise<Handover & { readonly candidates: readonly AppliedSecret['unit'][] }> {
  const covering = coverage.state === 'covered' ? coverage.unit : undefined;
  const { cause, units: candidates } = await findUntraced(search, defined, covering);
  const [first] = candidates;
  return { candidates, manual: first ? cause : 'unconfirmed', source: first && nameUnit(first.id) };
}

function hasSecretValues({ file }: ChangedFile): boolean {
  return file.values.some(({ section }) => section !== undefined);
}

function handoverOf(
  { workloads }: Ports,
  { deployments, secrets }: Pick<FileRoute, 'deployments' | 'secrets'>,
  uses: readonly Use[],
  defined: readonly SopsSecret[],
): Handover {
  if (defined.some(({ isSkipped }) => isSkipped)) return { manual: 'skipped' };
  const overridden = uses.find(({ override }) => override !== undefined)?.override;
  if (overridden !== undefined) return overridden;
  const isShared =
    new Set(uses.map((each) => `${each.namespace} ${formatObjectName(each.unit.id)}`)).size > 1 ||
    secrets.some((each) => deployments.applierOf({ ...each, group: '', kind: 'Secret' })?.otherAppliers);
  if (isShared) return { manual: 'shared' };
  const feedsVariables = secrets
    .flatMap(({ namespace, name }) => workloads.workloadsUsing(namespace, name))
    .some(({ uses: all }) => all.includes('substituteFrom'));
  return feedsVariables ? { manual: 'substituted' } : {};
}

function nameUnit(unit: UnitName): string {
  return `${unitKindOf(unit)} ${formatObjectName(unit)}`;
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
  /** The units that follow the base branch. */
  readonly units: readonly DeployUnit[];
  readonly repository: RepositoryReader;
  readonly path: string;
}

interface Use {
  readonly namespace: Namespace;
  readonly unit: DeployUnit;
  readonly override: Handover | undefined;
}

function unitOf({ units }: Search, { unit }: AppliedSecret): DeployUnit | undefined {
  return units.find(({ id }) => nameUnit(id) === nameUnit(unit.id));
}

/** Finds each Kustomization that builds the file, and lists its Secret in the namespace that results from that. */
async function findUses(search: Search, secret: SopsSecret): Promise<readonly Use[]> {
  const { deployments, repository, path } = search;
  const listed = deployments.appliedSecrets().filter(({ name }) => name === secret.name);
  const found = listed.map(async (each) => {
    const unit = unitOf(search, each);
    const namespace = Namespace.safeParse(each.namespace).data;
    if (!unit?.decrypts || namespace === undefined) return [];
    const { files, folders } = await pathsBuilt(repository, unit);
    const built = files.find(
      (file) => file.path === path && (file.namespace ?? secret.namespace) === namespace,
    );
    if (built === undefined) return [];
    // A component can patch what its parent builds.
    const patching = folders.filter(
      (folder) => folder.component !== undefined || built.via?.includes(folder.path),
    );
    return { namespace, unit, override: await findOverride(repository, unit, patching, secret) };
  });
  return (await Promise.all(found)).flat();
}

async function findOverride(
  repository: RepositoryReader,
  unit: DeployUnit,
  folders: readonly { readonly path: string }[],
  secret: SopsSecret,
): Promise<Handover | undefined> {
  const among = (all: readonly SecretOverride[], place: string): readonly Handover[] =>
    all
      .filter(({ name = secret.name }) => name === secret.name)
      .map(({ effect, field }) => ({ manual: effect, source: `${field} in ${place}` }));
  const inFiles = folders.map(async ({ path }) => {
    const file = await kustomizationIn(repository, path);
    if (file === undefined) return [];
    const readPatch = (name: string) => repository.readFile(cleanPath(join(dirname(file.path), name)));
    return among(await overridesInKustomization(file.text, readPatch), file.path);
  });
  return [...among(unit.overrides ?? [], nameUnit(unit.id)), ...(await Promise.all(inFiles)).flat()][0];
}

/** Finds the units that may apply the file in a way that the bot can't follow, such as with a generator or KSOPS. */
async function findUntraced(
  search: Search,
  defined: readonly SopsSecret[],
  covering: DeployUnit | undefined,
): Promise<{ readonly cause: HandoverCause; readonly units: readonly AppliedSecret['unit'][] }> {
  const all = search.deployments.appliedSecrets().filter(({ unit }) => unit.decrypts !== false);
  const generator = defined.length === 0 ? await generatorOfFile(search.repository, search.path) : undefined;
  if (generator !== undefined)
    return {
      cause: 'generated',
      units: all.filter(({ name }) => isGeneratedBy(generator, name)).map(({ unit }) => unit),
    };
  const namesakes = all.filter((each) => defined.some(({ name }) => name === each.name));
  const units = await Promise.all(
    namesakes.map(async (each) => ((await hasOtherFile(search, each)) ? [] : each.unit)),
  );
  // A variable or a prefix may give its Secret another name.
  const built = covering?.decrypts ? (await pathsBuilt(search.repository, covering)).files : [];
  const builders = covering && built.some(({ path }) => path === search.path) ? [covering] : [];
  return { cause: 'untraced', units: [...units.flat(), ...builders] };
}

/** Whether the unit is known to get this Secret from another file. Only the likely files are read. */
async function hasOtherFile(search: Search, secret: AppliedSecret): Promise<boolean> {
  const { repository, path: own } = search;
  const unit = unitOf(search, secret);
  if (unit === undefined) return false;
  const likely = (await pathsBuilt(repository, unit)).files.filter(
    ({ path }) => path !== own && (/secret|sops|enc/i.test(path) || path.includes(secret.name)),
  );
  const texts = await Promise.all(
    likely.slice(0, maxLikelyFiles).map(({ path }) => repository.readFile(path)),
  );
  return texts
    .map((text = '') => readSopsFile(text))
    .some((file) => 'secrets' in file && file.secrets.some(({ name }) => name === secret.name));
}

const maxLikelyFiles = 50;
