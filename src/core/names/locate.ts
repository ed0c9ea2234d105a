/**
 * Tells features which cluster an object is in. The answer depends on the view that the object came from, because a
 * view doesn't name its own cluster (the `focus`).
 */

import { clusterOf, inCluster, withoutCluster } from './cluster-prefix.ts';
import {
  type ClusterName,
  formatObjectName,
  type Namespace,
  type ObjectName,
  type QualifiedNamespace,
} from './names.ts';

/** The part of a view's name that is needed to read its objects' names. */
export interface Focus {
  readonly focus?: ClusterName | undefined;
}

/** For objects from the view of a whole mount, which singles out no cluster. */
export const noFocus: Focus = {};

export interface Located {
  /** Undefined if the configuration names no clusters. */
  readonly cluster: ClusterName | undefined;
  /** As that cluster knows it. Passing it to a port selects the focus, or every cluster if the view has none. */
  readonly namespace: Namespace;
}

export function locate({ focus }: Focus, { namespace }: { readonly namespace: string }): Located {
  return { cluster: clusterOf(namespace) ?? focus, namespace: withoutCluster(namespace) as Namespace };
}

/** The opposite of `locate`. The result means the same in every view. */
export function qualifiedNamespace({ cluster, namespace }: Located): QualifiedNamespace {
  return inCluster(cluster, namespace);
}

/** A secret's name or a Vault path, with its cluster as a field. */
export interface LocatedName {
  /** Undefined if the name stands for every cluster, or the configuration names none. */
  readonly cluster: ClusterName | undefined;
  /** As that cluster knows it: `media/jellyfin`. */
  readonly name: string;
}

/** Like `locate`, for a name that was typed or stored as text. */
export function locateName({ focus }: Focus, text: string): LocatedName {
  return { cluster: clusterOf(text) ?? focus, name: withoutCluster(text) };
}

/** The opposite of `locateName`: the text to show or store, which means the same in every view. */
export function qualifiedName({ cluster, name }: LocatedName): string {
  return cluster === undefined ? name : `${cluster}:${name}`;
}

/** Returns the name that an object has in a view, which is without the cluster if that is the view's focus. */
export function nameInView({ focus }: Focus, located: LocatedName): string {
  return located.cluster === focus ? located.name : qualifiedName(located);
}

/** Whether the object is in the cluster that the view is about. */
export function isInFocus(view: Focus, object: { readonly namespace: string }): boolean {
  return locate(view, object).cluster === view.focus;
}

/** Whether the user limited the command to a cluster other than the object's. */
export function isOutsideRequest(
  view: Focus & { readonly only?: ClusterName | undefined },
  object: { readonly namespace: string },
): boolean {
  return view.only !== undefined && locate(view, object).cluster !== view.only;
}

/** Formats a name that means the same object in every view: `staging:media/jellyfin`. */
export function formatFullName(view: Focus, object: ObjectName): string {
  return inCluster(view.focus, formatObjectName(object));
}

/** Formats the name that an object has in its own cluster. In a command, it means every cluster that has one. */
export function formatPlainName(object: ObjectName): string {
  return withoutCluster(formatObjectName(object));
}

/** Whether a typed or stored name, which may leave out the cluster, can mean the object with this full name. */
export function isNameOf(name: string, fullName: string): boolean {
  return name === fullName || name === withoutCluster(fullName);
}

/** Whether a Vault path has the name of this secret, as `media/sonarr` has for `staging:media/sonarr`. */
export function isNamedAfter(secret: string, path: string): boolean {
  return withoutCluster(secret) === path;
}

/** Returns the full name of an object's namesake in another cluster. */
export function namesakeIn(cluster: ClusterName, fullName: string): string {
  return inCluster(cluster, withoutCluster(fullName));
}
