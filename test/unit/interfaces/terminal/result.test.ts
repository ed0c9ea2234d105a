import { describe, expect, test } from 'vitest';
import { rotate } from '../../../../commands/secret/rotate.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import { CommandResult } from '../../../../src/core/result/schema.ts';
import { runCli } from '../../../../src/interfaces/terminal/cli.ts';
import { toolResult } from '../../../../src/interfaces/terminal/mcp/tools.ts';
import { type Report, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import {
  canary,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
  syncPerson,
} from '../../../support/harness.ts';
import { putSigned } from '../../../support/records.ts';
import { addUsersInTurn, logins } from '../../../support/users-in-turn.ts';

interface Printed {
  readonly code: number;
  readonly json: Readonly<Record<string, unknown>>;
  readonly result: CommandResult;
}

/** Also checks that the result matches its schema, and that no value is printed. */
async function run(harness: Harness, line: string): Promise<Printed> {
  let text = '';
  const code = await runCli(
    {
      dispatcher: harness.dispatcher,
      style: { colours: false, width: 80 },
      output: 'json',
      signal: new AbortController().signal,
      write(more) {
        text += more;
      },
    },
    line.split(' '),
  );
  expect(text).not.toContain(canary);
  const json = JSON.parse(text) as Printed['json'];
  return { code, json, result: CommandResult.parse(json['result']) };
}

async function resultFor(harness: Harness, line: string, actor: Actor): Promise<CommandResult> {
  const parsed = harness.read(line, actor);
  if (parsed.kind !== 'ready') throw new Error(`/${line} was not accepted`);
  return reportAnswer(parsed.command, await harness.run(parsed, actor)).result;
}

const late = { state: 'late', reason: { code: 'not-synced-yet' } } as const;

describe('the result of a query', () => {
  test('secret list has each ExternalSecret and the freezes', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze media --reason moving');
    expect((await run(harness, 'secret list security')).result).toMatchObject({
      version: 1,
      command: 'secret list',
      outcome: 'answered',
      unchecked: [],
      externalSecrets: [
        { name: 'security/dex', ready: false, reason: 'SecretSyncedError', paths: ['security/dex'] },
      ],
      freezes: [{ scope: 'media', actor: 'U0ADMIN' }],
    });
  });

  test('secret list --overdue reports paths that it could not read', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed'));
    expect((await run(harness, 'secret list --overdue')).result).toMatchObject({
      overdue: [],
      unchecked: ['vault'],
    });
  });

  test('secret status has the version, the keys and each state', async () => {
    expect((await run(openHarness(), 'secret status media/jellyfin')).result).toMatchObject({
      secret: 'media/jellyfin',
      paths: [{ mount: 'kv', path: 'media/jellyfin', version: 7, keys: ['api-key'], missingKeys: [] }],
    });
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const { result } = await run(harness, 'secret status media/jellyfin');
    expect(result.upToDate).toBe(true);
    expect(Object.fromEntries(result.workloads?.map(({ name, state }) => [name, state]) ?? [])).toEqual({
      'media/jellyfin': 'verified',
      'home/homarr': 'no-restart-needed',
    });
  });

  test('secret status shows a workload that was not restarted as stale', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin --no-restart');
    const { result } = await run(harness, 'secret status media/jellyfin');
    expect(result.upToDate).toBe(false);
    expect(result.workloads).toContainEqual({ kind: 'Deployment', name: 'media/jellyfin', state: 'stale' });
  });

  test('secret status verifies nothing while Vault is sealed', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed'));
    const { result } = await run(harness, 'secret status media/jellyfin');
    expect(result).toMatchObject({
      upToDate: false,
      unchecked: ['vault'],
      paths: [{ errorCode: 'vault-sealed' }],
    });
    const states = [...(result.externalSecrets ?? []), ...(result.workloads ?? [])].map(({ state }) => state);
    expect(new Set(states)).toEqual(new Set(['unverifiable']));
  });

  test('secret status of a certificate', async () => {
    const { result } = await run(openHarness(), 'secret status media/web');
    expect(result.certificate).toMatchObject({ name: 'media/web', ready: true });
  });

  test('secret uses says what restarts each workload', async () => {
    const { result } = await run(openHarness(), 'secret uses media/jellyfin');
    expect(result.paths).toEqual([{ mount: 'kv', path: 'media/jellyfin', keys: ['api-key'] }]);
    expect(result.workloads).toContainEqual({
      kind: 'Deployment',
      name: 'media/jellyfin',
      restartedBy: 'bot',
    });
  });

  test('secret history lists versions with their authors, newest first', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const [path] = (await run(harness, 'secret history media/jellyfin')).result.paths ?? [];
    expect(path).toMatchObject({ version: 8, verifiedVersion: 8 });
    expect(path?.versions?.[0]).toMatchObject({ version: 8, state: 'live', actor: 'U0ADMIN' });
  });

  test('secret history has the Vault user if the server records one', async () => {
    const harness = openHarness();
    const metadata = harness.vault.metadata.bind(harness.vault);
    harness.vault.metadata = async (...args) => {
      const found = await metadata(...args);
      return { ...found, versions: found.versions.map((each) => ({ ...each, createdBy: 'oidc-kim' })) };
    };
    const [path] = (await run(harness, 'secret history media/jellyfin')).result.paths ?? [];
    expect(path?.versions?.[0]?.vaultUser).toBe('oidc-kim');
  });

  test('vault status has each node', async () => {
    const { vault } = (await run(openHarness(), 'vault status')).result;
    expect(vault).toMatchObject({ available: true, login: 'logged-in' });
    expect(vault?.nodes.map(({ state }) => state)).toContain('active');
  });

  test('the doctor has each finding', async () => {
    const finding = {
      area: 'Vault',
      state: 'error',
      what: 'the bot can read values',
      evidence: 'read',
    } as const;
    const harness = openHarness({ inspectors: [{ area: 'Vault', inspect: async () => [finding] }] });
    const { code, result } = await run(harness, 'vault doctor');
    expect(result.findings).toEqual([{ area: 'Vault', state: 'error', message: 'the bot can read values' }]);
    expect(code).toBe(1);
  });
});

