/** A leak is reported while an undo is open. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { FakeWorker, newestValue, rejectNewValues } from '../../../../support/fake-worker.ts';
import { canary, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { inSlack } from '../../../../support/in-slack.ts';
import { leakItems } from '../../../../support/leak-items.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { until } from '../../../../support/until.ts';

const path = 'shop/web';

function open(worker?: FakeWorker): Harness {
  const harness = openHarness({ worker, settings: { rotationsPerDay: 100 } });
  onTestFinished(() => harness.operations.close());
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
  harness.cluster.add(externalSecret(path, [`${path}#token`]));
  harness.cluster.run(workload(path));
  return harness;
}

/** The freeze keeps the report from replacing the value. */
async function onlyReport({ ask }: Harness, keys = ''): Promise<void> {
  await ask(`secret freeze ${path} --reason investigating`);
  await ask(`secret leaked ${path} ${keys} --confirm`);
  await ask(`secret thaw ${path}`);
}

const rotate = `secret rotate ${path} token`;

/** What a report of the whole path stores at once, for the moments at which no command could run. */
function markAsLeaked({ vault }: Harness): void {
  const entry = vault.store.entry(path);
  const leaked = `token=${entry.current}-${entry.current}|leaked:${new Date().toISOString()}`;
  Object.assign(entry.custom, { 'chatelaine-leaked': `v${entry.current}`, 'chatelaine-values': leaked });
}

describe('an undo that waits for the person’s command', () => {
  async function waiting() {
    const harness = open();
    await harness.ask(rotate);
    const result = harness.ask(`secret undo ${path} --version 1`);
    const shown = (): string => wordsOf(harness.messages[1]?.at(-1) ?? { state: 'info', title: '' });
    await until('the command is shown', () => shown().includes('kv rollback'));
    return { harness, result, shown };
  }

  test.each(['', 'token'])('warns next to that command (keys: %j)', async (keys) => {
    const { harness, result, shown } = await waiting();
    await onlyReport(harness, keys);
    await until('the message warns', () => /reported as leaked.*kv rollback/s.test(shown()));
    harness.vault.overwrite(path, { token: canary });
    expect(wordsOf(await result)).toContain('a leaked value is back in use');
    expect(await leakItems(harness)).toContainEqual(expect.objectContaining({ version: 3, next: 'rotate' }));
  });

  test('isn’t green if the version arrives just after the report', async () => {
    const { harness, result } = await waiting();
    markAsLeaked(harness);
    harness.vault.overwrite(path, { token: canary });
    expect((await result).state).toBe('warning');
  });
});

describe.each([
  [
    'an undo',
    (harness: Harness) => harness.ask(rotate).then(() => `secret undo ${path} --version 1 --confirm`),
  ],
  [
    'an automatic undo',
    async (harness: Harness) => {
      rejectNewValues(harness, path, 'token');
      return rotate;
    },
  ],
])('%s by the worker', (_kind, arrange) => {
  test('stops at the gate, and shows no command that would bypass it', async () => {
    const harness = open(new FakeWorker());
    const line = await arrange(harness);
    // The plan lists the old version's keys after it has checked for leaks.
    const versionKeys = harness.vault.versionKeys.bind(harness.vault);
    vi.spyOn(harness.vault, 'versionKeys').mockImplementation((each, version) => {
      if (version === 1 && harness.vault.store.entry(path).current === 2) markAsLeaked(harness);
      return versionKeys(each, version);
    });
    const result = shownText(await harness.ask(line));
    expect(result).toContain('was reported as leaked after this undo was planned');
    expect(result).not.toContain('kv rollback');
    expect(newestValue(harness, path, 'token')).not.toBe(canary);
  });

  test('warns, and keeps the leak open, if its Job was already running', async () => {
    const worker = new FakeWorker();
    const harness = open(worker);
    const line = await arrange(harness);
    worker.run = (restore) => {
      markAsLeaked(harness);
      return restore();
    };
    const result = await harness.ask(line);
    expect(result.state).toBe('warning');
    expect(wordsOf(result)).toContain('The leaked values are back in Vault');
    expect(await leakItems(harness)).toContainEqual(expect.objectContaining({ version: 3, next: 'rotate' }));
  });
});

test('a button from before the report asks again, with the warning', async () => {
  const harness = open(new FakeWorker());
  await harness.ask(rotate);
  const { actions: [confirm] = [] } = await inSlack(harness, `secret undo ${path} --version 1`);
  await onlyReport(harness);
  expect(wordsOf(await inSlack(harness, confirm.command.line))).toContain('v1 was reported as leaked');
  expect(newestValue(harness, path, 'token')).not.toBe(canary);
});

test('the command that replaces a failed worker comes with the warning', async () => {
  const worker = new FakeWorker();
  const harness = open(worker);
  await harness.ask(rotate);
  await onlyReport(harness);
  worker.run = () => ({ state: 'not-written', reason: 'vault-denied' });
  const result = await harness.runAnyway(`secret undo ${path} --version 1 --confirm`);
  expect(wordsOf(result)).toMatch(/v1 was reported as leaked.*kv rollback/s);
});
