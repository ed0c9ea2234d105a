/**
 * `node scripts/write-code-cache.ts DIRECTORY`: writes the V8 code cache for the build in DIRECTORY. Only the Node.js
 * version and architecture that run this script use the cache. It needs no node_modules.
 */

import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { compileBundle } from '../src/code-cache.ts';

const { script, cacheFile, run } = compileBundle(resolve(process.argv[2] ?? 'dist', 'main.js'));
// V8 compiles a function when it is first called, so the cache is taken after a command has loaded every module.
process.argv.splice(2, Number.POSITIVE_INFINITY, 'version');
run();
writeFileSync(cacheFile, script.createCachedData());
