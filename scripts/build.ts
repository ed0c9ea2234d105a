/**
 * Bundles the bot and the CLI into dist/chatelaine.js, a single file that needs no node_modules. An argument selects
 * another output directory.
 *
 * dist/package.json declares the file an ES module. Otherwise Node would parse it twice and keep both results.
 * Identifiers aren't minified, because the log identifies an unknown error by its class name.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { build, type Plugin } from 'esbuild';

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

const outdir = process.argv[2] ?? 'dist';
const result = await build({
  entryPoints: ['src/main.ts'],
  outfile: `${outdir}/chatelaine.js`,
  write: false,
  bundle: true,
  platform: 'node',
  target: 'node24',
  format: 'esm',
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
  plugins: [stubUnusedModules],
  // `yaml` and other dependencies are CommonJS modules that call require.
  banner: {
    js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
  },
});
// Escape the non-ASCII characters in a few regular expressions. Otherwise V8 would store the whole source at two
// bytes per character.
const text = (result.outputFiles[0]?.text ?? '').replace(
  /[\u0080-\uffff]/g,
  (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
);
await mkdir(outdir, { recursive: true });
await writeFile(`${outdir}/chatelaine.js`, text);
await writeFile(`${outdir}/package.json`, '{"name":"chatelaine","type":"module","private":true}\n');
console.log(`${outdir}/chatelaine.js ${(text.length / 1e6).toFixed(1)} MB`);
