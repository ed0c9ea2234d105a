/** Predicts whether Reloader restarts a workload when a Secret changes. */

import { RE2JS } from 're2js';
import { truncateText } from '../clients/kubernetes/fields.ts';

/** What a workload's annotations ask Reloader (stakater/Reloader) to do when a Secret changes. */
export interface ReloaderSettings {
  /** Restart for every Secret that the workload refers to. */
  readonly auto: boolean;
  /** Restart for Secrets that the workload refers to and that have `reloader.stakater.com/match`. */
  readonly search: boolean;
  /** Restart for these Secrets. Each entry is a pattern for the whole name. */
  readonly listed: readonly string[];
  /** Never restart for these. */
  readonly excluded: readonly string[];
}

type Annotations = Readonly<Record<string, string>> | undefined;

const reloaderAnnotations = {
  auto: 'reloader.stakater.com/auto',
  secretAuto: 'secret.reloader.stakater.com/auto',
  search: 'reloader.stakater.com/search',
  list: 'secret.reloader.stakater.com/reload',
  exclude: 'secrets.exclude.reloader.stakater.com/reload',
  pausedAt: 'deployment.reloader.stakater.com/paused-at',
  // These two are set on the Secret.
  match: 'reloader.stakater.com/match',
  ignore: 'reloader.stakater.com/ignore',
} as const;

/**
 * Reads a workload's Reloader settings, or returns undefined if it has none. As in Reloader, the pod template's
 * annotations are used only if the workload itself has no Reloader annotations. Only recent versions also read
 * exclusions from the template, so those are ignored: if Reloader doesn't react, the bot restarts the workload.
 */
export function reloaderSettings(own: Annotations, template: Annotations): ReloaderSettings | undefined {
  const { auto, secretAuto, search, list, exclude } = reloaderAnnotations;
  const annotations = [own, template].find((each) =>
    [auto, secretAuto, search, list].some((name) => each?.[name] !== undefined),
  );
  if (annotations === undefined) return undefined;
  return {
    auto: isTrue(annotations[auto]) || isTrue(annotations[secretAuto]),
    search: annotations[search] === 'true',
    listed: splitList(annotations[list]),
    excluded: splitList(own?.[exclude]),
  };
}

/** Like Go's strconv.ParseBool. */
function isTrue(text: string | undefined): boolean {
  return text !== undefined && ['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text);
}

/**
 * The most entries to read from a list annotation. Threat: each entry is compiled as a pattern, and an annotation has
 * room for a hundred thousand entries.
 */
const maxListed = 200;

function splitList(text: string | undefined): readonly string[] {
  return (text ?? '')
    .split(',', maxListed)
    .map((each) => truncateText(each.trim()))
    .filter((each) => each !== '');
}

/**
 * Whether Reloader restarts the workload when this Secret changes. `mounted`: the workload uses it in env or
 * in a mounted volume.
 */
export function isRestartedByReloader(
  settings: ReloaderSettings | undefined,
  secret: { readonly name: string; readonly mounted: boolean; readonly annotations: Annotations },
): boolean {
  if (settings === undefined || settings.excluded.includes(secret.name)) return false;
  if (secret.annotations?.[reloaderAnnotations.ignore] === 'true') return false;
  if (settings.listed.some((pattern) => matchesPattern(pattern, secret.name))) return true;
  const isMatched = secret.annotations?.[reloaderAnnotations.match] === 'true';
  return secret.mounted && (settings.auto || (settings.search && isMatched));
}

/** Reloader pauses a Deployment for its `pause-period` to combine several restarts, and then resumes it. */
export function isPausedByReloader(annotations: Annotations): boolean {
  return annotations?.[reloaderAnnotations.pausedAt] !== undefined;
}

function matchesPattern(pattern: string, name: string): boolean {
  if (pattern === name) return true;
  try {
    return pattern.length <= 253 && RE2JS.compile(`^${pattern}$`).matcher(name).find();
  } catch {
    return false;
  }
}
