import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { freePort } from '../../../playground/free-port.ts';
import { app } from '../../../playground/slack/seed.ts';
import type { CommandResult } from '../../../src/core/result/schema.ts';
import { findLeaks, type SearchedValue } from './find-leaks.ts';
import { openShell, type Ran, type RunOptions, type Shell } from './run-terminal.ts';

/*
 * Runs the CLI in its own process, as someone would when Slack is down. Library debug output is enabled, and
 * the last test searches all output for leaks.
 */

let shell: Shell;

beforeAll(async () => {
  shell = await openShell({
    timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 },
    configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } },
  });
});

afterAll(() => shell.close());

/** Runs the CLI, and checks that its output has no colour and no stack trace. */
async function run(line: string, options: RunOptions = {}): Promise<Ran> {
  const words = line.split(' ').filter((word) => word !== '');
  const ran = await shell.run(words, { ...options, env: { DEBUG: '*', FORCE_COLOR: '1', ...options.env } });
  expect(ran.out + ran.err).not.toMatch(/\n\s+at .*[:(]|\.[jt]s:\d+:\d+|node:internal|\[object |undefined/);
  // oxlint-disable-next-line no-control-regex -- the escapes that must not be there
  expect(ran.out).not.toMatch(/\u001b/);
  return ran;
}

describe.concurrent('exit codes and output', () => {
  test('exits with 0 on success, and prints progress', async () => {
    const { code, out, err } = await run('secret rotate media/jellyfin --reason drill');
    expect(code).toBe(0);
    expect(out).toMatch(
      /^● Rotating api-key in media\/jellyfin\n✓ Rotated api-key in media\/jellyfin .*\n +Version 8 is live in home\/homarr and media\/jellyfin\. Restarted media\/jellyfin\.\n/,
    );
    expect(out).toContain('✓ wrote v8 to Vault, replacing v7');
    expect(err).toBe('');
    expect(shell.world.vault.read('media/jellyfin')?.version).toBe(8);
    expect(shell.world.vault.custom('media/jellyfin')['chatelaine-versions']).toMatch(/^v8=terminal\|/);
    expect(shell.world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe(
      shell.world.vault.read('media/jellyfin')?.data['api-key'],
    );
  });

  test('exports one row per key as CSV, and nothing else on standard output', async () => {
    const { code, out } = await run('secret list grafana -o csv');
    expect(code).toBe(0);
    expect(
      out
        .split('\r\n')
        .map((row) => row.split(',')[3] ?? '')
        .toSorted(),
    ).toEqual(['', 'admin-password', 'admin-user', 'key']);
  });

  test('exits with 1 on a refusal, and changes nothing', async () => {
    const { code, err } = await run('secret rotate media/sonarr SONARR_DB_PASSWORD');
    expect(code).toBe(1);
    expect(err).toContain('Another system, such as a database, also stores this value');
    expect(err).toContain('Nothing was changed.');
  });

  test('exits with 2 on invalid arguments', async () => {
    const { code, err } = await run('secret rotate plex');
    expect(code).toBe(2);
    expect(err).toContain('2 secrets have that name (home/plex, media/plex)');
  });

  test('exits with 3 on partial success', async () => {
    const { code, out } = await run('secret rotate home/paperless secret-key --no-restart');
    expect(code).toBe(3);
    expect(out).toContain('▲ Deployment home/paperless still uses the old secret-key');
    expect(out).toContain('Restart the workload to give it the new value.');
  });

  test('--output json prints one document, separate from the log', async () => {
    const { code, out, err } = await run('secret list home --output json', {
      env: { CHATELAINE_LOG: 'trace' },
    });
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      state: 'info',
      title: expect.stringContaining('secrets in home') as string,
    });
    for (const line of err.trim().split('\n')) expect(JSON.parse(line)).toHaveProperty('msg');
    expect(err).toContain('"command":"secret list"');
  });

  test('doctor reports a broken installation', async () => {
    const over = { grants: [], groups: {}, alerts: undefined, recovery: {} };
    const { code, out } = await run('doctor', { over });
    expect(code).toBe(1);
    expect(out).toContain('✗ Configuration: no one has any permissions');
  });

  test('vault status reports a cluster that refuses connections', async () => {
    const over = { kubernetes: { server: `http://127.0.0.1:${await freePort()}` } };
    const { out } = await run('vault status', { over });
    expect(out).toContain('the API server refused the connection');
  });

  test('reports an unreachable cluster', async () => {
    const over = { kubernetes: { server: `http://127.0.0.1:${await freePort()}` } };
    const [list, status] = await Promise.all([
      // Ctrl-C ends the wait before the timeout.
      run('secret list', { over, env: { CHATELAINE_LOG: 'trace' }, interruptAt: 'ECONNREFUSED' }),
      run('vault status', { over }),
    ]);
    expect(list.code).toBe(1);
    expect(list.err).toMatch(/The bot (?:is still loading|can’t load) Kubernetes resources/);
    expect(status.out).toContain('has no current data from the cluster');
  });
});

// A Vault node has two seconds to answer, which a dozen processes that start at once can use up. So these run in turn.
test.for([
  [0, 'a healthy installation', {}],
  [0, 'a healthy installation with the worker', { worker: true }],
  [3, 'a Vault with a known vulnerability', {}, '2.7.0'],
])('doctor exits with %i for %s', async ([expected, , options, version], { onTestFinished }) => {
  const own = await openShell(options);
  onTestFinished(() => own.close());
  // This one fails on purpose.
  own.world.kubernetes.remove('ExternalSecret', 'home', 'mealie');
  if (version) own.world.vault.upgrade({ product: 'openbao', version });
  const { code, out } = await own.run(['doctor']);
  expect(code, out).toBe(expected);
});

describe('without a signing key', () => {
  const over = { signing: undefined };

  test.each([
    ['secret list', 'freezes', 'Couldn’t check freezes, interrupted changes'],
    ['vault status', 'freezes', 'Couldn’t check freezes'],
    ['secret activity', 'freezes', 'Couldn’t check freezes and pull requests'],
    ['vault readiness', 'confirmations', 'no signing key'],
  ])('%s answers, and says that it couldn’t check %s', async (line, source, words) => {
    const { code, out } = await run(`${line} --output json`, { over });
    const { result } = JSON.parse(out) as { readonly result: CommandResult };
    expect(code).toBe(0);
    expect(result.unchecked).toContain(source);
    expect(result.freezes).toBeUndefined();
    expect(out).toContain(words);
  });

  test.each(['secret rotate home/mealie', 'secret policy home/mealie --every 30d', 'secret thaw'])(
    '%s is refused',
    async (line) => {
      const { code, err } = await run(line, { over });
      expect(code).toBe(1);
      expect(err).toContain(
        'No signing key is configured for the CLI. Without a key, you can only run read-only commands.',
      );
    },
  );
});

describe.concurrent('an invalid configuration', () => {
  test('is a result with an error code in JSON output', async () => {
    const { code, out } = await run('secret list --output json', { config: 'vault: 1' });
    expect(code).toBe(1);
    expect(JSON.parse(out)).toMatchObject({
      result: { outcome: 'failed', error: { code: 'config-invalid' } },
    });
  });

  test('is reported in full, with the line and key of each error but never its value', async () => {
    const config = [
      'slack: { botToken: xoxb-typed-in-the-wrong-place }',
      'vault: { address: "http://root:hunter2@vault:8200", auth: {} }',
      'kubernetes: { namespace: Not_A_Name }',
      'grants: [{ to: [nobody-knows], may: [everything] }]',
      'limits: { pauseSeconds: -1 }',
      'hvs.CAESIJtypedtoken: 1',
    ].join('\n');
    const { code, out, err } = await run('secret list', { config });
    expect(code).toBe(1);
    expect(out).toBe('');
    for (const words of [
      'line 1: slack.botToken must be `file: /path` or `env: NAME`, not the secret itself',
      'line 2: vault.address must not contain a username or password',
      'line 2: vault.auth must be `kubernetes:',
      'line 3: kubernetes.namespace can only contain lowercase letters',
      'line 4: grants[0].may[0]',
      'line 5: limits.pauseSeconds',
      '<redacted> is not a known key',
      'Chatelaine did not start.',
    ]) {
      expect(err).toContain(words);
    }
    expect(err).not.toMatch(/xoxb|hunter2|hvs\./);
  });

  test('keeps the bot from starting if Slack is missing', async () => {
    const config = stringify({ vault: { address: 'http://vault:8200', auth: { tokenFile: '/x' } } });
    const { code, err } = await run('', { config });
    expect(code).toBe(1);
    expect(err).toContain('the configuration has no slack section');
    expect(err).toContain('Chatelaine did not start.');
  });
});

test('prints no token or value', () => {
  const { vault, kubernetes } = shell.world;
  const values = vault.list().flatMap((path) =>
    vault.versions(path).flatMap(({ version }): SearchedValue[] =>
      Object.values(vault.read(path, version)?.data ?? {}).map((value) => ({
        name: `${path} v${version}`,
        value: String(value),
      })),
    ),
  );
  const tokens = [app.botToken, app.appToken, kubernetes.botToken].map((value) => ({
    name: 'token',
    value,
    whole: true,
  }));
  const text = shell.printed.join('\n');
  expect(text.length).toBeGreaterThan(3_000);
  expect(findLeaks([...values, ...tokens], [{ at: 'printed', text }])).toEqual([]);
});
