/**
 * Classifies deploy units (Flux Kustomizations and Argo CD Applications) by whether their directory belongs to a
 * single app, or is meant to hold several. The bot is only added to the second kind.
 */

import { type BuiltObject, type BuiltUnit, isApplication, isFluxUnit, isWorkload } from './applied.ts';

/**
 * The purpose of a unit's directory:
 * - 'app': it belongs to one app or one namespace. This is also the safe default for an unclear case, because `init`
 *   never writes in such a directory.
 * - 'collection': it holds the manifests of several apps.
 * - 'parent': the unit is `flux-system`, or it applies other Flux Kustomizations or Argo CD Applications.
 */
type Role = 'app' | 'collection' | 'parent';

export interface ClassifiedUnit extends BuiltUnit {
  readonly role: Role;
  /** Its path with the app's own names replaced: `apps/{app}/overlays/home`. Only set for an app. */
  readonly pattern?: string;
  /** The directory that belongs to the app: `apps/sonarr` for `apps/sonarr/overlays/home`. */
  readonly home?: string;
}

const infrastructureNames =
  /^(?:infra|infrastructure|platform|system|core|controllers|configs?|crds|operators)$/;

/** Directory names that describe a repository's structure, and never name an app. */
const structuralNames =
  /^(?:|apps?|applications|workloads|services|clusters?|kubernetes|k8s|gitops|manifests|deploy|charts|bases?|overlays?|envs?|environments|flux|flux-system|bootstrap)$/;

function isGeneric(name: string): boolean {
  return structuralNames.test(name) || infrastructureNames.test(name);
}

export function isInfrastructure(path: string): boolean {
  return path.split('/').some((segment) => infrastructureNames.test(segment));
}

/**
 * Gives each unit a role. `parents` has the `namespace/name` of each unit that is known from the cluster to manage
 * other units.
 */
export function classifyUnits(
  units: readonly BuiltUnit[],
  parents: ReadonlySet<string>,
): readonly ClassifiedUnit[] {
  const clusters = new Set(units.flatMap(clusterNameIn));
  const isSpecific = (segment: string): boolean => !isGeneric(segment) && !clusters.has(segment);
  return units.map((built) => {
    const { id } = built.unit;
    const role = roleOf(built, { units, isSpecific, isParent: parents.has(`${id.namespace}/${id.name}`) });
    return { ...built, role, ...(role === 'app' && describeApp(built, isSpecific)) };
  });
}

function clusterNameIn({ unit: { id, path } }: BuiltUnit): readonly string[] {
  if (id.name === 'flux-system') return path.split('/');
  return /(?:^|\/)clusters\/([^/]+)/.exec(path)?.slice(1) ?? [];
}

interface Surroundings {
  readonly units: readonly BuiltUnit[];
  readonly isSpecific: (segment: string) => boolean;
  readonly isParent: boolean;
}

function roleOf(built: BuiltUnit, { units, isSpecific, isParent }: Surroundings): Role {
  const { unit, objects } = built;
  if (unit.id.name === 'flux-system') return 'parent';
  const names = unit.path.split('/').filter(isSpecific);
  const children = objects.filter((each) => isFluxUnit(each) || isApplication(each));
  const workloads = objects.filter(isWorkload);
  const members = [...children, ...workloads];
  if (members.filter((each) => isNamedAfter(each, names)).length > members.length / 2) return 'app';
  if (children.length > 0 || isParent) return 'parent';
  return holdsSeveralApps(built, names, units) ? 'collection' : 'app';
}

/**
 * Whether an object's name starts with one of `names`, or whether it is a workload in a namespace with such a name.
 * The namespace of a Kustomization or Application is ignored, because it is normally that of Flux or Argo CD, not of
 * the app.
 */
function isNamedAfter(object: BuiltObject, names: readonly string[]): boolean {
  return names.some(
    (name) => `${object.name}-`.startsWith(`${name}-`) || (isWorkload(object) && object.namespace === name),
  );
}

/**
 * Whether a unit's directory appears to hold several apps. `names` are the segments of its path that could be an
 * app's name.
 */
function holdsSeveralApps(
  { unit, tool, objects }: BuiltUnit,
  names: readonly string[],
  units: readonly BuiltUnit[],
): boolean {
  if (tool === 'helm') return false;
  if (names.length === 0 || /^(?:cluster-)?app(?:lication)?s$/.test(unit.id.name)) return true;
  const namespaces = new Set(objects.filter(isWorkload).map(({ namespace }) => namespace));
  const isOverlayOfApp = names.some((name) => /^\/(?:overlays?|base)(?:\/|$)/.test(after(unit.path, name)));
  const hasSiblings = units.some((other) => differsOnlyIn(unit.path, other.unit.path, names));
  return namespaces.size > 1 && !isOverlayOfApp && !hasSiblings;
}

function after(path: string, segment: string): string {
  return path.slice(`/${path}/`.indexOf(`/${segment}/`) + segment.length);
}

function differsOnlyIn(path: string, otherPath: string, names: readonly string[]): boolean {
  const [own, other] = [path.split('/'), otherPath.split('/')];
  const [differing, ...more] = own.filter((segment, index) => segment !== other[index]);
  return own.length === other.length && more.length === 0 && names.includes(differing ?? '');
}

function describeApp({ unit, objects }: BuiltUnit, isSpecific: (segment: string) => boolean) {
  const segments = unit.path.split('/');
  const workloads = objects.filter(isWorkload);
  const namespace = workloads[0]?.namespace ?? unit.targetNamespace ?? unit.defaultNamespace;
  const names = [unit.id.name, ...workloads.map(({ name }) => name)];
  const isOwnName = (segment: string): boolean =>
    isSpecific(segment) &&
    (segment === namespace || names.some((name) => `-${name}-`.includes(`-${segment}-`)));
  const at = segments.findLastIndex(isOwnName);
  if (at < 0) return { home: unit.path };
  const isNamespace =
    segments[at] === namespace && workloads.some(({ name }) => !name.includes(namespace ?? ''));
  const pattern = segments.map((segment, index) => {
    if (index === at) return isNamespace ? '{namespace}' : '{app}';
    return index < at && segment === namespace ? '{namespace}' : segment;
  });
  return { home: segments.slice(0, at + 1).join('/'), pattern: pattern.join('/') };
}
