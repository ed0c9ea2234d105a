/** The rules that let someone read, test or delete a feature without opening another. */

import type { Source } from './read-source.ts';

export const featureList = 'src/app/features.ts';

export const commandList = 'commands/index.ts';

/** These commands get a feature's part from its object. Any other command belongs to the feature that it imports. */
const sharedCommands = [
  ...'activity answer dismiss freeze get history leaked list new policy revoke revoked rotate set status sync thaw todo undo uses'
    .split(' ')
    .map((name) => `commands/secret/${name}`),
  ...['confirm', 'doctor', 'status', 'unseal'].map((name) => `commands/vault/${name}`),
];

export function featureOf(path: string): string | undefined {
  return /^src\/features\/([\w-]+)\//.exec(path)?.[1];
}

/** A command is one file or one folder. */
function commandOf(path: string): string | undefined {
  return /^commands\/\w+\/[\w-]+/.exec(path)?.[0];
}

export interface FeatureLayout {
  readonly names: readonly string[];
  /** Undefined for a file of the trunk. */
  readonly ownerOf: (path: string) => string | undefined;
  /** The features whose objects a feature's own object imports, for `uses`. */
  readonly usesOf: (name: string) => readonly string[];
}

export function readLayout(sources: readonly Source[]): FeatureLayout {
  const owners = new Map<string | undefined, string>();
  for (const { path, imports } of sources) {
    const [command, name] = [commandOf(path), imports.map(featureOf).find(Boolean)];
    if (command && name && !sharedCommands.includes(command)) owners.set(command, name);
  }
  return {
    names: [...new Set(sources.flatMap(({ path }) => featureOf(path) ?? []))],
    ownerOf: (path) => featureOf(path) ?? owners.get(commandOf(path)),
    usesOf: (name) =>
      (sources.find(({ path }) => path === objectOf(name))?.imports ?? [])
        .flatMap((each) => featureOf(each) ?? [])
        .filter((each) => each !== name),
  };
}

function objectOf(name: string): string {
  return `src/features/${name}/feature.ts`;
}

/** Returns one line for each import that ties the trunk to a feature, or a feature to one that it doesn't declare. */
export function findTies(sources: readonly Source[]): readonly string[] {
  const { ownerOf, usesOf } = readLayout(sources);
  function mayImport(path: string, file: string): boolean {
    const [own, other] = [ownerOf(path), ownerOf(file)];
    if (other === undefined || other === own) return true;
    if (own === undefined) return path === featureList ? file === objectOf(other) : path === commandList;
    if (file === objectOf(other)) return path === objectOf(own);
    return file === `src/features/${other}/exports.ts` && usesOf(own).includes(other);
  }
  return sources.flatMap(({ path, imports }) =>
    imports.filter((file) => !mayImport(path, file)).map((file) => `${path} may not import ${file}`),
  );
}
