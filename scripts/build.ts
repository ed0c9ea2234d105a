/**
 * `node scripts/build.ts [--playground] [DIRECTORY]`: builds the launcher, the bot, the CLI and the worker into
 * DIRECTORY (default: dist). The npm package is built with `--playground`, and the image without it.
 */

import { chmod, cp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { commands } from '../commands/index.ts';
import { commandTree } from '../src/interfaces/terminal/command-tree.ts';
import { everydayHelp } from '../src/interfaces/terminal/help-text.ts';
import { bundle, deferLibraries, deferredLibraries, inlineVersion, root } from './bundle.ts';
import { thirdPartyLicenses } from './third-party-licenses.ts';

const { values, positionals } = parseArgs({
  options: { playground: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const outdir = resolve(positionals[0] ?? join(root, 'dist'));

/** The files that the playground reads at runtime. See playground/files.ts. */
const playgroundFiles = [
  'playground/page/assets',
  'manifests/chatelaine.yaml',
  'manifests/worker.yaml',
  'manifests/issuer.yaml',
  'manifests/login-checks.yaml',
  'manifests/flux/namespace.yaml',
  'manifests/vault',
];

async function buildLauncher(): Promise<readonly string[]> {
  const inputs = await bundle({
    entryPoints: { chatelaine: 'src/launcher.ts' },
    outdir,
    target: 'node12.20',
    supported: { 'dynamic-import': true, 'import-meta': true },
    plugins: [inlineVersion],
    minifySyntax: false,
    minifyWhitespace: false,
    banner: { js: '#!/usr/bin/env node' },
    define: { OVERVIEW_HELP: JSON.stringify(everydayHelp(commandTree(commands))) },
  });
  await chmod(join(outdir, 'chatelaine.js'), 0o755);
  return inputs;
}

/** Bundles the bot and the CLI into main.js. */
async function buildMain(): Promise<readonly string[]> {
  const inputs = await bundle({ entryPoints: { main: 'src/main.ts' }, outdir }, deferLibraries);
  const reader = inputs.find((path) => /^src\/(?:worker|app\/write)\//.test(path));
  if (reader !== undefined)
    throw new Error(`The bot's bundle must not contain ${reader}, which reads values.`);
  return inputs;
}

function buildDeferredLibraries(): Promise<readonly string[]> {
  return bundle({
    entryPoints: Object.fromEntries(deferredLibraries.map((name) => [`libraries/${name}`, name])),
    outdir,
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    banner: { js: '"use strict";' },
  });
}

async function buildPlayground(): Promise<readonly string[]> {
  for (const path of playgroundFiles) await cp(join(root, path), join(outdir, path), { recursive: true });
  return bundle({ entryPoints: { 'playground/main': 'playground/main.ts' }, outdir });
}

// Empty the default directory, so that files from an earlier build don't end up in the package. A directory that the
// caller named on the command line is never emptied.
if (positionals[0] === undefined) await rm(outdir, { recursive: true, force: true });
const inputs = await Promise.all([
  buildLauncher(),
  buildMain(),
  buildDeferredLibraries(),
  bundle({ entryPoints: { 'mcp-protocol': 'src/interfaces/terminal/mcp/protocol.ts' }, outdir }),
  // The issuers and their database drivers get their own files, so that other Jobs don't have to parse them.
  bundle({ entryPoints: { worker: 'src/worker.ts' }, outdir, splitting: true, chunkNames: 'worker-[hash]' }),
  bundle({ entryPoints: { write: 'src/write.ts' }, outdir }),
  values.playground ? buildPlayground() : [],
]);
await writeFile(join(outdir, 'THIRD-PARTY-LICENSES.txt'), thirdPartyLicenses(inputs.flat()));
// This package.json declares that the bundles are ES modules. Without it, Node would parse each bundle twice to find
// out its format, and keep both results in memory.
await writeFile(join(outdir, 'package.json'), '{"name":"chatelaine","type":"module","private":true}\n');
