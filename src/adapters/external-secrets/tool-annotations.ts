/** Selects the annotations of a Secret that other tools act on: Reloader, and the tools that copy Secrets. */

import { truncateText } from '../clients/kubernetes/fields.ts';

export type ToolAnnotations = Readonly<Record<string, string>>;

const toolAnnotation =
  /^(?:reloader\.stakater\.com\/(?:match|ignore)|reflector\.v1\.k8s\.emberstack\.com\/reflection-(?:allowed|auto-enabled|(?:allowed|auto)-namespaces(?:-selector)?)|replicator\.v1\.mittwald\.de\/(?:replicate-to(?:-matching)?|replication-allowed(?:-namespaces)?)|kubed\.appscode\.com\/sync)$/;

/** Returns undefined if there are none, which is the usual case. */
export function toolAnnotationsOf(annotations: ToolAnnotations | undefined): ToolAnnotations | undefined {
  if (annotations === undefined) return undefined;
  const found = Object.entries(annotations).filter(([name]) => toolAnnotation.test(name));
  return found.length === 0
    ? undefined
    : Object.fromEntries(found.map(([name, value]) => [name, truncateText(value)]));
}