describe('the result of a refusal', () => {
  test.each([
    ['secret status media/nothing', 1, 'failed', 'no-such-secret'],
    ['secret rotate home/paperless db-password', 1, 'failed', 'not-rotatable'],
    ['secret rotate sonarr', 2, 'invalid', 'ambiguous-secret'],
    ['secret list --bogus', 2, 'invalid', 'bad-argument'],
    ['secret bogus', 2, 'invalid', 'unknown-command'],
  ])('%s', async (line, exitCode, outcome, code) => {
    expect(await run(openHarness(), line)).toMatchObject({
      code: exitCode,
      result: { outcome, error: { code, mayHaveChanged: false } },
    });
  });
});

describe('the result', () => {
  test('of a change with a warning is not “done”', async () => {
    const { code, result } = await run(openHarness(), 'secret policy media/sonarr typo --location shared');
    expect([code, result.outcome]).toEqual([0, 'warning']);
  });

  test('counts what the caller can’t see instead of naming it', async () => {
    const result = await resultFor(openHarness(), 'secret status media/jellyfin', mediaPerson);
    expect(result.hidden).toEqual({ externalSecrets: 1, workloads: 1, databaseUsers: 0 });
    expect(JSON.stringify(result)).not.toContain('homarr');
  });

  test('is not part of any card, because cards are stored', async () => {
    const harness = openHarness();
    await run(harness, 'secret rotate media/jellyfin');
    const cards = [
      ...harness.messages.flat(),
      await harness.ask('secret list'),
      await harness.ask('secret sync a/b'),
    ];
    expect(JSON.stringify(cards)).not.toMatch(/"(?:result|facts|planned|jsonParts)"/);
  });
});

test.each([
  ['vault status', { fields: [{ label: 'Login' }, { label: 'Raft' }] }],
  ['secret status media/jellyfin', { table: { columns: ['ExternalSecret', 'State', 'Last sync'] } }],
])('the JSON of %s has a documented part that its message leaves out', async (line, part) => {
  expect((await run(openHarness(), line)).json).toMatchObject(part);
});

