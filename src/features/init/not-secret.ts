/** Records in Vault which keys aren't secret, if a person says so. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { KeyName } from '../../core/names/names.ts';
import { count } from '../../core/text.ts';
import type { KeyFinding } from './discovery/finding.ts';
import type { Prompt } from './interview/prompt.ts';

export interface PathKeys extends Pick<KeyFinding, 'mount' | 'path'> {
  readonly keys: readonly KeyName[];
}

/** Accesses the keys' locations with the user's own token. Both methods throw vault-missing if the path doesn't exist. */
export interface KeyLocations {
  /** Returns those of the keys that exist, and have no location. */
  unrecorded(keys: PathKeys, call: Call): Promise<readonly KeyName[]>;
  /** Keeps any location that is already recorded. Returns the keys that are now `not-secret`. */
  recordNotSecret(keys: PathKeys, call: Call): Promise<readonly KeyName[]>;
}

interface Access {
  readonly prompt: Prompt;
  readonly locations: KeyLocations;
  readonly call: Call;
}

/** An S3 key's ID is left out if an issuer replaces it together with its secret. */
function looksNotSecret(findings: readonly KeyFinding[]): readonly KeyFinding[] {
  const isIssued = ({ mount, path, key }: KeyFinding): boolean =>
    findings.some((each) => each.mount === mount && each.path === path && each.issuer?.idKey === key);
  return findings.filter((each) => each.class === 'not-secret' && !isIssued(each));
}

export function findUnrecorded(
  access: Access,
  findings: readonly KeyFinding[],
): Promise<readonly KeyFinding[]> {
  return filterByPath(access, 'unrecorded', looksNotSecret(findings));
}

/** Returns the number of keys that were recorded. */
export async function recordNotSecret(access: Access, ticked: readonly KeyFinding[]): Promise<number> {
  return (await filterByPath(access, 'recordNotSecret', ticked)).length;
}

export function describeRecorded(recorded: number, ticked: number): readonly string[] {
  if (ticked === 0) return [];
  return recorded === ticked
    ? [`✓ Recorded ${count(ticked, 'key')} as not secret.`]
    : [
        `▲ Recorded ${recorded} of ${count(ticked, 'key')} as not secret. For the rest, use /secret classify.`,
      ];
}

/** Returns the keys that the method returns. If Vault is down, the remaining paths aren't tried. */
async function filterByPath(
  { prompt, locations, call }: Access,
  method: keyof KeyLocations,
  findings: readonly KeyFinding[],
): Promise<readonly KeyFinding[]> {
  const kept: KeyFinding[] = [];
  const problems: string[] = [];
  for (const group of Map.groupBy(findings, ({ mount, path }) => `${mount}/${path}`).values()) {
    const { mount, path } = group[0] as KeyFinding;
    try {
      const keys = await locations[method]({ mount, path, keys: group.map(({ key }) => key) }, call);
      kept.push(...group.filter(({ key }) => keys.includes(key)));
    } catch (error) {
      if (!isRecoverable(error, call)) throw error;
      problems.push(error.problem);
      if (['vault-unreachable', 'vault-no-answer', 'vault-sealed'].includes(error.code)) break;
    }
  }
  if (problems.length > 0)
    prompt.say(
      `▲ Couldn’t ${method === 'unrecorded' ? 'read' : 'record'} the locations of some keys: ${problems.at(-1)}.`,
    );
  return kept;
}
