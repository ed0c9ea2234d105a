/** Builds the baseline for the bot's startup time: a bundle that only loads the bot's libraries. */

import { join } from 'node:path';
import { bundle, root } from '../../../scripts/bundle.ts';
import { readSources } from '../../structure/read-source.ts';

/** Returns the path of the bundle. The MCP library is left out, because the bot never loads it. */
export async function bundleLibraries(directory: string): Promise<string> {
  const imports = readSources('src', 'commands').flatMap((source) => source.imports);
  const libraries = [...new Set(imports)].filter(
    (name) =>
      !/^(?:node:|.*\.href$|src\/|commands\/|package\.json|@modelcontextprotocol\/|@slack\/types)/.test(name),
  );
  const contents = libraries.map((name, index) => `export * as library${index} from '${name}';`).join('\n');
  const outfile = join(directory, 'libraries.js');
  await bundle({ stdin: { contents, resolveDir: root }, outfile });
  return outfile;
}