describe('the result of an operation', () => {
  test('a rotation has the versions, the keys and each state', async () => {
    const harness = openHarness();
    const { code, json, result } = await run(harness, 'secret rotate media/jellyfin');
    expect(code).toBe(0);
    expect(result).toMatchObject({
      outcome: 'done',
      operation: 'rotate',
      secret: 'media/jellyfin',
      paths: [
        { path: 'media/jellyfin', write: 'written', version: 8, previousVersion: 7, keys: ['api-key'] },
      ],
      externalSecrets: [{ state: 'verified' }, { state: 'verified' }],
    });
    expect(result.workloads).toContainEqual({
      kind: 'Deployment',
      name: 'media/jellyfin',
      restartedBy: 'bot',
      state: 'verified',
    });
    const value = harness.vault.store.read('media/jellyfin')?.data['api-key'];
    expect(value).toHaveLength(32);
    expect(JSON.stringify(json)).not.toContain(value);
  });

  test('an incomplete rotation says which ExternalSecret timed out', async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('home/homarr', late);
    const { code, result } = await run(harness, 'secret rotate media/jellyfin');
    expect([code, result.outcome]).toEqual([3, 'partial']);
    expect(result.externalSecrets).toContainEqual({
      name: 'home/homarr',
      state: 'unverifiable',
      cause: 'timed-out',
    });
  });

  test('a failed write has its error code', async () => {
    const harness = openHarness();
    harness.vault.fails.set('patch', fault('vault-denied', 'permission denied'));
    expect((await run(harness, 'secret rotate media/jellyfin')).result).toMatchObject({
      outcome: 'failed',
      error: { code: 'vault-denied', mayHaveChanged: false },
      paths: [{ write: 'not-written' }],
    });
  });

  test('hides readers in other namespaces', async () => {
    const result = await resultFor(openHarness(), 'secret sync media/jellyfin', syncPerson);
    expect(result).toMatchObject({ outcome: 'partial', hidden: { externalSecrets: 1 } });
    expect(JSON.stringify(result)).not.toContain('homarr');
  });

  test('an undo has the restored version', async () => {
    const harness = openHarness();
    const running = run(harness, 'secret undo media/jellyfin');
    const shown = (): string => shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('kv rollback');
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    expect((await running).result).toMatchObject({
      outcome: 'done',
      paths: [{ version: 8, restoredVersion: 6 }],
    });
  });

  test('a switch of database users names both', async () => {
    const harness = openHarness();
    addUsersInTurn(harness);
    const { result } = await run(harness, 'secret rotate home/wallabag');
    expect(result).toMatchObject({ outcome: 'done', operation: 'switch-login' });
    expect(result.roles).toMatchObject([
      { name: 'wallabag-b', write: 'written', previousUser: expect.any(String) as string },
    ]);
  });

  test.each([
    ['rotate-role', 'static', { staticRoles: [logins[0].role] }],
    ['rotate-user', 'dynamic', { dynamicRoles: [logins[0].role] }],
  ])('%s has its role', async (operation, type, roles) => {
    const harness = openHarness();
    addUsersInTurn(harness);
    harness.cluster.add(externalSecret('home/wallabag', [], roles));
    expect((await run(harness, 'secret rotate home/wallabag')).result).toMatchObject({
      operation,
      roles: [{ name: 'wallabag-a', type }],
      externalSecrets: [{ name: 'home/wallabag' }],
    });
  });

  test('a renewal has the certificate', async () => {
    const harness = openHarness();
    const ready = { status: 'True', reason: 'Verified', message: '' } as const;
    harness.certificates.known.push({
      kind: 'ClusterIssuer',
      group: 'cert-manager.io',
      name: 'letsencrypt',
      type: 'ca',
      ready,
    });
    const { result } = await run(harness, 'secret rotate media/web');
    expect(result).toMatchObject({ outcome: 'done', certificate: { name: 'media/web', renewal: 'renewed' } });
  });

  test.each(['secret leaked media/jellyfin', 'secret rotate media/jelly*'])(
    '%s has each item',
    async (line) => {
      expect((await run(openHarness(), `${line} --confirm`)).result).toMatchObject({
        outcome: 'done',
        batch: {
          manualCount: 0,
          items: [{ path: 'media/jellyfin', keys: ['api-key'], state: 'verified', version: 8 }],
        },
      });
    },
  );

  test.each([
    ['is verified', 10, 0, 'done', []],
    [
      'can’t be verified',
      90,
      3,
      'partial',
      [{ kind: 'Deployment', name: 'media/sonarr', state: 'unverifiable' }],
    ],
  ])('a sync whose workload %s', async (_, minutesAgo, code, outcome, workloads) => {
    const harness = openHarness();
    harness.cluster.run(workload('media/sonarr'));
    harness.cluster.containers.set('media/sonarr', { runningSince: Date.now() - minutesAgo * 60_000 });
    expect(await run(harness, 'secret sync media/sonarr')).toMatchObject({
      code,
      json: {
        actions: expect.arrayContaining([
          { label: 'Status', command: 'secret status media/sonarr' },
        ]) as unknown,
      },
      result: { outcome, workloads },
    });
  });
});

