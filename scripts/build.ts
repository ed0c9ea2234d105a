/**
 * Bundles the bot and the CLI into dist/chatelaine.js, which needs no node_modules. An argument selects another output
 * directory.
 *
 * dist/package.json declares the file an ES module. Otherwise Node would parse it twice and keep both results.
 * Identifiers aren't minified, because the log identifies an unknown error by its class name.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { version } from '../src/version.ts';

/**
 * Stubs out dependencies of library features that we don't use: node-vault's own HTTP client, Bolt's Express
 * receiver, encodings other than UTF-8, and OAuth installation of Slack apps. Loading them took a quarter of the
 * startup time.
 */
const stubUnusedModules: Plugin = {
  name: 'leave out',
  setup(bundler) {
    bundler.onResolve({ filter: /^(?:axios|express|iconv-lite|jsonwebtoken)$/ }, ({ path }) => ({
      path,
      namespace: 'left out',
    }));
    bundler.onLoad({ filter: /./, namespace: 'left out' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/**
 * The MCP library goes into a file of its own, which only `chatelaine mcp` loads. In one file, esbuild would wrap
 * every module that the lazy import shares with the bot, zod included, and that slows down the whole bot.
 */
const separateMcp: Plugin = {
  name: 'separate MCP',
  setup(bundler) {
    bundler.onResolve({ filter: /\/mcp-protocol\.ts$/ }, ({ kind }) =>
      kind === 'dynamic-import' ? { path: './mcp-protocol.js', external: true } : undefined,
    );
  },
};

/** Keeps the rest of package.json out of the bundle. */
const inlineVersion: Plugin = {
  name: 'inline version',
  setup(bundler) {
    bundler.onLoad({ filter: /[/\\]src[/\\]version\.ts$/ }, ({ path }) =>
      path === resolve('src/version.ts') ? { contents: `export const version = '${version}';` } : undefined,
    );
  },
};

const outdir = process.argv[2] ?? 'dist';
const result = await build({
  entryPoints: { chatelaine: 'src/main.ts', 'mcp-protocol': 'src/terminal/mcp-protocol.ts' },
  outdir,
  write: false,
  bundle: true,
  platform: 'node',
  target: 'node24',
  format: 'esm',
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
  plugins: [stubUnusedModules, separateMcp, inlineVersion],
  // `yaml` and other dependencies are CommonJS modules that call require.
  banner: {
    js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
  },
});
await mkdir(outdir, { recursive: true });
for (const file of result.outputFiles) {
  // Escape the non-ASCII characters in a few regular expressions. Otherwise V8 would store the whole source at two
  // bytes per character.
  const text = file.text.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  await writeFile(file.path, text);
  console.log(`${outdir}/${basename(file.path)} ${(text.length / 1e6).toFixed(1)} MB`);
}
await writeFile(`${outdir}/package.json`, '{"name":"chatelaine","type":"module","private":true}\n');
