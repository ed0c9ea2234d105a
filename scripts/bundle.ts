/** Bundles entry points with their libraries, so that they run without node_modules. */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { minNode, version } from '../src/version.ts';

export const root: string = join(import.meta.dirname, '..');

/**
 * Stubs out dependencies of library features that we don't use: node-vault's own HTTP client, Bolt's Express
 * receiver, encodings other than UTF-8, and OAuth installation of Slack apps. Loading them took a quarter of the
 * startup time.
 */
const stubUnusedModules: Plugin = {
  name: 'stub unused modules',
  setup(bundler) {
    bundler.onResolve({ filter: /^(?:axios|express|iconv-lite|jsonwebtoken)$/ }, ({ path, importer }) =>
      // The worker's MariaDB driver does need other encodings.
      /[\\/]mysql2[\\/]/.test(importer) ? undefined : { path, namespace: 'stub' },
    );
    bundler.onLoad({ filter: /./, namespace: 'stub' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/**
 * Library files that the bot doesn't use but that tree shaking can't remove, each with a stub to replace it. They
 * would make up a fifth of the bundle, which Node parses at every start and keeps in memory.
 */
const unusedParts: readonly { readonly file: RegExp; readonly contents: string }[] = [
  // Translations of zod's error messages. The English messages still work, because zod imports them without this
  // index.
  { file: /zod[\\/]v4[\\/]locales[\\/]index\.js$/, contents: 'export {};' },
  // Metrics about the process, which bring in OpenTelemetry, and ways of exporting metrics other than scraping.
  {
    file: /prom-client[\\/]lib[\\/](?:defaultMetrics|cluster|pushgateway|summary)\.js$/,
    contents: 'module.exports = {};',
  },
  // Mocks, response caches and server-sent events.
  {
    file: /undici[\\/]lib[\\/](?:mock[\\/]|cache[\\/]|interceptor[\\/]|web[\\/]eventsource[\\/])/,
    contents: 'module.exports = {};',
  },
];

const stubUnusedParts: Plugin = {
  name: 'stub unused parts',
  setup(bundler) {
    for (const { file, contents } of unusedParts) bundler.onLoad({ filter: file }, () => ({ contents }));
  },
};

/** Lets esbuild drop the classes for all Kubernetes kinds, which the bot doesn't use. */
const dropKubernetesModels: Plugin = {
  name: 'drop Kubernetes models',
  setup(bundler) {
    bundler.onResolve({ filter: /^\.\.?\/.*\.js$/ }, ({ path, resolveDir }) => {
      const file = join(resolveDir, path);
      const isPure = /client-node[\\/]dist[\\/](?!polyfill)/.test(file);
      return isPure ? { path: file, sideEffects: false } : undefined;
    });
    // Remove the informer's calls to `ObjectSerializer`. They only turn a string into the same string, but the
    // serializer refers to the class of every kind, so esbuild would have to keep all of those classes.
    bundler.onLoad({ filter: /client-node[\\/]dist[\\/]cache\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replace(
        /ObjectSerializer\.serialize\((this\.\w+), 'string'\)/g,
        '$1',
      ),
    }));
  },
};

/** Libraries that most runs never use. Node keeps the whole source of a loaded file in memory. */
export const deferredLibraries: readonly string[] = [
  'age-encryption',
  'ajv',
  're2js',
  'socks',
  'socks-proxy-agent',
];

/** Replaces each deferred library with getters that load it from `libraries/` when an export is first used. */
export const deferLibraries: Plugin = {
  name: 'defer libraries',
  setup(bundler) {
    const filter = new RegExp(`^(?:${deferredLibraries.join('|')})$`);
    bundler.onResolve({ filter }, ({ path }) => ({ path, namespace: 'deferred' }));
    bundler.onResolve({ filter: /./, namespace: 'deferred' }, ({ path }) => ({ path, external: true }));
    bundler.onLoad({ filter, namespace: 'deferred' }, async ({ path }) => {
      const getters = Object.keys(await import(path))
        .filter((name) => /^[a-z]\w*$/i.test(name))
        .map((name) => `get ${name}() { return (loaded ??= require('./libraries/${path}.cjs')).${name}; }`);
      return { contents: `let loaded; module.exports = { ${getters.join(', ')} };` };
    });
  },
};

/**
 * Makes the bundle load these built-in modules with `require` instead of `import`. An `import` evaluates all of a
 * module's lazy exports, and for `node:http` that needlessly loads Node's own copy of undici.
 */
const requireBuiltins: Plugin = {
  name: 'require built-in modules',
  setup(bundler) {
    // A script does that anyway, and without copying the exports for each importer.
    if (bundler.initialOptions.format === 'cjs') return;
    bundler.onResolve({ filter: /^(?:node:)?(?:https?|crypto|fs|tls|net|util)$/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'builtin' } : undefined,
    );
    bundler.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
    }));
  },
};

