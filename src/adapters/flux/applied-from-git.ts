/** Tracks which objects Flux has applied from the reviewed repository. */

import { z } from 'zod';
import type { RepositoryName } from '../../core/names/git.ts';
import { formatObjectName, Namespace, type ObjectName } from '../../core/names/names.ts';
import { hasRepositoryName } from '../../core/names/repository-url.ts';
import type { NamespacedObject } from '../../core/ports/deployer.ts';
import { mayKeepManualEdits } from './ignore-rules.ts';
import { type GitSource, type Kustomization, readKustomization } from './objects.ts';
import { isAsApplied, Ownership } from './ownership.ts';

/** The repository in which people review changes. */
export interface ReviewedRepository {
  readonly name: RepositoryName;
  readonly branch: string;
  readonly url?: string;
  /** The repository directory that each OCIRepository is built from, by `namespace/name`. */
  readonly artifacts?: Readonly<Record<string, string>>;
}

/** Indexes the Flux objects in the cluster, and the ExternalSecrets that they apply from the reviewed repository. */
export class AppliedFromGit {
  readonly #repository: ReviewedRepository;
  readonly #sources = new Map<string, GitSource>();
  readonly #kustomizations = new Map<string, Kustomization>();
  /** By kind and name: the namespaces of the sources that the object is applied from. */
  #applied: ReadonlyMap<string, ReadonlySet<Namespace>> | undefined;

  constructor(repository: ReviewedRepository) {
    this.#repository = repository;
  }

  putSource(source: GitSource): void {
    this.#sources.set(formatObjectName(source), source);
    this.#applied = undefined;
  }

  removeSource(name: ObjectName): void {
    this.#sources.delete(formatObjectName(name));
    this.#applied = undefined;
  }

  putKustomization(kustomization: Kustomization): void {
    this.#kustomizations.set(formatObjectName(kustomization), kustomization);
    this.#applied = undefined;
  }

  removeKustomization(name: ObjectName): void {
    this.#kustomizations.delete(formatObjectName(name));
    this.#applied = undefined;
  }

  /** The namespaces of the GitRepositories through which Flux applies every one of these objects. */
  reviewedSources(objects: readonly NamespacedObject[]): readonly Namespace[] {
    const [first = [], ...others] = objects.map((object) => this.#sourcesOf(object));
    return first.filter((source) => others.every((sources) => sources.includes(source)));
  }

  #sourcesOf({ kind, namespace, name }: NamespacedObject): readonly Namespace[] {
    this.#applied ??= this.#findApplied();
    return [...(this.#applied.get(`${kind} ${namespace}/${name}`) ?? [])];
  }

  /**
   * Finds the objects that Flux applies from the reviewed repository, using each Kustomization's inventory (the list
   * of applied objects in its status).
   *
   * Threat: a tenant creates a Kustomization in their own namespace and forges its inventory. So the search starts
   * only with Kustomizations that are in the same namespace as their GitRepository, and then follows the
   * Kustomizations that those apply.
   *
   * Threat: a tenant's Kustomization, with the tenant's own source, applies another Kustomization that names the
   * shared source. So a child is followed only if its source is in the same namespace as its parent's source.
   */
  #findApplied(): ReadonlyMap<string, ReadonlySet<Namespace>> {
    const applied = new Map<string, Set<Namespace>>();
    const waiting = [...this.#kustomizations.values()].filter(
      ({ namespace, source }) => namespace === source.namespace,
    );
    const followed = new Set(waiting);
    for (const kustomization of waiting) {
      if (!this.#isReviewed(kustomization)) continue;
      for (const { kind, namespace, name } of kustomization.inventory) {
        if (kind !== 'Kustomization') {
          const key = `${kind} ${namespace}/${name}`;
          applied.set(key, (applied.get(key) ?? new Set()).add(kustomization.source.namespace));
          continue;
        }
        const child = this.#kustomizations.get(`${namespace}/${name}`);
        if (child === undefined || followed.has(child)) continue;
        if (child.source.namespace !== kustomization.source.namespace) continue;
        followed.add(child);
        waiting.push(child);
      }
    }
    return applied;
  }

  /**
   * Whether a Kustomization applies the reviewed branch of the reviewed repository. Returns false while it is
   * suspended, because anyone can then change its objects without Flux reverting them.
   */
  #isReviewed({ source, suspended }: Kustomization): boolean {
    const found = source.kind === 'GitRepository' ? this.#sources.get(formatObjectName(source)) : undefined;
    return (
      !suspended &&
      found?.branch === this.#repository.branch &&
      hasRepositoryName(found.url, this.#repository.name)
    );
  }
}

/**
 * Parses a Kustomization for the cache. Its inventory is reduced to ExternalSecrets, their stores and generators, and
 * Kustomizations.
 *
 * Threat: a tenant adds patches to a Kustomization in their own namespace, so that Flux applies something that nobody
 * reviewed. A Kustomization outside its source's namespace therefore gets an empty inventory unless only Flux has set
 * its spec (apart from `suspend`).
 */
export function readCachedKustomization(object: unknown): Kustomization | undefined {
  const read = readKustomization(object);
  if (read === undefined) return undefined;
  const { data: ownership } = Owned.safeParse(object);
  const isApproved =
    read.namespace === read.source.namespace ||
    (ownership !== undefined && isAsApplied(ownership.metadata, (field) => field !== 'f:suspend'));
  const isEditable = mayKeepManualEdits(object);
  const kinds = isApproved ? trackedKinds.filter((kind) => !isEditable(kind)) : [];
  const inventory = read.inventory.filter(({ kind }) => kinds.includes(kind));
  return { ...read, inventory };
}

const Owned = z.object({ metadata: Ownership });

const trackedKinds = ['ExternalSecret', 'SecretStore', 'VaultDynamicSecret', 'Kustomization'];
