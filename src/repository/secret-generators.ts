/** Finds the Secrets that a Kustomize `secretGenerator` makes from files. */

import { dirname, join } from 'node:path/posix';
import { z } from 'zod';
import type { DeployUnit } from '../core/ports/deployer.ts';
import { cleanPath, kustomizationIn, pathsBuilt } from './built-paths.ts';
import type { RepositoryReader } from './manifests.ts';
import { plainDocuments } from './yaml.ts';

interface SecretGenerator {
  readonly name: string;
  /** Relative to the repository's root. */
  readonly paths: readonly string[];
}

const Paths = z.array(z.string()).catch([]);

const WithGenerators = z.object({
  secretGenerator: z.array(z.object({ name: z.string(), envs: Paths, files: Paths })),
});

/** Kustomize appends a hash of the contents, unless it is told not to. */
export function isGeneratedBy({ name }: SecretGenerator, secret: string): boolean {
  return secret === name || secret.replace(/-[a-z0-9]{10}$/, '') === name;
}

/** Looks in the file's directory, and in those above it. */
export async function generatorOfFile(
  repository: RepositoryReader,
  path: string,
): Promise<SecretGenerator | undefined> {
  for (let folder = dirname(path); ; folder = dirname(folder)) {
    const found = (await generatorsIn(repository, folder)).find(({ paths }) => paths.includes(path));
    if (found !== undefined || folder === '.') return found;
  }
}

export async function generatorOfSecret(
  repository: RepositoryReader,
  unit: DeployUnit,
  secret: string,
): Promise<SecretGenerator | undefined> {
  const { folders } = await pathsBuilt(repository, unit);
  const all = await Promise.all(folders.map(({ path }) => generatorsIn(repository, path)));
  return all.flat().find((each) => isGeneratedBy(each, secret));
}

async function generatorsIn(
  repository: RepositoryReader,
  folder: string,
): Promise<readonly SecretGenerator[]> {
  const file = await kustomizationIn(repository, folder);
  const generators = file && WithGenerators.safeParse(plainDocuments(file.text)?.[0]).data?.secretGenerator;
  return (generators ?? []).map(({ name, envs, files }) => ({
    name,
    // An entry of `files` may start with its key and `=`.
    paths: [...envs, ...files.map((each) => each.slice(each.indexOf('=') + 1))].map((each) =>
      cleanPath(join(folder, each)),
    ),
  }));
}
