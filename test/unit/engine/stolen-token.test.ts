import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { Lease } from '../../../src/core/ports/leases.ts';
import { type GitHarness, openGitHarness } from '../../support/git-harness.ts';
import { admin } from '../../support/harness.ts';
import { recordsIn, signed } from '../../support/records.ts';
import { until } from '../../support/until.ts';

/*
 * Tests what an attacker can do with the bot's ServiceAccount token but without the signing key: read and
 * write any Lease in its namespace, including signatures. Each forgery is also tried with the key, to show
 * that it would otherwise work.
 */

const call = { signal: new AbortController().signal, requestId: 'r' };

type Entry = Record<string, unknown> & { readonly state: Record<string, unknown> };

const recordOf = ({ annotations }: Lease): Entry => JSON.parse(annotations['chatelaine.dev/record'] ?? '');

/** The initial journal of a request that was handled. */
async function journalOf(line: string): Promise<{ readonly lease: Lease; readonly entry: Entry }> {
  const harness = openGitHarness();
  const first: Lease[] = [];
  const { create } = harness.leases;
  harness.leases.create = async (lease) => {
    const created = await create.call(harness.leases, lease);
    first.push(created);
    return created;
  };
  await harness.ask(line);
  const lease = first.find(({ name }) => name.startsWith('op-'));
  if (lease === undefined) throw new Error('there was no journal');
  return { lease, entry: recordOf(lease) };
}

const pushesFile = async () => {
  const { lease, entry } = await journalOf('secret new media/jellyseerr api-key --category application');
  const files = [{ path: 'kubernetes/flux-system/theirs.yaml', text: 'kind: ClusterRoleBinding\n' }];
  return { lease, entry: { ...entry, state: { ...entry.state, files } } };
};

const writesGuessableValue = async () => {
  const { lease, entry } = await journalOf('secret rotate media/jellyfin api-key');
  const recipe = { kind: 'digits', length: 1, alphabet: 'alphanumeric' };
  return { lease, entry: { ...entry, state: { ...entry.state, properties: [{ name: 'api-key', recipe }] } } };
};

const wasPushed = ({ gitHost }: GitHarness) => gitHost.did.some((each) => each.includes('theirs.yaml'));

const wasWritten = ({ vault }: GitHarness) =>
  vault.secrets.get('media/jellyfin')?.versions.at(-1)?.get('api-key')?.length === 1;

describe.each([
  ['pushes a file', pushesFile, wasPushed],
  ['writes a value that can be guessed', writesGuessableValue, wasWritten],
])('a journal that %s', (_, forge, isDone) => {
  const takenOver = async (change: (lease: Lease, entry: Entry) => Lease) => {
    const { lease, entry } = await forge();
    const harness = openGitHarness();
    harness.leases.stored.set(lease.name, { ...change(lease, entry), owner: '', uid: 'anew' });
    const other = openGitHarness({ over: harness, leaseSeconds: 1 });
    return { harness, other, name: lease.name };
  };

  test('is run if it is signed with the key', async () => {
    const { harness, other } = await takenOver((lease, entry) =>
      signed({ ...lease, uid: 'anew' }, 'journal', entry),
    );
    await until('it is done', () => isDone(harness));
    await other.operations.close();
  });

  test('is ignored and reported without the key', async () => {
    const { harness, other, name } = await takenOver((lease, entry) => ({
      ...lease,
      annotations: { ...lease.annotations, 'chatelaine.dev/record': JSON.stringify(entry) },
    }));
    await until('it is reported', () => other.log.some(({ operation }) => operation === name));
    await other.operations.close();
    expect(isDone(harness)).toBe(false);
    const records = recordsIn(harness.leases);
    const unsigned = (await records.listRecords(call)).filter((lease) => !records.isSigned(lease));
    expect(unsigned.map((lease) => lease.name)).toEqual([name]);
  });
});

test('the one-time page rejects a forged link', async () => {
  const harness = openGitHarness({ page: true });
  const token = 'A'.repeat(43);
  const hash = createHash('sha256').update(token).digest('hex');
  const name = `value-request-${hash.slice(0, 32)}`;
  await harness.ask('secret set media/jellyfin api-key');
  const lease = [...harness.leases.stored.values()].find((each) => each.name.startsWith('value-request-'));
  if (lease === undefined) throw new Error('nobody was asked');
  const request = { ...recordOf(lease), hash };
  const theirs = { ...lease, name, uid: 'anew' };
  const annotations = { ...lease.annotations, 'chatelaine.dev/record': JSON.stringify(request) };
  harness.leases.stored.set(name, signed(theirs, 'value-request', request));
  expect(await harness.store.find(token, call)).toMatchObject({ state: 'open' });
  harness.leases.stored.set(name, { ...theirs, annotations });
  expect(await harness.store.find(token, call)).toBeUndefined();
  expect(await harness.store.spend(token, call)).toBe(false);
});

test('a forged proposal is not tracked', async () => {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyseerr api-key --category application');
  const lease = [...harness.leases.stored.values()].find((each) => each.name.startsWith('proposal-'));
  if (lease === undefined) throw new Error('nothing waits');
  const theirs = { ...recordOf(lease), path: 'security/vault', actor: admin };
  const annotations = { ...lease.annotations, 'chatelaine.dev/record': JSON.stringify(theirs) };
  harness.leases.stored.set(lease.name, { ...lease, annotations });
  expect(await harness.proposals.list(call)).toEqual([]);
});

test('a forged thaw freezes everything', async () => {
  const harness = openGitHarness();
  await harness.ask('secret freeze home --reason moving');
  const lease = harness.leases.stored.get('freeze');
  if (lease === undefined) throw new Error('nothing is frozen');
  const annotations = { ...lease.annotations, 'chatelaine.dev/record': '{"freezes":[],"thawed":[]}' };
  harness.leases.stored.set('freeze', { ...lease, annotations });
  const card = await harness.ask('secret rotate media/jellyfin api-key');
  expect(JSON.stringify(card)).toContain('all secrets are treated as frozen');
});

test('deleting a freeze’s Lease ends the freeze, which signatures can’t prevent', async () => {
  const harness = openGitHarness();
  await harness.ask('secret freeze --reason moving');
  expect(harness.leases.stored.delete('freeze')).toBe(true);
  expect((await harness.ask('secret rotate media/jellyfin api-key')).state).toBe('success');
});
