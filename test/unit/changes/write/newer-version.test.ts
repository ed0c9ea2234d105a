import { expect, test } from 'vitest';
import { retractVerifiedVersion } from '../../../../src/changes/write/record-version.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, type Harness, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';

const verifiedVersion = ({ vault }: Harness) => vault.secrets.get(path)?.custom['chatelaine-proven'];

/** Runs a command, and `action` during its rollout. */
function askWith(harness: Harness, line: string, action: () => void) {
  const awaitRollout = harness.cluster.awaitRollout.bind(harness.cluster);
  harness.cluster.awaitRollout = (...given) => {
    action();
    return awaitRollout(...given);
  };
  return harness.ask(line);
}

async function syncWith(action: (harness: Harness) => void) {
  const harness = openHarness();
  await harness.ask(`secret rotate ${path} --no-restart`);
  return { harness, card: await askWith(harness, `secret sync ${path}`, () => action(harness)) };
}

test('a sync doesn’t verify a version that is no longer the newest', async () => {
  const { harness, card } = await syncWith(({ vault }) => vault.overwrite(path, { 'api-key': canary }));
  expect(card.state).not.toBe('success');
  expect(wordsOf(card)).toContain('someone else has written v9');
  expect(verifiedVersion(harness)).not.toBe('v8');
});

test('a sync succeeds if Vault doesn’t answer at its end', async () => {
  const { card } = await syncWith(({ vault }) => vault.fails.set('metadata', fault('vault-unexpected')));
  expect(card.state).toBe('success');
});

test.each([
  ['vault-no-answer', 'success', 'is live'],
  ['vault-unexpected', 'warning', 'may no longer be the newest'],
])('after %s at the last check, a rotation ends in %s', async (code, state, words) => {
  const harness = openHarness();
  const { vault } = harness;
  const metadata = vault.metadata.bind(vault);
  const card = await askWith(harness, `secret rotate ${path}`, () => {
    vault.metadata = () => {
      vault.metadata = metadata;
      return Promise.reject(fault(code));
    };
  });
  expect(card.state).toBe(state);
  expect(wordsOf(card)).toContain(words);
});

test.each([
  ['a later pod, after a newer version', true, true, true],
  ['a later pod', true, false, false],
  ['a verified pod, after a newer version', undefined, true, false],
])('whether a version stays verified after the crash of %s', async (_what, isLaterPod, isNewer, isKept) => {
  const harness = openHarness();
  const { vault } = harness;
  await harness.ask(`secret rotate ${path}`);
  if (isNewer) vault.overwrite(path, { 'api-key': canary });
  const call = { signal: new AbortController().signal };
  const reason = { code: 'pod-failing', problem: { cause: 'crash', pod: 'web-2' }, serving: 0, isLaterPod };
  const consumers = [{ state: 'failed', reason }];
  await retractVerifiedVersion({ vault, call, within: () => call }, { path, version: 8 }, { consumers });
  expect(verifiedVersion(harness) === 'v8').toBe(isKept);
});