describe('the result of a command that has not started', () => {
  test.each([
    ['secret leaked media/jellyfin', { batch: { isLeak: true, items: [{ state: 'not-started' }] } }],
    ['secret set media/jellyfin', { paths: [{ path: 'media/jellyfin', write: 'not-written' }] }],
    ['secret rotate media/sonarr', { error: { code: 'location-unknown', candidates: ['token'] } }],
  ])('%s', async (line, facts) => {
    expect(await run(openHarness({ page: true }), line)).toMatchObject({
      code: 1,
      result: { outcome: 'not-started', ...facts },
    });
  });
});

describe('a command that changes things exits with 0 only if it did what was asked', () => {
  const encryptionKey = (harness: Harness): void => {
    harness.vault.put('media/vaultwarden', { 'encryption-key': canary });
    harness.cluster.add(externalSecret('media/vaultwarden', ['media/vaultwarden#encryption-key']));
  };
  const unreadableFreezes = ({ leases }: Harness): unknown =>
    putSigned(leases, 'freeze', 'freeze', { freezes: 1 });
  const unreadableCluster = ({ cluster }: Harness): unknown => cluster.problems.push('not loaded');
  const twoFreezes = async (harness: Harness): Promise<void> => {
    for (const scope of ['media', 'media/sonarr'])
      await harness.ask(`secret freeze ${scope} --reason moving`);
  };
  const nothing = (): void => undefined;

  test.each([
    ['secret rotate media/vaultwarden --location vault-only', encryptionKey, 1, 'not-started'],
    ['secret policy media/vaultwarden encryption-key --location vault-only', encryptionKey, 1, 'not-started'],
    ['secret leaked media/sonarr --confirm', nothing, 1, 'failed'],
    ['secret rotate media/son* --confirm', nothing, 1, 'not-started'],
    ['secret leaked media/jellyfin media/sonarr --confirm', nothing, 3, 'partial'],
    ['secret policy media/sonarr token --location vault-only --shared-database', nothing, 3, 'partial'],
    ['secret freeze media --reason moving', nothing, 0, 'done'],
    ['secret freeze media --reason moving', unreadableFreezes, 1, 'not-started'],
    ['secret freeze media --reason moving', unreadableCluster, 3, 'partial'],
    ['secret thaw media/sonarr', twoFreezes, 0, 'warning'],
  ])('%s (case %#)', async (line, prepare, exitCode, expected) => {
    const harness = openHarness();
    await Promise.resolve(prepare(harness));
    const { code, json, result } = await run(harness, line);
    expect([code, result.outcome]).toEqual([exitCode, expected]);
    expect(toolResult(json as unknown as Report).isError).toBe(exitCode !== 0);
  });

  test('a proposal is done once its pull request is open', async () => {
    const harness = openGitHarness();
    expect(await run(harness, 'secret new media/jellyseerr token')).toMatchObject({
      code: 0,
      result: { outcome: 'waiting', pullRequest: { number: 1 } },
    });
  });

  test.each([
    ['waiting', 'not-started'],
    ['working', 'in-progress'],
  ] as const)('an operation whose last card is %s is %s', (state, outcome) => {
    expect(reportAnswer(rotate, { operationCard: { state, title: 'x' } }).result.outcome).toBe(outcome);
  });
});
