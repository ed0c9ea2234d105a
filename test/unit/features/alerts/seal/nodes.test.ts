import { describe, expect, onTestFinished, test } from 'vitest';
import { startVault } from '../../../../../playground/vault/stand-in.ts';
import type { Transport } from '../../../../../src/adapters/clients/http.ts';
import { checkReplicas } from '../../../../../src/adapters/clients/vault/doctor/replicas.ts';
import { checkForwarding, fetchReplicas } from '../../../../../src/adapters/clients/vault/replicas.ts';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { Replica } from '../../../../../src/core/ports/vault.ts';
import { sealCard } from '../../../../../src/features/alerts/seal/cards.ts';
import { CutOffStandbys } from '../../../../../src/features/alerts/seal/cut-off.ts';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { instructions } from '../../../../../src/workflows/health/instructions.ts';
import { initialSealState, SealState } from '../../../../../src/workflows/health/seal-state.ts';
import { openHarness } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const { signal } = new AbortController();
const stableMs = 300_000;

/** Three healthy nodes, apart from the changes to the last one and to the leader. */
function nodes(last: Partial<Replica> = {}, leader: Partial<Replica> = {}): readonly Replica[] {
  return [{ state: 'active' as const, ...leader }, {}, last].map((changes, index) => ({
    name: `vault-${index}`,
    address: `http://vault-${index}.vault-internal.security.svc:8200`,
    state: 'standby',
    raftIndex: 100,
    ...changes,
  }));
}

/** The state after a new bot process has polled every 20 seconds. */
function watch(polls: readonly (readonly Replica[])[], stored = initialSealState): SealState {
  const cutOff = new CutOffStandbys();
  return polls.reduce((state, seen, index) => {
    const at = index * 20_000;
    const replicas = cutOff.confirm(seen, state.replicas, at);
    return SealState.parse(updateSeals(state, { at, replicas }, { stableMs }));
  }, stored);
}

function alertOf(state: SealState): string {
  const addresses = new Map(nodes().map(({ name, address }) => [name, address]));
  return state.incidents
    .map((each) => wordsOf(sealCard(state, each, { mention: [], addresses, stableMs })))
    .join('\n');
}

/** What the alert, `vault unseal`, `vault status` and the doctor say. */
async function messagesFor(replicas: readonly Replica[]): Promise<readonly string[]> {
  const harness = openHarness();
  harness.vault.seen = [...replicas];
  return [
    alertOf(watch([replicas, replicas, replicas, replicas])),
    wordsOf(await harness.ask('vault unseal')),
    wordsOf(await harness.ask('vault status')),
    checkReplicas(replicas)
      .map(({ fix = '' }) => plainText(fix))
      .join('\n'),
  ];
}

function answering(status: number, body: object = {}) {
  return { transport: { send: async () => ({ status, body }) } as unknown as Transport, clock: systemClock };
}

const inPod = 'kubectl exec -n security -it vault-2 -- bao operator';

test('a pending seal migration asks for the old keys with -migrate', async () => {
  const body = {
    initialized: true,
    sealed: true,
    t: 3,
    n: 5,
    progress: 0,
    recovery_seal: true,
    migration: true,
  };
  const [, , migrating] = await fetchReplicas(nodes(), answering(200, body), signal);
  for (const message of await messagesFor(nodes(migrating))) {
    expect(message).toContain(`${inPod} unseal -migrate`);
    expect(message).toContain('seal migration is pending');
  }
});

test('a node that has moved from auto-unseal to unseal keys asks for them', () => {
  const state = watch([nodes({ unsealKey: 'transit key' }), nodes({ state: 'sealed' })]);
  expect(alertOf(state)).toContain(`${inPod} unseal`);
});

test.each([false, true])('nobody is sent to unseal a removed node (auto-unseal: %s)', async (isAuto) => {
  const vault = await startVault({ replicas: 3, release: { product: 'hashicorp', version: '2.0.1' } });
  onTestFinished(() => vault.close());
  vault.removePeer('vault-2');
  const status = await (await fetch(`${vault.replicas[2]?.url}/v1/sys/seal-status`)).json();
  const body = { ...status, recovery_seal: isAuto };
  const [, , removed] = await fetchReplicas(nodes(), answering(200, body), signal);
  for (const message of await messagesFor(nodes(removed, isAuto ? { unsealKey: 'KMS key' } : {}))) {
    expect(message).toContain('vault-2 was removed from the Raft cluster, so it can’t be unsealed');
    expect(message).not.toMatch(/operator unseal|How to unseal|auto-unseal|is sealed/);
  }
});

