/** One app, every route by which it can change, and the situations that the gate has to notice. */

import { onTestFinished, vi } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { permissionNames } from '../../../../src/engine/permissions/permissions.ts';
import { dataRecord } from '../../../../src/workflows/lost-data/record.ts';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, objectName, reads, workload } from '../../../support/fake-cluster.ts';
import { FakeIssuers } from '../../../support/fake-issuers.ts';
import { FakeLogins } from '../../../support/fake-logins.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { openGitHarness, readByName } from '../../../support/git-harness.ts';
import { canary, grant, nightContext, shownText } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { lostAt, openLoss } from '../../../support/lost-data.ts';
import { failListsOf, recordsIn } from '../../../support/records.ts';
import { addUsersInTurn, logins, path as pairPath } from '../../../support/users-in-turn.ts';
import { call, waitingSecret } from '../../features/first-values/new-app.ts';

export const app = 'media/plex';

export const mediaAdmin = { id: 'U0MEDIAADMIN', name: 'lee', surface: 'slack' };

export interface Route {
  /** KEY stands for the key. Absent for the schedule. */
  readonly line?: string;
  /** `missing`: Vault lacks the key. `proposed`: so does Git. */
  readonly key?: 'missing' | 'proposed';
  /** What happens between the plan and the effect. */
  readonly waits?: 'page' | 'paste' | 'merge';
  readonly worker?: 'plain' | 'issue' | 'apply';
  /** The paths whose key has a check of the same login. */
  readonly logins?: readonly string[];
  readonly secret?: object;
  readonly first?: string;
}

const role = { mount: 'database', name: 'plex' };
const enter = `new ${app} --source KEY=enter --checked`;

/** By the kind of operation that has the route's effect. */
export const routesByKind: Readonly<Record<string, Readonly<Record<string, Route>>>> = {
  rotate: {
    rotate: { line: `rotate ${app} KEY` },
    'rotate a missing key': { line: `rotate ${app} KEY`, key: 'missing' },
  },
  'rotate-many': {
    batch: { line: `rotate ${app}*` },
    leaked: { line: `leaked ${app} KEY` },
    schedule: {},
  },
  'rotate-credential': {
    'issued key': { line: `rotate ${app} KEY`, worker: 'issue' },
    'applied password': { line: `rotate ${app} KEY`, worker: 'apply' },
  },
  'rotate-role': {
    'static role': { line: `rotate ${app}`, secret: { reads: [], staticRoles: [role] } },
  },
  'rotate-user': {
    'dynamic role': { line: `rotate ${app}`, secret: { reads: [], dynamicRoles: [role] } },
  },
  'switch-login': {
    'user pair': {
      line: `rotate ${app} --overlap`,
      secret: {
        reads: [],
        staticRoles: logins.map((each) => each.role),
        userPair: { path: pairPath, logins },
      },
    },
  },
  set: {
    'set by page': { line: `set ${app} KEY`, waits: 'page' },
    'set a missing key by page': { line: `set ${app} KEY`, key: 'missing', waits: 'page' },
  },
  'set-by-hand': {
    'set by command': { line: `set ${app} KEY`, waits: 'paste' },
    'set a missing key by command': { line: `set ${app} KEY`, key: 'missing', waits: 'paste' },
    'undo by command': { line: `undo ${app} --version 6`, waits: 'paste' },
  },
  restore: {
    'undo by the worker': { line: `undo ${app} --version 6`, worker: 'plain' },
  },
  sync: {
    sync: { line: `sync ${app} --restart` },
  },
  revoke: {
    revoke: { line: `revoke ${app} --confirm`, worker: 'issue', first: `rotate ${app} KEY --no-restart` },
  },
  'first-values': {
    'first values': { line: `new ${app} --no-old-data --checked`, key: 'missing' },
    'first values by page': { line: enter, key: 'missing', waits: 'page' },
    'first values by command': { line: enter, key: 'missing', waits: 'paste' },
  },
  'move-in': {
    copy: { line: `new ${app} --copy --checked`, key: 'missing', waits: 'paste' },
  },
  apply: {
    'new key in Git': { line: `new ${app} KEY`, key: 'missing' },
    'pull request': { line: `new ${app} KEY`, key: 'proposed', waits: 'merge' },
  },
};

