import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { recordChecks } from '../../../../src/app/doctor/record-checks.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { BranchName } from '../../../../src/core/names/git.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import type { GitHost, Proposal } from '../../../../src/core/ports/git-host.ts';
import type { Lease } from '../../../../src/core/ports/leases.ts';
import type { Permissions } from '../../../../src/engine/permissions/permissions.ts';
import type { SigningKeys } from '../../../../src/engine/records/signature.ts';
import { createOldRecordDoctorCheck } from '../../../../src/features/migrate/doctor.ts';
import { migrate } from '../../../../src/features/migrate/migrate.ts';
import { assertBotKey } from '../../../../src/features/migrate/signing-key.ts';
import { exitCodes } from '../../../../src/interfaces/terminal/result.ts';
import { maxFreezes } from '../../../../src/workflows/freeze/state.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { Confirmations } from '../../../../src/workflows/health/confirmations.ts';
import { deletedPathRecords } from '../../../../src/workflows/proposals/deleted-paths.ts';
import { proposalRecords } from '../../../../src/workflows/proposals/proposal.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { botKeys, putSigned, recordsIn, signed } from '../../../support/records.ts';
import {
  type Answerer,
  acceptAll,
  capturedAt,
  except,
  oldLeases,
  oldPulls,
  scriptedTerminal,
} from './old-release.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const clock = { ...systemClock, now: () => capturedAt };
const ada: Actor = { id: 'U0ADA0001', name: 'ada', surface: 'slack' };
const finalQuestion = '(yes, no)';
const [newSecret, addition, removal] = ['proposal-b8d7bffa', 'proposal-4fd9c68d', 'proposal-ccca2cf1'];
const lock = 'lock-054adeadab578fd71752c114afdfe0fa';

const host: Pick<GitHost, 'base' | 'info' | 'proposal'> = {
  base: BranchName.parse('main'),
  info: async () =>
    ({ bot: 'chatelaine-bot', url: 'https://git.example' }) as Awaited<ReturnType<GitHost['info']>>,
  async proposal(number) {
    const pull = oldPulls.find((each) => each.number === number);
    if (pull === undefined) throw fault('forge-missing');
    const author = 'chatelaine-bot';
    return { ...pull, author, state: 'open', url: `https://git.example/${number}` } as unknown as Proposal;
  },
};

interface RunOptions {
  readonly isDryRun?: boolean;
  readonly signal?: AbortSignal;
  readonly keys?: SigningKeys;
  readonly host?: typeof host;
}

/** The old release's Leases, and one record that the upgraded bot has signed. */
async function upgraded() {
  const leases = new FakeLeases();
  const store = recordsIn(leases, { clock });
  const put = (name: string, role: string, annotations: Lease['annotations'], owner = ''): Promise<Lease> => {
    const labels = { 'chatelaine.dev/role': role };
    const renewTime = store.timestamp();
    return leases.create({
      name,
      labels,
      annotations,
      owner,
      renewTime,
      durationSeconds: 1,
      transitions: 0,
    });
  };
  for (const { metadata, spec } of oldLeases)
    await put(
      metadata.name,
      metadata.labels['chatelaine.dev/role'] ?? '',
      metadata.annotations,
      spec.holderIdentity,
    );
  await leases.replace(signed(await put('open-homes', 'open-homes', {}), 'open-homes', []));
  const get = (name: string): Lease => leases.stored.get(name) as Lease;
  return {
    leases,
    store,
    put,
    get,
    snapshot: () => structuredClone(leases.stored),
    /** Replaces text in a Lease's annotations, as anyone who can write Leases could. */
    forge(name: string, from: string, to: string): void {
      const lease = get(name);
      const entries = Object.entries(lease.annotations).map(([key, text]) => [
        key,
        text.replaceAll(from, to),
      ]);
      expect(Object.fromEntries(entries)).not.toEqual(lease.annotations);
      const resourceVersion = leases.nextRevision();
      leases.stored.set(name, { ...lease, annotations: Object.fromEntries(entries), resourceVersion });
    },
    async freezes(): Promise<unknown> {
      const status = await new Freezes({ records: store, clock }).read();
      return status.unreadable === true
        ? 'unreadable'
        : status.freezes.map((each) => `${each.scope}: ${each.reason}`);
    },
    confirmations: () => new Confirmations(store, clock).list(call),
    proposal: async (name: string) => (await proposalRecords(store).get(call, name.slice(9)))?.record,
    async run(answer: Answerer, options: RunOptions = {}) {
      const { isDryRun = false, signal = call.signal, keys = botKeys } = options;
      const terminal = scriptedTerminal(answer);
      const settings = { approval: 'second-person', people: new Map(), expiryDays: 14 } as const;
      const code = await migrate(
        {
          ...terminal,
          store: recordsIn(leases, { clock, keys }),
          clock,
          isDryRun,
          checks: recordChecks(undefined),
          mount: 'kv',
          git: { host: options.host ?? host, settings },
          assertKey: () => assertBotKey({ leases, clock, log: silentLog, keys }, call),
        },
        { ...call, signal },
      );
      return { code, text: terminal.printed() };
    },
  };
}