test.each([
  ['unreachable', true],
  ['sealed', false],
  ['active', false],
] as const)(
  'if one node is empty and another is %s, External Secrets is to be stopped: %s',
  (state, isStopped) => {
    const replicas = nodes({ state: 'uninitialised' }, { state });
    expect(alertOf(watch([replicas, replicas])).includes('Stop External Secrets now')).toBe(isStopped);
  },
);

test('a node that is being initialised doesn’t ask for 0 keys', async () => {
  const body = { initialized: true, sealed: true, t: 0, n: 0, progress: 0 };
  for (const message of await messagesFor(await fetchReplicas(nodes(), answering(200, body), signal)))
    expect(message).toContain('docs/runbooks/restore.md');
});

test('an empty node is joined to the leader', async () => {
  for (const message of await messagesFor(nodes({ state: 'uninitialised' })))
    expect(message).toContain(`${inPod} raft join http://vault-0.vault-internal.security.svc:8200`);
});

test('an empty node is not initialised while another may have the data', async () => {
  for (const message of await messagesFor(nodes({ state: 'uninitialised' }, { state: 'uninitialised' })))
    expect(message).toContain('Don’t initialise an empty node');
});

test.each([undefined, 'transit key'])(
  'the alert for a dead pod names the chart value (auto-unseal: %s)',
  (unsealKey) => {
    expect(alertOf(watch([nodes({ state: 'unreachable' }, { unsealKey })]))).toContain(
      'publishNotReadyAddresses: false',
    );
  },
);

describe('a standby that is cut off', () => {
  const stuck = nodes({ raftIndex: 90 });
  const reported = watch([stuck, stuck, stuck, stuck]);

  test('is reported if its Raft log stands still', () => {
    expect(alertOf(reported)).toContain('vault-2 is cut off from the leader');
    expect(reported.incidents).toMatchObject([{ severity: 'warning' }]);
  });

  test('is reported if its health status says so', async () => {
    const replicas = await checkForwarding(nodes({ product: 'hashicorp' }), answering(474), signal);
    for (const message of await messagesFor(replicas)) expect(message).toContain('cluster port');
  });

  test('stays reported after the bot restarts, until it catches up', () => {
    expect(alertOf(watch([stuck], reported))).toContain('is cut off');
    expect(alertOf(watch([stuck, nodes()], reported))).toContain('Vault has recovered');
  });

  test.each([
    ['catches up slowly', [1, 2, 3, 4, 5].map((raftIndex) => nodes({ raftIndex }))],
    ['reconnects soon', [stuck, stuck, stuck, nodes(), nodes({ isCutOff: true })]],
    ['waits for an election', [stuck, stuck, nodes({ raftIndex: 90 }, { state: 'standby' }), stuck, stuck]],
  ])('is not confused with one that %s', (_, polls) => {
    expect(watch(polls).incidents).toEqual([]);
  });
});

test('after a failed auto-unseal, a Service isn’t named as a pod to delete', () => {
  const sealed = { name: 'vault', state: 'sealed', unsealKey: 'transit key' };
  const addresses = new Map([['vault', 'http://vault.security.svc:8200']]);
  expect(instructions([sealed], [], { addresses }).map((line) => plainText(line))).toContain(
    'Check the Vault log for the cause, fix it, then restart Vault.',
  );
});

describe('an address that doesn’t fit Vault’s TLS setup', () => {
  const certificate = 'untrusted';

  test.for<[Partial<Replica>, RegExp]>([
    [
      { certificate, certificateNames: ['*.vault-internal.security.svc.cluster.local'] },
      /\*\.vault-internal.*vault\.replicas.*vault-2\.vault-internal\.security\.svc\.cluster\.local:8200/,
    ],
    [{ certificate, certificateNames: ['other.test'] }, /other\.test.*a URL that the certificate covers/],
    [{ needsTls: true }, /requires TLS.*https:\/\/vault-2\./],
  ])('a node with %j gets a correction', async ([facts, advice]) => {
    for (const message of await messagesFor(nodes({ state: 'unreachable', ...facts })))
      expect(message).toMatch(advice);
  });

  test('the alert names vault.address if the nodes answer', () => {
    const since = new Date(0).toISOString();
    const evidence = {
      cause: 'certificate-untrusted' as const,
      why: '',
      since,
      certificateNames: ['a.test'],
    };
    const state = updateSeals(initialSealState, { at: 0, replicas: nodes(), evidence }, { stableMs });
    expect(alertOf(SealState.parse(state))).toMatch(/a\.test.*vault\.address/);
  });
});

test.for([503, 404])('a proxy’s HTTP %i may hide a seal', async (status) => {
  const balancer = { name: 'vault.test', address: 'https://vault.test' };
  for (const message of await messagesFor(await fetchReplicas([balancer], answering(status), signal))) {
    expect(message).toMatch(/may be sealed.*bao status.*bao operator unseal/);
    expect(message).not.toMatch(/likely stopped|-address/);
  }
});
