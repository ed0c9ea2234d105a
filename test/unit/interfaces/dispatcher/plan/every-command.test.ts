import { expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { RoleName } from '../../../../../src/core/names/names.ts';
import type { PlanAction } from '../../../../../src/core/plan.ts';
import { CommandResult } from '../../../../../src/core/result/schema.ts';
import { isReadOnly } from '../../../../../src/interfaces/dispatcher/command.ts';
import { toolOf } from '../../../../../src/interfaces/terminal/mcp/tools.ts';
import { exitCodeOf } from '../../../../../src/interfaces/terminal/result.ts';
import { openWithIssuers } from '../../../../support/fake-issuers.ts';
import { FakeSnapshots } from '../../../../support/fake-snapshots.ts';
import { FakeWorker } from '../../../../support/fake-worker.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { admin, type Harness, mediaPerson, openHarness } from '../../../../support/harness.ts';
import { addUsersInTurn } from '../../../../support/users-in-turn.ts';
import { changesIn, confirmationOf, runLine } from './run-line.ts';

async function openEquipped(): Promise<Harness> {
  const peopleInVault = { [admin.id]: RoleName.parse('robin'), [mediaPerson.id]: RoleName.parse('kim') };
  const harness = openHarness({
    page: true,
    worker: new FakeWorker(),
    snapshots: new FakeSnapshots(),
    peopleInVault,
  });
  harness.vault.access.allow('database/readonly', 'robin');
  addUsersInTurn(harness);
  const ready = { status: 'True', reason: 'Ready', message: '' } as const;
  harness.certificates.known.push({
    kind: 'ClusterIssuer',
    group: 'cert-manager.io',
    name: 'letsencrypt',
    type: 'acme',
    ready,
  });
  await harness.ask('secret freeze security --reason audit');
  return harness;
}

const withGit = (): Harness => openGitHarness({ page: true });

async function withLeak(): Promise<Harness> {
  const harness = openHarness();
  await harness.ask('secret leaked media/sonarr --confirm');
  return harness;
}

async function withOldCredential(): Promise<Harness> {
  const { harness } = openWithIssuers();
  await harness.ask('secret rotate media/backups --no-restart');
  return harness;
}

interface Case {
  readonly line: string;
  /** One of the actions in its plan. */
  readonly action: PlanAction;
  readonly open?: () => Harness | Promise<Harness>;
  /** Set if the real run waits for a person. */
  readonly waits?: true;
}

const cases: readonly Case[] = [
  { line: 'secret rotate media/jellyfin', action: 'write' },
  { line: 'secret rotate media/web', action: 'renew' },
  { line: 'secret rotate home/wallabag', action: 'switch-login' },
  { line: 'secret rotate media/*', action: 'restart' },
  { line: 'secret leaked media/jellyfin --confirm', action: 'delete-versions' },
  { line: 'secret set media/jellyfin api-key', action: 'write' },
  { line: 'secret set media/jellyfin', action: 'write', open: openHarness, waits: true },
  { line: 'secret undo media/jellyfin', action: 'restore' },
  { line: 'secret undo media/jellyfin --version 5', action: 'restore', open: openHarness, waits: true },
  {
    line: 'secret policy media/sonarr token --location vault-only --every 9d --auto',
    action: 'save-metadata',
  },
  { line: 'secret policy home/wallabag --every 9d', action: 'save-record' },
  { line: 'secret policy media/* --every 9d', action: 'save-metadata' },
  { line: 'secret classify media --set kv/media/sonarr/token=shared', action: 'save-metadata' },
  { line: 'secret leaked media/sonarr --confirm', action: 'save-metadata' },
  { line: 'secret rotate media/backups', action: 'issue', open: () => openWithIssuers().harness },
  { line: 'secret rotate media/wiki', action: 'apply-password', open: () => openWithIssuers().harness },
  {
    line: 'secret leaked media/backups --revoke-first',
    action: 'delete-credential',
    open: () => openWithIssuers().harness,
  },
  { line: 'secret revoke media/backups', action: 'disable-credential', open: withOldCredential },
  { line: 'secret undo media/backups --version 7', action: 'enable', open: withOldCredential },
  { line: 'secret revoked media/sonarr', action: 'save-metadata', open: withLeak },
  { line: 'secret dismiss media/sonarr --reason unused', action: 'save-metadata', open: withLeak },
  { line: 'secret sync media/jellyfin', action: 'sync' },
  { line: 'secret new media/jellyseerr api-key', action: 'write-after-merge', open: withGit },
  { line: 'secret new media/jellyseerr key --category bootstrap', action: 'propose-file', open: withGit },
  {
    line: 'secret new media/jellyseerr key --category bootstrap --kind typed',
    action: 'apply',
    open: withGit,
  },
  { line: 'secret remove media/jellyfin', action: 'propose-deletion', open: withGit },
  { line: 'secret lease database/readonly --reason audit', action: 'request-access', waits: true },
  { line: 'secret freeze media --reason audit', action: 'freeze' },
  { line: 'secret thaw security', action: 'thaw' },
  { line: 'vault snapshot', action: 'snapshot' },
  { line: 'vault confirm age-key', action: 'save-record' },
];

/**
 * `adopt` needs a database in Git, so test/scenarios/bot/plans.test.ts has its case. `accept` needs a commit, so
 * test/unit/features/pull-requests/revisions/approval.test.ts has its case.
 */
const withoutCase = ['secret adopt', 'secret accept'];

test('every command that changes something has a case, and the flags in its MCP tool', () => {
  const changing = commands.filter((command) => command.writes || !isReadOnly(command));
  const covered = new Set([...withoutCase, ...cases.map(({ line }) => line.split(' ', 2).join(' '))]);
  expect(new Set(changing.map(({ name }) => name))).toEqual(covered);
  for (const command of changing)
    expect(toolOf(command).inputSchema.properties).toMatchObject({ dryRun: { type: 'boolean' }, plan: {} });
});

test.each(cases)('$line has a dry run, and runs only the confirmed plan', async (each) => {
  const { line, action, open = openEquipped, waits } = each;
  const harness = await open();
  const changes = (): unknown => [changesIn(harness), (harness as Partial<GitHarness>).gitHost?.did.length];
  const before = changes();
  const dry = await runLine(harness, `${line} --dry-run`);
  expect(CommandResult.parse(dry.result).outcome, JSON.stringify(dry.lines)).toBe('planned');
  expect(exitCodeOf(dry)).toBe(0);
  expect(dry.result.plan?.steps.map((step) => step.action)).toContain(action);
  expect(changes()).toEqual(before);

  const other = await runLine(harness, confirmationOf(dry).replace(/\w+$/, '0123456789ab'));
  expect(other.result).toMatchObject({ outcome: 'not-started', plan: dry.result.plan });
  if (waits) return;
  const real = await runLine(harness, confirmationOf(dry));
  expect([real.result.plan, real.result.error]).toEqual([undefined, undefined]);
  expect(changes()).not.toEqual(before);
});