type Cluster = Awaited<ReturnType<typeof upgraded>>;

const migratedNames = [
  'confirmation-age-key-slack-u0ada0001',
  'confirmation-restore-drill-slack-u0ada0001',
  'deleted-path-132a7616a',
  'freeze',
  'leader',
  'open-homes',
  addition,
  newSecret,
  removal,
];

async function expectFullyMigrated(cluster: Cluster): Promise<void> {
  expect([...cluster.leases.stored.keys()].toSorted()).toEqual(migratedNames);
  expect(await cluster.freezes()).toEqual(['observability: grafana is moved']);
  expect(await cluster.confirmations()).toEqual([
    { item: 'restore-drill', by: ada, at: '2026-12-25T18:25:07.238Z' },
    { item: 'age-key', by: ada, at: '2026-12-25T18:25:07.032Z', note: 'in the safe' },
  ]);
  expect(await deletedPathRecords(cluster.store).list(call)).toMatchObject([
    { record: { path: 'home/plex', until: '2027-01-24T18:25:23.974Z', replyTo: { channel: 'C0PLATFORM' } } },
  ]);
  expect(await proposalRecords(cluster.store).list(call)).toHaveLength(3);
}

describe('answers', () => {
  test('accepted records are signed, the rest is deleted, and a second run finds nothing', async () => {
    const cluster = await upgraded();
    const { code, text } = await cluster.run(acceptAll);
    expect(code, text).toBe(exitCodes.done);
    expect(text).toContain('Sign 7 records and delete 6?');
    await expectFullyMigrated(cluster);
    expect((await cluster.run(() => undefined)).text).toContain('No records from the old release');
  });

  test('deleting everything signs nothing, and ends the freeze', async () => {
    const cluster = await upgraded();
    await cluster.run((shown) => (shown.includes(finalQuestion) ? 'yes' : 'delete'));
    expect([...cluster.leases.stored.keys()].toSorted()).toEqual(['leader', 'open-homes']);
    expect(await cluster.freezes()).toEqual([]);
  });

  test.each<[string, Answerer, number]>([
    ['the input ends at the first question', () => undefined, exitCodes.failed],
    ['the input ends at the last question', except({ [finalQuestion]: undefined }), exitCodes.failed],
    ['the admin declines', except({ [finalQuestion]: 'no' }), exitCodes.failed],
    ['everything is skipped', () => 'skip', exitCodes.partial],
  ])('nothing changes if %s', async (_what, answer, code) => {
    const cluster = await upgraded();
    const before = cluster.snapshot();
    expect((await cluster.run(answer)).code).toBe(code);
    expect(cluster.leases.stored).toEqual(before);
  });

  test('nothing changes on Ctrl-C at the last question', async () => {
    const cluster = await upgraded();
    const before = cluster.snapshot();
    const stop = new AbortController();
    const interrupt: Answerer = (shown) => {
      if (!shown.includes(finalQuestion)) return acceptAll(shown);
      stop.abort(fault('stopping'));
      return null;
    };
    expect((await cluster.run(interrupt, { signal: stop.signal })).text).toContain('Cancelled');
    expect(cluster.leases.stored).toEqual(before);
  });

  test('an empty line, an abbreviation or a choice that was not offered repeats the question', async () => {
    const cluster = await upgraded();
    const typed = ['', 'd', 'sign'];
    const { text } = await cluster.run(() => typed.shift());
    expect(text.match(/\(delete, skip\)/g)).toHaveLength(4);
    expect(text).not.toContain('Freeze of');
  });

  test('a dry run shows every record and how to finish the old rotation, and changes nothing', async () => {
    const cluster = await upgraded();
    const before = cluster.snapshot();
    const { code, text } = await cluster.run(acceptAll, { isDryRun: true });
    expect(code).toBe(exitCodes.done);
    for (const part of [
      'grafana is moved',
      'in the safe',
      'Pull request #1 to create media/jellyseerr, requested by robin (U0ROBIN01)',
      'write EXTRA_KEY: password, 32 characters',
      'delete all versions of kv/media/tautulli',
      'destroy the Vault path home/plex',
      'It wrote version 4 of the Vault path sonarr',
      '`chatelaine secret sync media/sonarr`',
    ])
      expect(text).toContain(part);
    expect(cluster.leases.stored).toEqual(before);
  });

  test('a skipped confirmation stays for the next run', async () => {
    const cluster = await upgraded();
    expect((await cluster.run(except({ 'in the safe': 'skip' }))).code).toBe(exitCodes.partial);
    expect(await cluster.confirmations()).toMatchObject([{ item: 'restore-drill' }]);
    expect((await cluster.run(acceptAll)).text).toContain('Sign 1 record and delete 0?');
    await expectFullyMigrated(cluster);
  });

  test('skipping one of two freezes keeps everything frozen', async () => {
    const cluster = await upgraded();
    const second = { scope: 'media', by: ada, since: '2026-12-01T00:00:00Z', reason: 'second' };
    cluster.forge('freeze', '}],"thawed"', `},${JSON.stringify(second)}],"thawed"`);
    const before = cluster.get('freeze');
    await cluster.run(except({ '“second”': 'skip' }));
    expect(cluster.get('freeze')).toEqual(before);
  });
});

