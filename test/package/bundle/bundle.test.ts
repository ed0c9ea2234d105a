import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { version } from '../../../src/version.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';

const root = join(import.meta.dirname, '../../..');
const alone = mkdtempSync(join(tmpdir(), 'chatelaine-alone-'));
let bundle: Bundle;

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs Node in a directory, without any of this project's environment variables. */
function run(argv: readonly string[], cwd: string): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [...argv], {
      cwd,
      // Without HOME, the CLI would find the developer's own kubeconfig.
      env: { PATH: '', HOME: cwd },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const said = { out: '', err: '' };
    child.stdout.on('data', (chunk: Buffer) => {
      said.out += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      said.err += chunk.toString();
    });
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, ...said }));
  });
}

beforeAll(async () => {
  bundle = await buildBundle();
  const built = dirname(bundle.program);
  // Use a directory outside the project, so that imports can't resolve to its node_modules.
  cpSync(built, alone, { recursive: true });
});

afterAll(async () => {
  rmSync(alone, { recursive: true, force: true });
  await bundle.remove();
});

const isWorkerChunk = (name: string): boolean => /^worker-\w{8}\.js$/.test(name);

describe('the bundle', () => {
  // One `import()` of the bot's own code makes esbuild wrap all that it reaches, which costs over 20 MB of memory.
  test('wraps no module for lazy loading', () => {
    expect(readFileSync(join(alone, 'main.js'), 'utf8').includes('__esm(')).toBe(false);
  });

  test('has no playground, and runs without node_modules', async () => {
    expect(
      readdirSync(alone)
        .filter((name) => !isWorkerChunk(name))
        .toSorted(),
    ).toEqual([
      'THIRD-PARTY-LICENSES.txt',
      'chatelaine.js',
      'libraries',
      'main.js',
      'mcp-protocol.js',
      'package.json',
      'worker.js',
      'write.js',
    ]);
    const { code, out, err } = await run(['chatelaine.js', '--version'], alone);
    expect({ code, out, err }).toEqual({ code: 0, out: `chatelaine ${version}\n`, err: '' });
  });

  test('keeps the code that reads a value in the files of the worker and of `write`', async () => {
    const readers = readdirSync(alone).filter(
      (name) =>
        name.endsWith('.js') && readFileSync(join(alone, name), 'utf8').includes('accessing the values of'),
    );
    expect(readers.filter((name) => name !== 'worker.js' && !isWorkerChunk(name))).toEqual(['write.js']);
    expect(readers).toHaveLength(2);
    expect(readFileSync(join(alone, 'main.js'), 'utf8')).not.toMatch(/worker-\w{8}\.js/);
    // The database drivers are loaded on demand.
    expect(/pg-native|mysql_native_password/.test(readFileSync(join(alone, 'worker.js'), 'utf8'))).toBe(
      false,
    );
    expect(await run(['worker.js', 'restore'], alone)).toMatchObject({ code: 27, err: '' });
    // The CLI loads the file like this, which must not start the worker.
    const load = ['-p', 'typeof require("./worker.js").restoreVersion', '--input-type=commonjs'];
    expect(await run(load, alone)).toEqual({ code: 0, out: 'function\n', err: '' });
  });

  test('loads `write` from its own file', async () => {
    const { code, err } = await run(['chatelaine.js', 'write', 'kv/app'], alone);
    expect([code, err]).toEqual([2, expect.stringContaining('--after is missing')]);
  });

  test.each([
    [[], 'reading the configuration chatelaine.yaml'],
    [['secret', 'list'], 'finding your cluster: there is no kubeconfig'],
  ])('reports what is missing when run without a configuration: %j', async (words, problem) => {
    const { code, out, err } = await run(['chatelaine.js', ...words], alone);
    expect(code).toBe(1);
    expect(out).toBe('');
    expect(err).toContain(`chatelaine: ${problem}`);
    expect(err).toContain('--config FILE');
    expect(err).not.toMatch(/\n\s+at |node:internal|(?:chatelaine|main)\.js:\d/);
  });

  test('contains no build machine details, mocks or tests', () => {
    const text = readFileSync(join(alone, 'main.js'), 'utf8');
    expect(text).not.toContain(`${root}/`);
    expect(text).not.toContain(tmpdir() === '/tmp' ? '/tmp/chatelaine' : tmpdir());
    expect(text).not.toMatch(/U0ROBIN|vitest|fast-check|sourceMappingURL/);
  });

  test.for(['24.24.0', '26.9.0', '26.15.0'])('prints one line on Node.js %s', async (node) => {
    const preload = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${node}'})`;
    const { code, err } = await run(['--import', preload, 'chatelaine.js', 'doctor'], alone);
    expect(code).toBe(1);
    expect(err).toBe(`chatelaine: Node.js 26.15.1 or later is required, but this is ${node}.\n`);
  });

  test('doesn’t load Node’s own copy of undici', async () => {
    const preload = `data:text/javascript,process.on('exit',()=>console.error(process.moduleLoadList.join()))`;
    const { err } = await run(['--import', preload, 'chatelaine.js', 'secret', '--help'], alone);
    expect(err).toContain('NativeModule http');
    expect(err).not.toContain('undici');
  });

  test('loads no deferred library at startup', async () => {
    const preload = `data:text/javascript,import m from 'node:module';process.on('exit',()=>console.error(Object.keys(m._cache)))`;
    const { err } = await run(['--import', preload, 'chatelaine.js', 'secret', '--help'], alone);
    expect(err).toBe('[]\n');
  });

  test('has a file for each export that it defers', async () => {
    const uses =
      readFileSync(join(alone, 'main.js'), 'utf8').match(/\(loaded\d*\?\?=__require\(.*?\)\)\.\w+/g) ?? [];
    const reads = uses
      .filter((use) => !use.endsWith('.default'))
      .map((use) => use.replace(/loaded\d*\?\?=__/, ''));
    expect(reads).toContain('(require("./libraries/re2js.cjs")).RE2JS');
    const check = ['-p', `String([${reads.join()}].includes(undefined))`, '--input-type=commonjs'];
    expect(await run(check, alone)).toEqual({ code: 0, out: 'false\n', err: '' });
  });

  test('contains only packages that package.json declares for production', () => {
    const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
    const declared = Object.entries(packages)
      .filter(([, { dev }]) => dev !== true)
      .map(([path, { version: locked }]) => `${path.split('node_modules/').at(-1)} ${locked}`);
    const licenses = readFileSync(join(alone, 'THIRD-PARTY-LICENSES.txt'), 'utf8');
    const bundled = licenses.match(/^[@a-z]\S* \d+\.\d+\.\S+(?= \()/gm) ?? [];
    expect(bundled).toContainEqual(expect.stringMatching(/^@slack\/bolt /));
    expect(bundled.filter((each) => !declared.includes(each))).toEqual([]);
  });

  test('is ASCII, so V8 stores one byte per character', () => {
    expect(readFileSync(join(alone, 'main.js')).every((byte) => byte < 0x80)).toBe(true);
  });
});
