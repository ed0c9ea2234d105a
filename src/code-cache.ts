/**
 * Loads the bundle with a V8 code cache if one lies next to it, which saves parsing and compiling it. Node's own compile
 * cache can't be shipped in an image, because it is specific to the CPU model and the user.
 *
 * The launcher includes this file, so it may use newer Node.js features only inside its functions.
 */

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';

export interface CompiledBundle {
  readonly script: Script;
  /** The path of the code cache for this bundle and this Node.js. The file may not exist. */
  readonly cacheFile: string;
  readonly run: () => void;
}

/** `file` contains one function expression in ASCII, which takes `require` and the bundle's directory. */
export function compileBundle(file: string): CompiledBundle {
  const source = readFileSync(file);
  // V8 compares only the length of the source, so it would run stale code if the bundle changed but kept its length.
  const checksum = process.getBuiltinModule('node:zlib').crc32(source).toString(16);
  const cacheFile = `${file}.${checksum}-${process.version}-${process.arch}.cache`;
  const script = new Script(source.toString('latin1'), { filename: file, cachedData: readCache(cacheFile) });
  return {
    script,
    cacheFile,
    run() {
      const main = script.runInThisContext() as (require: NodeJS.Require, directory: string) => void;
      main(createRequire(file), dirname(file));
    },
  };
}

function readCache(file: string): Buffer | undefined {
  try {
    return readFileSync(file);
  } catch {
    return undefined;
  }
}