describe('concurrent changes', () => {
  test.each([
    ['freeze', 'grafana is moved'],
    ['attestations', 'in the safe'],
    ['retired-132a7616a', 'home/plex'],
    [addition, 'EXTRA_KEY'],
    ['op-0e25a8ce', 'SONARR_API_KEY'],
  ])('%s is neither signed nor deleted if it changed after you reviewed it', async (name, text) => {
    const cluster = await upgraded();
    let forged: Lease | undefined;
    const result = await cluster.run((shown) => {
      if (shown.includes(finalQuestion)) {
        cluster.forge(name, text, 'forged');
        forged = cluster.get(name);
      }
      return acceptAll(shown);
    });
    expect(result.code).toBe(exitCodes.partial);
    expect(result.text).toContain(`✗ ${name}: this record was modified while you were reviewing it`);
    expect(cluster.get(name)).toEqual(forged);
    expect(await cluster.confirmations()).toHaveLength(name === 'attestations' ? 0 : 2);
  });

  test('a second run completes a run that was cut off at any write', async () => {
    for (let allowed = 0; ; allowed += 1) {
      const cluster = await upgraded();
      let left = allowed;
      for (const method of ['create', 'replace', 'remove'] as const) {
        const original = cluster.leases[method].bind(cluster.leases);
        const failing = (lease: Lease) =>
          left-- > 0 ? original(lease) : Promise.reject(fault('kubernetes-unreachable'));
        Object.assign(cluster.leases, { [method]: failing });
      }
      const { code } = await cluster.run(acceptAll);
      left = Number.POSITIVE_INFINITY;
      await cluster.run(acceptAll);
      await expectFullyMigrated(cluster);
      if (code === exitCodes.done) return expect(allowed).toBeGreaterThan(15);
    }
  });

  test('a lock that a new operation has taken over stays', async () => {
    const cluster = await upgraded();
    await cluster.run((shown) => {
      if (shown.includes(finalQuestion)) void cluster.leases.replace({ ...cluster.get(lock), owner: 'new' });
      return acceptAll(shown);
    });
    expect(cluster.get(lock).owner).toBe('new');
    expect(cluster.leases.stored.has('op-0e25a8ce')).toBe(false);
  });
});

