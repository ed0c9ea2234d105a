/** Works out which of the wanted servers this machine already has. */

import { isBuilt } from './cache.ts';
import { isInstalled } from './conda.ts';
import { type Found, find } from './locate.ts';
import { type Target, targets } from './targets.ts';

export async function foundOf(target: Target): Promise<readonly (Found | undefined)[]> {
  return Promise.all(target.programs.map((program) => find(target, program)));
}

/**
 * Whether the target's programs and files are all available. The files come from the Go module, so missing files also
 * require a build.
 */
export function isComplete(target: Target, found: readonly (Found | undefined)[]): boolean {
  // The conda-forge programs have their files compiled in.
  if (isInstalled(target)) return true;
  const { files, filesVariable = '' } = target;
  const filesAtHand = files.length === 0 || isBuilt(target) || Boolean(process.env[filesVariable]);
  return filesAtHand && found.every((each) => each !== undefined);
}

/** The named targets, or without names, all that aren't optional. */
export function wantedTargets(names: readonly string[]): readonly Target[] {
  const unknown = names.find((name) => !targets.some((target) => target.name === name));
  if (unknown !== undefined) {
    throw new Error(
      `no server is called ${unknown}; there are ${targets.map(({ name }) => name).join(', ')}`,
    );
  }
  return targets.filter(({ name, isOptional }) => (names.length === 0 ? !isOptional : names.includes(name)));
}