/**
 * Leaves the MCP library out of the main bundle. It is bundled into a file of its own, which only `chatelaine mcp`
 * loads. If both were in one file, esbuild would add a lazy-loading wrapper to every module that the MCP code shares
 * with the bot, zod included, and those wrappers slow down the whole bot.
 */
const separateMcp: Plugin = {
  name: 'separate MCP',
  setup(bundler) {
    bundler.onResolve({ filter: /^\.\/protocol\.ts$/ }, ({ kind }) =>
      kind === 'dynamic-import' ? { path: './mcp-protocol.js', external: true } : undefined,
    );
  },
};

/** Leaves the worker and `chatelaine write`, which read values, out of the main bundle. Only the CLI loads them, on demand. */
const separateReaders: Plugin = {
  name: 'separate readers',
  setup(bundler) {
    bundler.onResolve({ filter: /\/(?:worker|write)\.ts$/ }, ({ kind, path, resolveDir }) =>
      kind === 'dynamic-import' && dirname(join(resolveDir, path)) === join(root, 'src')
        ? { path: `./${basename(path, '.ts')}.js`, external: true }
        : undefined,
    );
  },
};

/**
 * Leaves test/real/servers out of the bundle. Only `playground --real` needs that code. It imports the code on demand, and
 * works only in a clone of the repository.
 */
const excludeTests: Plugin = {
  name: 'exclude tests',
  setup(bundler) {
    bundler.onResolve({ filter: /^(?:\.\.\/)+test\/real\/servers\// }, ({ path }) => ({
      path,
      external: true,
    }));
  },
};

/**
 * Replaces src/version.ts with constants, so that the bundle doesn't contain the rest of package.json.
 */
export const inlineVersion: Plugin = {
  name: 'inline version',
  setup(bundler) {
    bundler.onLoad({ filter: /version\.ts$/ }, ({ path }) =>
      path === join(root, 'src', 'version.ts')
        ? { contents: `export const version = '${version}', minNode = '${minNode}';` }
        : undefined,
    );
  },
};

const defaults = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node26',
  format: 'esm',
  // Identifiers aren't minified, because the log identifies an unknown error by its class name.
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
  plugins: [
    stubUnusedModules,
    stubUnusedParts,
    dropKubernetesModels,
    requireBuiltins,
    separateMcp,
    separateReaders,
    excludeTests,
    inlineVersion,
  ],
  // Define `require`, which ES modules don't have. `yaml` and other bundled CommonJS dependencies call it.
  banner: {
    js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
  },
} satisfies BuildOptions;

/** Writes the bundles. Returns the paths of the bundled source files, relative to the repository. */
export async function bundle(
  options: BuildOptions,
  ...morePlugins: readonly Plugin[]
): Promise<readonly string[]> {
  const plugins = [...(options.plugins ?? defaults.plugins), ...morePlugins];
  const { outputFiles, metafile } = await build({
    ...defaults,
    ...options,
    plugins,
    write: false,
    metafile: true,
  });
  for (const { path, text } of outputFiles) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, toAscii(text));
  }
  return Object.keys(metafile.inputs);
}

/**
 * Replaces each non-ASCII character with a `\u` escape, to save memory. A single such character, for example in a
 * regular expression, makes V8 store the whole source at two bytes per character instead of one.
 */
function toAscii(source: string): string {
  return source.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