describe('records of the new release', () => {
  const freezeOf = (scope: string) => ({ scope, by: ada, since: '2026-12-25T18:26:00Z', reason: 'current' });
  const freezeNow = (cluster: Cluster, scopes: readonly string[]) =>
    cluster.leases.replace(
      signed(cluster.get('freeze'), 'freeze', { freezes: scopes.map(freezeOf), thawed: [] }),
    );

  test.each([
    ['sign', 'media', ['media: current', 'observability: grafana is moved']],
    ['sign', 'observability', ['observability: current']],
    ['delete', 'media', ['media: current']],
  ])('answering %s to an old freeze keeps the current freeze of %s', async (answer, scope, expected) => {
    const cluster = await upgraded();
    await freezeNow(cluster, [scope]);
    await cluster.run(except({ 'Freeze of': answer }));
    expect(await cluster.freezes()).toEqual(expected);
    expect((await cluster.run(acceptAll)).text).toContain('No records from the old release');
  });

  test('an old freeze that would exceed the limit is kept for later', async () => {
    const cluster = await upgraded();
    const before = await freezeNow(
      cluster,
      Array.from({ length: maxFreezes }, (_, index) => `app-${index}`),
    );
    expect((await cluster.run(acceptAll)).text).toContain('the limit of 50 active freezes');
    expect(cluster.get('freeze')).toEqual(before);
  });

  test('a newer confirmation by the same person stays', async () => {
    const cluster = await upgraded();
    const newer = await new Confirmations(cluster.store, clock).record(
      'age-key',
      { by: ada, note: 'new' },
      call,
    );
    await cluster.run(acceptAll);
    expect(await cluster.confirmations()).toEqual([
      newer,
      expect.objectContaining({ item: 'restore-drill' }),
    ]);
  });

  test.each<[string, (lease: Lease, role: string) => Lease]>([
    ['unreadable', (lease, role) => signed(lease, role, 'a newer format')],
    [
      'signed with an unknown key',
      (lease, role) => {
        const valid = signed(lease, role, { freezes: [], thawed: [] });
        return { ...valid, annotations: { ...valid.annotations, 'chatelaine.dev/signature': 'unknown' } };
      },
    ],
  ])('a record that is %s is never touched, and no old record is lost to it', async (_what, spoil) => {
    const cluster = await upgraded();
    await cluster.put('confirmation-age-key-slack-u0ada0001', 'confirmation', {});
    await cluster.put('deleted-path-132a7616a', 'deleted-path', {});
    const names = [
      'freeze',
      addition,
      'reminders',
      'confirmation-age-key-slack-u0ada0001',
      'deleted-path-132a7616a',
    ];
    for (const lease of names.map(cluster.get))
      await cluster.leases.replace(spoil(lease, cluster.store.kindOf(lease) ?? ''));
    const kept = [...names, 'attestations', 'retired-132a7616a'];
    const before = kept.map(cluster.get);
    expect((await cluster.run(acceptAll)).code).toBe(exitCodes.partial);
    expect(kept.map(cluster.get)).toEqual(before);
  });
});

