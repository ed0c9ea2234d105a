/** Builds a real server from its published Go module. */

import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { cacheFolder, createOnce, sourcesOf } from './cache.ts';
import { type GoRun, go } from './go.ts';
import type { Omissions } from './omissions.ts';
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
  };
  await rm(run.log, { force: true });
  for (const file of sourcesOf(target)) await copyWritable(file, join(source, basename(file)));
  const module = await download(target.module, run);
  // Without upstream's go.sum, the build fails on modules that the checksum database doesn't serve.
  await copyWritable(join(module, 'go.sum'), join(source, 'go.sum'));
  for (const [path, files] of Object.entries(target.omits ?? {})) await omit(path, files, run);
  for (const { name, package: main = '.' } of target.programs) {
    const out = join(draft, 'bin', name);
    // -mod=mod completes go.mod. `go mod tidy` would also load the dependencies' test dependencies, and some are
    // unavailable.
    await go(['build', '-mod=mod', '-buildvcs=false', '-trimpath', ...flagsOf(target), '-o', out, main], run);
  }
  for (const { from, to } of target.files) await copyWritable(join(module, from), join(draft, to));
  await rm(source, { recursive: true });
}

/** Replaces a module with a copy that lacks the omitted code. Throws if a new version no longer has that code. */
async function omit(path: string, files: Omissions[string], run: GoRun): Promise<void> {
  const listed = await go(['list', '-mod=mod', '-m', '-f', '{{.Version}}', path], run);
  const { Dir } = await fetchModule(`${path}@${listed.trim()}`, run);
  const copy = path.replaceAll('/', '-');
  await copyWritable(Dir, join(run.folder, copy));
  for (const [name, patterns] of Object.entries(files)) {
    const file = join(run.folder, copy, name);
    let text = await readFile(file, 'utf8');
    for (const pattern of patterns) {
      if (text.search(pattern) === -1) throw new Error(`${path}/${name} has no match for ${pattern}`);
      text = text.replaceAll(pattern, '');
    }
    await writeFile(file, text);
  }
  await go(['mod', 'edit', `-replace=${path}=./${copy}`], run);
}

/** Generated API clients are most of a controller's code, and it spends almost no time in them. */
const apiClients = [
  'k8s.io/api',
  'k8s.io/client-go',
  'cloud.google.com',
  'google.golang.org/api',
  'github.com/Azure',
  'github.com/aws',
  'github.com/huaweicloud',
];

function flagsOf({ ldflags = '', tags, isUnoptimized }: Target): readonly string[] {
  const unoptimized = isUnoptimized ? ['all'] : apiClients.map((path) => `${path}/...`);
  // The linker strips debug information, so the compiler needn't generate it. The last matching flag applies.
  const compiler = [
    '-gcflags=all=-dwarf=false',
    ...unoptimized.map((packages) => `-gcflags=${packages}=-dwarf=false -N -l`),
    '-gcflags=std=-dwarf=false',
  ];
  return [...compiler, '-ldflags', ldflags, ...(tags === undefined ? [] : ['-tags', tags])];
}

async function fetchModule(name: string, run: GoRun): Promise<z.infer<typeof Downloaded>> {
  return Downloaded.parse(JSON.parse(await go(['mod', 'download', '-json', name], run)));
}

async function download({ path, version, sum }: Module, run: GoRun): Promise<string> {
  const { Dir, Sum } = await fetchModule(`${path}@${version}`, run);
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
