import { describe, expect, test } from 'vitest';
import { runChecks } from '../../../../../commands/vault/doctor/run-checks.ts';
import {
  type Area,
  type DoctorCheck,
  type Finding,
  findingsFor,
  listSome,
} from '../../../../../src/core/ports/doctor.ts';
import { localActor } from '../../../../../src/interfaces/terminal/local-actor.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { mediaPerson, openHarness, shell, shownText, stranger } from '../../../../support/harness.ts';

const vault = findingsFor('Vault');
const kubernetes = findingsFor('Kubernetes');
const configuration = findingsFor('Configuration');

function finding(...found: readonly Finding[]): DoctorCheck {
  return { area: found[0]?.area ?? 'Configuration', inspect: async () => found };
}

const good = [vault.ok('the bot can log in', 'role chatelaine'), kubernetes.ok('it answers', 'v1.34.4')];
const doubt = configuration.warning('grants[0] applies to no one', 'its groups are empty: a', 'Fill it.');
const bad = vault.error('the bot can read secret values', 'kv/data/a: read', [
  { code: 'bao policy write chatelaine x.hcl' },
]);
const unknown = vault.unknown(
  'whether the audit log records the requester',
  'reading the audit settings requires sudo',
);

describe('vault doctor', () => {
  test('lists problems first, each with its evidence and a fix', async () => {
    const harness = openHarness({ inspectors: [finding(...good, unknown, bad), finding(doubt)] });
    const card = await harness.ask('vault doctor');
    expect(card.state).toBe('failure');
    expect(shownText(card)).toMatchInlineSnapshot(`
      "✗ This installation has 1 error and 1 warning
        ✗ Vault: the bot can read secret values
           Details: kv/data/a: read
           → bao policy write chatelaine x.hcl
        ▲ Configuration: grants[0] applies to no one
           Details: its groups are empty: a
           → Fill it.
        1 check couldn’t be run automatically. For manual instructions, run /vault doctor --all
        ? Vault (not checked): whether the audit log records the requester
           Details: reading the audit settings requires sudo
        ✓ Checks passed: Vault (1), Kubernetes (1). To list every check, run /vault doctor --all
        Request ID
      "
    `);
  });

  test('doesn’t send a terminal to --all for the checks that it prints', async () => {
    const card = await openHarness({ inspectors: [finding(unknown)] }).ask(
      'vault doctor',
      localActor('terminal'),
    );
    expect(shownText(card)).toContain('1 check couldn’t be run automatically:\n  ? Vault');
  });

  test('doesn’t advise running the doctor', async () => {
    const denied = kubernetes.error(
      'the bot can’t list pods',
      '403',
      'For instructions, run `/vault doctor`.',
    );
    const text = shownText(await openHarness({ inspectors: [finding(denied)] }).ask('vault doctor'));
    expect(text).toContain('reapply the RBAC roles');
    expect(text).not.toContain('doctor');
  });

  test.each<[string, readonly Finding[], string, string]>([
    ['warnings', [doubt, ...good], 'warning', 'This installation has 1 warning'],
    ['errors', [bad, bad], 'failure', 'This installation has 2 errors'],
    ['nothing wrong', good, 'success', 'No problems found in this installation'],
    [
      'what can not be seen',
      [unknown, unknown, ...good],
      'success',
      'No problems found in this installation',
    ],
    [
      'a check that hasn’t run',
      [unknown, { ...unknown, isNotRun: true }, ...good],
      'warning',
      'Can’t tell yet whether this installation works: 1 check had no result',
    ],
    [
      'a check that was denied',
      [kubernetes.fromError('unknown', fault('kubernetes-denied')), ...good],
      'info',
      'Can’t tell yet whether this installation works: 1 check had no result',
    ],
    [
      'a denied check beside one that failed',
      [
        kubernetes.fromError('unknown', fault('kubernetes-denied')),
        kubernetes.fromError('unknown', fault('kubernetes-unreachable')),
      ],
      'warning',
      'Can’t tell yet whether this installation works: 2 checks had no result',
    ],
  ])('reflects %s in the title', async (_what, found, state, title) => {
    const card = await openHarness({ inspectors: [finding(...found)] }).ask('vault doctor');
    expect(card).toMatchObject({ state, title });
  });

  test('shows a note, and still succeeds', async () => {
    const note = kubernetes.note('the token can merge', 'main', 'Limit who can merge.');
    const card = await openHarness({ inspectors: [finding(...good, note)] }).ask('vault doctor');
    expect(card.state).toBe('success');
    expect(shownText(card)).toContain('ℹ Kubernetes: the token can merge');
  });

  test('lists the passed checks on request', async () => {
    const harness = openHarness({ inspectors: [finding(...good)] });
    const text = shownText(await harness.ask('vault doctor --all'));
    expect(text).toContain('✓ Vault: the bot can log in (role chatelaine)');
    expect(text).not.toContain('To list every check');
  });

  test('requires its own permission, because the report reveals the security setup', async () => {
    const harness = openHarness({ inspectors: [finding(bad)] });
    for (const person of [mediaPerson, stranger]) {
      const card = await harness.ask('vault doctor', person);
      expect(card.title).toBe('You don’t have permission to check the installation');
      expect(JSON.stringify(card)).not.toContain('can read secret values');
    }
    expect((await harness.ask('vault doctor', shell)).state).toBe('failure');
  });
});

describe('inspecting', () => {
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const broken = (area: Area, error: unknown): DoctorCheck => ({
    area,
    inspect: () => Promise.reject(error),
  });

  test('continues with the other inspectors if one fails, and hides its error', async () => {
    const found = await runChecks(
      [
        broken('Slack', new Error('xoxb-secret')),
        finding(bad),
        broken('Kubernetes', fault('kubernetes-denied', 'no right')),
      ],
      call,
    );
    expect(found).toEqual([
      {
        area: 'Slack',
        state: 'unknown',
        isNotRun: true,
        what: 'the check couldn’t be completed',
        evidence: 'Error',
      },
      bad,
      {
        area: 'Kubernetes',
        state: 'unknown',
        what: 'the check couldn’t be completed',
        evidence: 'asking Vault: no right',
        isNotRun: true,
        isDenied: true,
      },
    ]);
  });

  test('aborts an inspector that never ends', async () => {
    let ended = false;
    const never: DoctorCheck = {
      area: 'Vault',
      inspect: ({ signal }) => {
        signal.addEventListener('abort', () => (ended = true));
        return new Promise(() => undefined);
      },
    };
    const found = await runChecks([never, finding(doubt)], call, 20);
    expect(found[0]).toEqual(doubt);
    expect(found[1]).toMatchObject({ area: 'Vault', state: 'unknown' });
    expect(ended).toBe(true);
  });

  test('stops when its call is aborted', async () => {
    const signal = AbortSignal.abort(fault('stopping'));
    await expect(runChecks([finding(bad)], { ...call, signal })).rejects.toThrow('stopping');
  });
});

test('truncates long evidence', () => {
  expect(listSome(['a', 'b'])).toBe('a, b');
  expect(listSome(['a', 'b', 'c', 'd', 'e'])).toBe('a, b, c and 2 more');
});