test('Leases with an unknown key or an unknown role are named, but not offered', async () => {
  const cluster = await upgraded();
  await cluster.put('proposal-aaaaaaaa', 'proposal', { 'chatelaine.dev/signature': 'unknown' });
  await cluster.put('stranger', 'stranger', {});
  const { text } = await cluster.run(acceptAll);
  expect(text).toContain('are not from the old release: proposal-aaaaaaaa, stranger.');
  expect(text).toContain('Sign 7 records and delete 6?');
});

describe('the signing key', () => {
  test.each<[string, SigningKeys, RegExp]>([
    [
      'the terminal key',
      { bot: botKeys.terminal, terminal: [], agent: [] },
      /key for the CLI or for coding agents/,
    ],
    ['an unrelated key', { ...botKeys, bot: ['another-key'] }, /no existing record is signed with it/],
  ])('%s in place of the bot key is refused', async (_what, keys, message) => {
    const cluster = await upgraded();
    const terminal = recordsIn(cluster.leases, { clock, keys: { ...botKeys, bot: [] } });
    const by: Actor = { id: 'terminal', name: 'ada', surface: 'terminal' };
    await new Confirmations(terminal, clock).record('shares', { by }, call);
    const before = cluster.snapshot();
    await expect(cluster.run(acceptAll, { keys })).rejects.toThrow(message);
    expect(cluster.leases.stored).toEqual(before);
  });
});

describe('forged content', () => {
  test('control characters are removed from both the shown and the signed text', async () => {
    const cluster = await upgraded();
    cluster.forge('freeze', 'grafana is moved', String.raw`a\u001b[2J\nb\u202e`);
    const { text } = await cluster.run(acceptAll);
    expect(text).toContain('“a·[2J·b·”');
    expect(await cluster.freezes()).toEqual(['observability: a·[2J·b·']);
  });

  test('a note that looks like a secret is neither shown nor signed', async () => {
    const cluster = await upgraded();
    cluster.forge('attestations', 'in the safe', 'AGE-SECRET-KEY-1EXAMPLE');
    const { text } = await cluster.run(acceptAll);
    expect(text + JSON.stringify(await cluster.confirmations())).not.toContain('AGE-SECRET-KEY');
    expect(await cluster.confirmations()).toHaveLength(2);
  });

  test.each([
    ['an overlong reason', 'freeze', 'grafana is moved', 'x'.repeat(301)],
    ['a date in the future', 'attestations', '2026-12-25', '2036-12-25'],
    ['a guessable recipe', addition, '"length":32', '"length":4'],
    ['the ID of another proposal', addition, '"id":"4fd9c68d"', '"id":"b8d7bffa"'],
    ['the ID of another reminder', 'retired-132a7616a', '"id":"132a7616a"', '"id":"aaaaaaaaa"'],
    ['shell syntax in its target', 'op-0e25a8ce', '"target":"media/sonarr"', '"target":"media/a;reboot"'],
  ])('a record with %s is reported as unrecognised', async (_what, name, from, to) => {
    const cluster = await upgraded();
    cluster.forge(name, from, to);
    const { text } = await cluster.run(acceptAll, { isDryRun: true });
    expect(text).toContain(`Record in an unrecognised format [${name}]`);
  });

  test.each([
    ['different requester', addition, 'U0ROBIN01', 'U0SAM0001'],
    ['different Vault path', addition, '"path":"prowlarr"', '"path":"vault/root"'],
    ['different key', addition, 'EXTRA_KEY', 'OTHER_KEY'],
    ['different change', newSecret, '"change":"new"', '"change":"remove"'],
    ['different file', removal, 'app/externalsecret.yaml', 'app/other.yaml'],
    ['different secret', removal, '"kind":"ExternalSecret"', '"kind":"Secret"'],
    ['another branch', addition, '"number":2', '"number":1'],
    ['two different secrets', addition, '"target":"media/prowlarr"', '"target":"home/prowlarr"'],
    ['don’t match the keys that it lists', addition, '"properties":["EXTRA_KEY"]', '"properties":[]'],
    ['an unexpected Vault path', removal, '"change":"remove"', '"change":"edit"'],
    ['doesn’t refer to a pull request', removal, '"proposal":{', '"other":{'],
    ["can't be checked", removal, '"number":3', '"number":9'],
  ])('a proposal can’t be signed: %s', async (problem, name, from, to) => {
    const cluster = await upgraded();
    cluster.forge(name, from, to);
    if (problem === 'different change') cluster.forge(name, '["api-key"]', '[]');
    const { text } = await cluster.run(acceptAll);
    expect(text).toMatch(new RegExp(`can't be signed: .*${problem}`));
    expect(await cluster.proposal(name)).toBeUndefined();
  });

  test('a proposal can’t be signed if a person opened its pull request', async () => {
    const cluster = await upgraded();
    const proposal: GitHost['proposal'] = async (...args) => ({
      ...(await host.proposal(...args)),
      author: 'robin',
    });
    const { text } = await cluster.run(acceptAll, { host: { ...host, proposal } });
    expect(text).toContain('the bot did not open pull request #2');
    expect(await cluster.proposal(addition)).toBeUndefined();
  });

  test('a stored approval, merge or link is not signed', async () => {
    const cluster = await upgraded();
    cluster.forge(
      addition,
      '"openedAt"',
      `"merged":"${'a'.repeat(40)}","commit":"${'a'.repeat(40)}","openedAt"`,
    );
    cluster.forge(addition, '"approval":{"state":"working"', '"approval":{"state":"done"');
    await cluster.run(acceptAll);
    const record = await cluster.proposal(addition);
    expect(record?.progress).toMatchObject({
      approval: { state: 'working' },
      proposal: { url: 'https://git.example/2' },
    });
    expect([record?.merged, record?.commit]).toEqual([undefined, undefined]);
  });

  test('the values of a new secret are never generated again', async () => {
    const cluster = await upgraded();
    cluster.forge(newSecret, '"openedAt"', '"makings":[{"by":"person","name":"api-key"}],"openedAt"');
    await cluster.run(acceptAll);
    expect((await cluster.proposal(newSecret))?.sources).toEqual([]);
  });
});