export const routes: Readonly<Record<string, Route>> = Object.assign({}, ...Object.values(routesByKind));

export async function openWorld(route: Route, key = 'SESSION_SECRET') {
  const worker = route.worker && new FakeWorker();
  const issuers: FakeIssuers = new FakeIssuers(() => harness.vault);
  if (worker && route.worker !== 'plain') {
    const entry = issuers.entries.find(({ method }) => method === route.worker);
    worker.issuers = Object.assign(issuers, { entries: [{ ...entry, path: app, secretKey: key }] });
  }
  const login = { type: 'postgres', url: 'postgres://db.media:5432', user: 'plex', isExternal: false, key };
  const checker = Object.assign(new FakeLogins(), {
    checks: route.logins?.map((path) => ({ ...login, path })),
  });
  if (route.logins) worker.logins = checker;
  const grants = [
    grant(3, 'agent', permissionNames, ['*']),
    grant(4, mediaAdmin.id, permissionNames, ['media'], ['media/**']),
  ];
  const harness = openGitHarness({ page: route.waits === 'page', worker, approval: 'second-person', grants });
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, gitHost } = harness;
  checker.vault = vault;
  const manifest = readByName
    .replaceAll('jellyfin', 'plex')
    .replaceAll('api-key', route.key === 'proposed' ? 'earlier' : key);
  gitHost.put(`kubernetes/apps/${app}/app/externalsecret.yaml`, manifest);
  vault.store.write('archive', { data: { key: canary }, cas: 0, who: 'setup', at: 1 });
  addUsersInTurn(harness);
  cluster.external.delete(pairPath);
  cluster.run(workload(app));
  if (route.key === undefined) {
    const custom = { 'chatelaine-locations': `${key}=vault-only,id=not-secret`, 'chatelaine-proven': 'v7' };
    vault.put(app, { [key]: canary, id: 'k7' }, custom);
    cluster.add(externalSecret(app, [app], route.secret));
  } else {
    cluster.add(waitingSecret(app, [`${app}#${key}`]));
    cluster.containers.set(app, { runningSince: undefined, startError: 'config-error' });
  }
  const lineOf = (text: string) => `secret ${text.replace('KEY', key)}`;
  if (route.first) await harness.ask(lineOf(route.first));
  let nights = 0;
  const effects = () =>
    [
      vault.writes.filter((each) => !each.startsWith('annotate')),
      cluster.marks,
      cluster.restarted,
      [...vault.rotations],
      issuers.actions,
    ].flat().length + (route.waits === 'paste' ? 0 : (vault.store.entry(app)?.current ?? 0));
  return {
    ...harness,
    harness,
    key,
    effects,
    /** Returns the line that a person would type, or that the button of an offer has. */
    async line(): Promise<string> {
      const line = lineOf(route.line ?? '');
      if (!line.includes('--checked') || line.includes('--copy')) return line;
      const { actions } = await harness.ask(line);
      return `${line} --provide ${String(actions.find(({ command }) => command.args.provide).command.args.provide)}`;
    },
    night: () =>
      startDueRotations(nightContext(harness, nights++), [
        { path: app, key, names: [app], days: 30, last: '', due: '' },
      ]),
    press: ({ actions }: Card) => inSlack(harness, actions.find(({ confirms }) => confirms).command.line),
    async submit({ links }: Card) {
      const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
      return harness.take({ request, values: new Map([[key, new SecretValue('entered')]]) }, call);
    },
    lastText: () => flatText(harness.messages.at(-1)?.at(-1)),
  };
}

export type World = Awaited<ReturnType<typeof openWorld>>;

export function flatText(card: Card | undefined): string {
  return card === undefined ? '' : shownText(card).replace(/\s+/g, ' ');
}

export function changeSecret({ cluster }: World, change: object): void {
  cluster.add({ ...cluster.externalSecret(objectName(app)), ...change });
}

