import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { isFailing } from '../../../../src/interfaces/terminal/exit-code-flag.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, type Harness, mediaPerson, openHarness } from '../../../support/harness.ts';
import { openLoss } from '../../../support/lost-data.ts';
import { wordsOf } from '../../../support/read-card.ts';

function open(): Harness {
  const harness = openHarness();
  onTestFinished(() => harness.operations.close());
  return harness;
}

function seal({ vault }: Harness, from = 0): void {
  vault.seen = vault.seen.map((each, index) => (index < from ? each : { ...each, state: 'sealed' }));
}

function failWith(cause: string) {
  return ({ vault }: Harness) => Object.assign(vault, { failing: { cause, why: 'HTTP 500' } });
}

function stopController({ cluster }: Harness, secret = { namespace: 'media', name: 'sonarr' }): void {
  cluster.outages = [{ problem: { code: 'controller-down' }, secrets: [secret] }];
}

function expireCertificate({ vault }: Harness): void {
  vault.certificate = { host: 'vault', expiresAt: new Date(Date.now() + 86_400_000).toISOString() };
}

async function homeOf({ dispatcher }: Harness): Promise<string> {
  const call = { signal: new AbortController().signal, requestId: 'test', actor: admin };
  return (await dispatcher.homes.cards(admin, call)).map(wordsOf).join('\n');
}

describe.each([
  ['vault-down', seal, /Vault is sealed/, ['list', 'status']],
  ['data-lost', openLoss, /lost/, ['list', 'status']],
  ['vault-failing', failWith('requests-failing'), /Vault .*fail/, ['list', 'status']],
  ['login-failing', failWith('login-refused'), /log ?in/, ['status']],
  ['policy-denied', failWith('policy-denied'), /policy denies/, ['list', 'status']],
  ['sync-down', stopController, /controller isn’t running/, ['list', 'status']],
  ['nodes-down', (harness) => seal(harness, 1), /vault-1 is sealed/, ['list', 'status']],
  ['certificate-expiring', expireCertificate, /certificate expires soon/, []],
])('during the outage %s', (code, begin, words, others) => {
  test('the to-do list names it, and fails with --exit-code unless Vault’s certificate only expires soon', async () => {
    const harness = open();
    await begin(harness);
    const card = await harness.ask('secret todo');
    expect(card.title).toMatch(words);
    expect(card.actions.map(({ label }) => label)).toContain('Vault status');
    const result = (await harness.run(harness.read('secret todo'))).facts();
    expect(result).toMatchObject({ todo: [], outages: [{ code }] });
    expect(result.unchecked ?? []).toEqual([]);
    expect(isFailing({ ...card, result: { ...result, command: 'secret todo' } })).toBe(
      code !== 'certificate-expiring',
    );
  });

  test(`${['Home', ...others].join(', ')} and no other view name it`, async () => {
    const harness = open();
    await begin(harness);
    expect(await homeOf(harness)).toMatch(words);
    for (const [view, target] of Object.entries({ list: 'media', status: 'media/sonarr' })) {
      const shown = wordsOf(await harness.ask(`secret ${view} ${target}`));
      expect([view, words.test(shown)]).toEqual([view, others.includes(view)]);
    }
  });
});

test('a to-do list that can’t read Vault stays a warning, and names the outage first', async () => {
  const harness = open();
  seal(harness);
  harness.vault.fails.set('metadata', fault('vault-sealed'));
  const card = await harness.ask('secret todo');
  expect([card.state, card.title]).toEqual(['warning', 'Can’t tell whether anything needs attention']);
  expect(card.lines[0]).toBe('Vault is sealed and can’t serve secrets.');
});

test('the to-do list leaves out an outage that only affects secrets that the user can’t see', async () => {
  const harness = open();
  stopController(harness, { namespace: 'security', name: 'hidden' });
  expect((await harness.ask('secret todo', mediaPerson)).title).toBe('No open items');
});

test('Home reports a loss of data even if Vault’s check gets no answer', async () => {
  const harness = open();
  await openLoss(harness);
  vi.spyOn(harness.vault, 'fault').mockReturnValue(new Promise(() => undefined));
  expect(await homeOf(harness)).toContain('may have the only copies');
});