test('a proposal is signed only after its compressed old journal is deleted', async () => {
  const cluster = await upgraded();
  const state = { story: { target: 'media/prowlarr' } };
  const journal = { kind: 'land', actor: ada, startedAt: '2026-12-25T18:26:00Z', phase: 'working', state };
  const compressed = gzipSync(JSON.stringify(journal)).toString('base64');
  await cluster.put('op-4fd9c68da', 'journal', { 'chatelaine.dev/journal-gzip': compressed });
  const { text } = await cluster.run(except({ 'rollout after the merge of media/prowlarr': 'skip' }));
  expect(text).toContain(
    `✗ ${addition}: this record belongs to an unfinished operation, which is stored in the Lease op-4fd9c68da`,
  );
  await cluster.run(acceptAll);
  await expectFullyMigrated(cluster);
});

test('an edit of an encrypted file without a pull request gets its link from the Git host', async () => {
  const cluster = await upgraded();
  cluster.forge(removal, '"change":"remove"', '"change":"edit"');
  cluster.forge(removal, '"proposal":{', '"other":{');
  cluster.forge(removal, '"path":"media/tautulli"', '"edit":{"base":"main","url":"https://forged.example"}');
  await cluster.run(acceptAll);
  expect((await cluster.proposal(removal))?.edit?.url).toBe(
    'https://git.example/compare/main...chatelaine/remove-media-tautulli-ccca2cf1?expand=1',
  );
});

