/** Builds a real server from its published Go module. */

import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { cacheFolder, createOnce, sourcesOf } from './cache.ts';
import { type GoRun, go } from './go.ts';
import type { Module, Target } from './targets.ts';

const Downloaded = z.object({ Dir: z.string(), Sum: z.string() });

/** Builds one target into the cache, unless it is there already. */
export async function buildTarget(target: Target): Promise<void> {
  await createOnce(cacheFolder(target), (draft) => build(target, draft));
}

async function build(target: Target, draft: string): Promise<void> {
  if (target.module === undefined) throw new Error(`${target.name} has no Go build`);
  const source = join(draft, 'source');
  await mkdir(source, { recursive: true });
  await mkdir(join(draft, 'bin'));
  const run: GoRun = {
    folder: source,
    log: `${cacheFolder(target)}.log`,
    cgo: target.cgo ?? false,
    toolchain: target.toolchain,
  };
  await rm(run.log, { force: true });
  for (const file of sourcesOf(target)) await copyWritable(file, join(source, basename(file)));
  const module = await download(target.module, run);
  // Without upstream's go.sum, the build fails on modules that the checksum database doesn't serve.
  await copyWritable(join(module, 'go.sum'), join(source, 'go.sum'));
  for (const { name, package: main = '.' } of target.programs) {
    const out = join(draft, 'bin', name);
    // -mod=mod completes go.mod. `go mod tidy` would also load the dependencies' test dependencies, and some are
    // unavailable.
    await go(['build', '-mod=mod', '-buildvcs=false', ...flagsOf(target), '-o', out, main], run);
  }
  for (const { from, to } of target.files) await copyWritable(join(module, from), join(draft, to));
  await rm(source, { recursive: true });
}

function flagsOf({ ldflags = '', tags, isUnoptimized }: Target): readonly string[] {
  // The linker strips debug information, so the compiler needn't generate it.
  const compiler = isUnoptimized
    ? ['-gcflags=all=-dwarf=false -N -l', '-gcflags=std=-dwarf=false']
    : ['-gcflags=all=-dwarf=false'];
  return [...compiler, '-ldflags', ldflags, ...(tags === undefined ? [] : ['-tags', tags])];
}

async function download({ path, version, sum }: Module, run: GoRun): Promise<string> {
  const answer = await go(['mod', 'download', '-json', `${path}@${version}`], run);
  const { Dir, Sum } = Downloaded.parse(JSON.parse(answer));
  if (Sum !== sum) {
    throw new Error(`verifying ${path}@${version}: its sum is ${Sum}, expected ${sum}. Nothing was built.`);
  }
  return Dir;
}

/**
 * Copies a file or directory without its permissions. Files in Go's module cache are read-only, but Go has to add to
 * go.sum, and users must be able to delete the cache.
 */
async function copyWritable(from: string, to: string): Promise<void> {
  if (!(await stat(from)).isDirectory()) return writeFile(to, await readFile(from));
  await mkdir(to);
  for (const name of await readdir(from)) await copyWritable(join(from, name), join(to, name));
}
