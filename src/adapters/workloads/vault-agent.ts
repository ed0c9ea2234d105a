/** Finds the Vault paths that the Vault or OpenBao Agent Injector reads for a pod. */

import { copyOf, truncateText } from '../clients/kubernetes/fields.ts';

export interface AgentReads {
  /** The request paths as written, such as `kv/data/media/jellyfin`. */
  readonly paths: readonly string[];
  /** Set if it may read other paths too: a template computes one, or is stored in a file or ConfigMap. */
  readonly isIncomplete?: true;
}

const agentAnnotation = /^(?:vault\.hashicorp\.com|openbao\.org)\/agent-(.+)$/;

/** A call of the template function `secret`, with its first argument if that is a string literal. */
const secretCall = /\bsecret\s{1,80}(?:["`]([^"`\n]{0,512})["`]|[($.])|\|\s{0,80}secret\b/g;

/** Limits the size of the cache. */
const maxPaths = 100;

/**
 * Returns the Vault paths that a pod's injector annotations name, or undefined if no agent is injected. It keeps only
 * the paths and not the templates, because a template may contain literal secrets.
 */
export function agentReadsOf(annotations: Readonly<Record<string, string>> = {}): AgentReads | undefined {
  const settings = Object.entries(annotations).flatMap(([name, value]) => {
    const setting = agentAnnotation.exec(name)?.[1];
    return setting === undefined ? [] : { setting, value };
  });
  if (!settings.some(({ setting, value }) => setting === 'inject' && /^(?:true|t|1)$/i.test(value)))
    return undefined;
  const found = settings.flatMap(({ setting, value }) => pathsIn(setting, value));
  const paths = [...new Set(found.filter((path) => path !== undefined))];
  const isIncomplete = found.includes(undefined) || paths.length > maxPaths;
  return {
    paths: paths.slice(0, maxPaths).map((path) => copyOf(truncateText(path))),
    ...(isIncomplete && { isIncomplete }),
  };
}

/** Undefined stands for a path that the annotation doesn't show. */
function pathsIn(setting: string, value: string): readonly (string | undefined)[] {
  if (setting === 'configmap' || setting.startsWith('inject-template-file-')) return [undefined];
  if (setting.startsWith('inject-secret-')) return [value];
  if (!setting.startsWith('inject-template-')) return [];
  return [...value.matchAll(secretCall)].map(([, path]) => path);
}