describe('the doctor', () => {
  async function findings(cluster: Cluster, allows: Permissions['allows'] = () => true): Promise<string> {
    const found = await createOldRecordDoctorCheck(cluster.store, { allows }).inspect({
      ...call,
      actor: ada,
    });
    return found.map(({ what, evidence, fix = '' }) => `${what} (${evidence}) ${plainText(fix)}`).join('\n');
  }

  test('counts, but does not name, records in namespaces that the viewer can’t read', async () => {
    const text = await findings(await upgraded(), (_actor, _right, { namespace }) => namespace !== 'media');
    expect(text).toMatch(/unverified: .*home\/plex/);
    expect(text).toContain('4 records not shown');
    expect(text).not.toContain('media/');
  });

  test('limits the number of records', async () => {
    const cluster = await upgraded();
    for (let index = 0; index < 100; index += 1) await cluster.put(`retired-${index}`, 'retired', {});
    expect((await findings(cluster)).match(/unverified/g)).toHaveLength(12);
  });

  test('reports nothing after the migration', async () => {
    const cluster = await upgraded();
    await cluster.run(acceptAll);
    expect(await findings(cluster)).toBe('');
  });
});

describe('after a restore from a backup', () => {
  /** Gives every Lease a new uid, as Velero does. */
  async function restored(prepare: (cluster: Cluster) => unknown = () => undefined) {
    const cluster = await upgraded();
    await cluster.run(acceptAll);
    await prepare(cluster);
    const freezes = await cluster.freezes();
    for (const [name, lease] of cluster.leases.stored)
      cluster.leases.stored.set(name, { ...lease, uid: `new-${lease.uid}` });
    return { cluster, freezes };
  }

  test('records are trusted only once an admin has seen and signed them', async () => {
    const { cluster, freezes } = await restored();
    await cluster.store.renewSignatures(call);
    expect((await cluster.run(acceptAll, { isDryRun: true })).text).toMatch(
      /\[freeze\]\s+freezes:\s+- scope:/,
    );
    expect(await cluster.freezes()).toBe('unreadable');
    expect((await cluster.run(acceptAll)).code).toBe(exitCodes.done);
    expect(await cluster.freezes()).toEqual(freezes);
    expect([...cluster.leases.stored.keys()].toSorted()).toEqual(migratedNames);
    const records = await cluster.store.listRecords(call);
    expect(records.filter((lease) => !cluster.store.isSigned(lease))).toEqual([]);
  });

  test('so are records of the previous release, if this one ran before the backup', async () => {
    const { cluster, freezes } = await restored(async ({ leases, get, store }) => {
      const { 'chatelaine.dev/signed-uid': _, ...annotations } = get('freeze').annotations;
      await leases.replace({ ...get('freeze'), annotations });
      await store.renewSignatures(call);
    });
    await cluster.run(acceptAll);
    expect(await cluster.freezes()).toEqual(freezes);
  });

  test('an edited record is not offered', async () => {
    const { cluster } = await restored();
    cluster.forge('freeze', '"reason":"', '"reason":"edited ');
    expect((await cluster.run(acceptAll)).text).not.toContain('[freeze]');
    expect(await cluster.freezes()).toBe('unreadable');
  });

  test('an unfinished operation, and one that the CLI signed for a Slack user, can only be deleted', async () => {
    const entry = {
      kind: 'rotate',
      requestId: 'r',
      actor: ada,
      replyTo: {},
      startedAt: '2026-01-01T00:00:00Z',
      locks: [],
      step: 0,
      takenOver: 0,
      state: {},
    };
    const { cluster } = await restored(async ({ leases, put }) => {
      for (const phase of ['working', 'closed'])
        putSigned(leases, `op-${phase}`, 'journal', { ...entry, phase });
      await put('lock-of-op', 'lock', {}, 'working');
      const cli = recordsIn(leases, { keys: { ...botKeys, bot: [] } });
      const anything = { name: 'journal', schema: z.unknown(), terminalMaySign: () => true };
      await leases.replace(
        cli.encode(anything, await put('op-cli', 'journal', {}), { ...entry, phase: 'closed' }),
      );
    });
    await cluster.run(acceptAll);
    expect([...cluster.leases.stored.keys()].filter((name) => !migratedNames.includes(name))).toEqual([
      'op-closed',
    ]);
  });
});