/** A second secret of the app's workload. */
function addSecond({ vault, cluster }: World, values: object): void {
  vault.put('media/second', { other: canary, ...values }, {}, 1);
  cluster.add(externalSecret('media/second', ['media/second']));
  cluster.run(workload(app), 'second');
}

export const situations = {
  async unapproved({ harness, key }: World) {
    const proposer = openGitHarness();
    onTestFinished(() => proposer.operations.close());
    await proposer.ask(`secret new media/jellyseerr ${key}`);
    const [{ record }] = await proposer.proposals.list(call);
    await harness.proposals.keep({ ...record, id: 'abcdef12', path: app }, call);
    if (harness.gitHost.proposals().length === 0)
      vi.spyOn(harness.gitHost, 'proposal').mockImplementation((number) => proposer.gitHost.proposal(number));
  },
  lostData: ({ harness }: World) => openLoss(harness),
  unreadableLosses: ({ leases }: World) => failListsOf(leases, dataRecord, 'kubernetes-unreachable'),
  lastCopy: (world: World) => changeSecret(world, { syncedResourceVersion: '1-abc' }),
  lastCopyInPods(world: World) {
    addSecond(world, {});
    const synced = [{ name: 'media/second', at: new Date().toISOString() }];
    const state = { ...dataRecord.empty, lastLoss: { intactAt: lostAt, confirmedAt: lostAt, synced } };
    return recordsIn(world.leases).of(dataRecord).save(undefined, state, call);
  },
  movingSecret({ cluster }: World) {
    cluster.add(waitingSecret('media/second', ['media/second#DB_PASSWORD']));
    cluster.run(workload(app), 'second');
  },
  removedKey(world: World) {
    addSecond(world, { N8N_ENCRYPTION_KEY: canary });
    world.vault.overwrite('media/second', { other: canary });
  },
  removedOtherKey(world: World) {
    addSecond(world, { SMTP_PASSWORD: canary });
    world.vault.overwrite('media/second', { other: canary });
  },
  missingKey({ cluster }: World) {
    for (const { workload } of cluster.workloads) Object.assign(workload, { requiredKeys: ['DROPPED'] });
    cluster.secretContents = () => ({ keys: [], readKeys: [], isComplete: true, ignoresValues: false });
  },
  async openLeak({ vault, harness, key }: World) {
    vault.put(app, { [key]: canary }, { 'chatelaine-locations': `${key}=external` });
    await harness.ask(`secret leaked ${app} ${key} --confirm`);
    vault.store.remove(app, 'somebody');
  },
  runningSecret: ({ cluster }: World) => cluster.containers.delete(app),
  /** The app runs, and only uses a key that someone has copied into Vault. */
  runningKeysStored(world: World) {
    const { vault, cluster, key } = world;
    vault.put(app, { COPIED: canary }, {}, 1);
    changeSecret(world, { reads: [`${app}#COPIED`, `${app}#${key}`].map(reads) });
    const keys = ['COPIED'];
    Object.assign(cluster.workloads.find(({ secret }) => secret === 'plex').workload, {
      references: [{ use: 'env', keys }],
    });
    cluster.containers.set(app, { references: [{ secret: 'plex', keys, readAt: 'container-start' }] });
  },
  mergedSecret: (world: World) => changeSecret(world, { merges: true }),
  formerPath: ({ vault, key }: World) => vault.put(`old/${app}`, { [key]: canary }),
  pinnedVersion({ vault, cluster }: World) {
    vault.put(app, { other: canary }, {}, 10);
    cluster.add(
      externalSecret('media/pinned', [], {
        reads: [{ path: app, how: 'data', property: 'other', version: '1' }],
      }),
    );
  },
  oldEncryptionKey({ vault }: World) {
    vault.put(app, { N8N_ENCRYPTION_KEY: canary }, {}, 1);
    for (let version = 2; version <= 10; version += 1) vault.overwrite(app, { other: canary });
  },
  frozen: ({ harness }: World) => harness.ask('secret freeze --reason test'),
};
