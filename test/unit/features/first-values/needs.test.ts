import { describe, expect, test } from 'vitest';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { hasLostValue } from '../../../../src/changes/lost/find.ts';
import { findCrowds, findWaitingApps } from '../../../../src/features/first-values/apps.ts';
import { mappingOf } from '../../../../src/features/first-values/move-in/command.ts';
import { canary, grant, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';
import { data, identity, secretSummary, store } from '../../adapters/manifests.ts';
import { app, call, openNewApp, waitingSecret } from './new-app.ts';

const failed = { status: 'False', reason: 'SecretSyncedError', message: 'could not update secret' };
const synced = { syncedResourceVersion: '1-a', isCurrent: true };
const own = { extract: { key: app } };
const mail = { extract: { key: 'home/mail' } };
const prefixed = { ...own, rewrite: [{ regexp: { source: '(.*)', target: 'app_$1' } }] };

const templated = (text: string, dataFrom = [own], key = 'OUT') => ({
  dataFrom,
  target: { template: { data: { [key]: text } } },
});

function open(spec: object, { exists = false, status = {} } = {}) {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  const waiting = {
    ready: failed,
    syncedResourceVersion: undefined,
    refreshTime: undefined,
    isCurrent: false,
  };
  const { secret } = index.resolve({ ...secretSummary(app, { spec }), ...waiting, ...status });
  const world = openNewApp([], { grants: [grant(8, shell.id, ['read', 'rotate'], ['*'], ['**'])] });
  world.harness.cluster.add(secret);
  world.harness.vault.put('home/mail', { TOKEN: canary });
  if (exists) world.harness.vault.put(app, { OLD: canary });
  return { ...world, secret };
}

const keysIn = (card) => wordsOf(card).match(/(?<=• )\w+/g);

test.each([
  ['{{ .A | default "x" }}{{ index . "B" | default "x" }}', ['A']],
  ['{{ if .A }}{{ .B }}{{ else }}{{ .C }}{{ end }}', ['A', 'B']],
  ['{{ with .A | fromJson }}{{ .B }}{{ end }}{{ or .C .D }}', ['A', 'C']],
  ['{{ if .B }}x{{ end }}{{ .A }}{{ .B }}', ['A', 'B']],
  ['{{`{{year}}/{{ .B }}`}}{{ .A }}', ['A']],
])('a long template with %s needs %j', async (text, keys) => {
  expect(keysIn(await open(templated(text.padEnd(600))).offer())).toEqual(keys);
});

test('the names are asked for if a failing template hides them', async () => {
  const { offer } = open(templated('{{ if eq .OLD "on" }}{{ .A }}{{ end }}'), { exists: true });
  expect((await offer()).actions[0].label).toBe('Name the keys…');
  expect(keysIn(await offer('--needs A'))).toEqual(['A']);
});

test('hidden names aren’t asked for once the spec has synced', async () => {
  const spec = templated('{{ if eq .OLD "on" }}{{ .A }}{{ end }}');
  expect(wordsOf(await open(spec, { exists: true, status: synced }).offer('--needs A'))).toContain(
    'no missing key',
  );
});

describe('with a prefix', () => {
  const spec = templated('{{ .app_SESSION_SECRET }}', [mail, prefixed]);

  test('Vault’s key doesn’t have it', async () => {
    const { offer } = open(spec);
    expect(keysIn(await offer())).toEqual(['SESSION_SECRET']);
    expect(wordsOf(await offer('--needs app_SESSION_SECRET'))).toContain('wouldn’t be read');
  });

  test('a key is recognised by its name in the Secret', async () => {
    const { offer } = open(templated('{{ .app_WIDGET }}', [prefixed], 'N8N_ENCRYPTION_KEY'));
    expect(wordsOf(await offer())).toContain('unless the app has data');
  });

  test('an app that moves in gets no command', () => {
    expect(mappingOf(open(templated('{{ .app_A }}', [prefixed])).secret, () => [])).toBeUndefined();
  });
});

describe('if several paths could hold a key', () => {
  const openShared = () =>
    open(templated('{{ .TOKEN }}{{ .SESSION_SECRET }}', [mail, own]), { exists: true });

  test('Slack asks which', async () => {
    const { offer, press, stored } = openShared();
    const question = await offer();
    expect(question.actions.map(({ label }) => label)).toEqual(['Use kv/home/mail', `Use kv/${app}`]);
    await press(await press(await press(question, `Use kv/${app}`), 'Provide'), 'Yes');
    expect(stored()).toHaveProperty('SESSION_SECRET');
    expect(stored('home/mail')).toEqual({ TOKEN: canary });
  });

  test('a script is asked too', async () => {
    const card = await openShared().harness.ask(`secret new ${app}`, shell);
    expect(card.title).toContain('Which path should hold');
  });

  test('a path that isn’t extracted is refused', async () => {
    expect(wordsOf(await openShared().offer('--into home/other'))).toContain('wouldn’t be read');
  });
});

test.each([
  ['a prefix', templated('{{ .app_SESSION_SECRET }}', [prefixed]), true],
  ['two paths', templated('{{ .SESSION_SECRET }}', [mail, own]), false],
])('a key that a template with %s has synced is lost, not new', async (_, spec, hasCommand) => {
  const { harness, secret, offer } = open(spec, { exists: true, status: synced });
  expect(await hasLostValue({ vault: harness.vault, call }, secret)).toBe(true);
  const text = wordsOf(await inSlack(harness, (await offer(`--into ${app}`)).actions[0].command.line));
  expect(text).toContain('Vault has lost SESSION_SECRET');
  expect(text.includes(' SESSION_SECRET=OUT ')).toBe(hasCommand);
  expectUntouched(harness);
});

describe('a Ready ExternalSecret whose path doesn’t exist', () => {
  const openReady = (deletionPolicy: string, ...others: string[]) =>
    open(
      { ...data(`${app}#SESSION_SECRET`, ...others), target: { deletionPolicy } },
      { status: { ...synced, ready: { status: 'True', reason: 'SecretSynced', message: '' } } },
    );

  test.each([['Merge'], ['Delete', 'home/mail#TOKEN']])(
    'gets a guarded plan if %s may have skipped it',
    async (...args) => {
      const { harness, press } = openReady(...args);
      const status = await harness.ask(`secret status ${app}`);
      expect(wordsOf(status)).not.toMatch(/lost|last copy/);
      const { line } = (await press(status, 'Provide')).actions[0].command;
      expect(wordsOf(await inSlack(harness, line))).toContain('may have lost');
      expectUntouched(harness);
    },
  );

  test('has lost it if Delete would have left no Secret', async () => {
    expect(wordsOf(await openReady('Delete').harness.ask(`secret status ${app}`))).toContain('has lost');
  });
});

test('apps that lack the same path are no crowd', () => {
  const { cluster, view } = openNewApp(['#A']).harness;
  cluster.add(...['a', 'b', 'c', 'd', 'e'].map((name) => waitingSecret(`${name}/web`, ['common#A'])));
  expect(findCrowds(view, findWaitingApps(view)).size).toBe(0);
});

test('a named key isn’t put into one of several new paths on a guess', async () => {
  const { harness, offer } = openNewApp([app]);
  harness.cluster.add(waitingSecret(`${app}-db`, [`${app}-db`]));
  const { actions } = await offer('--needs password');
  expect(actions.map(({ label }) => label)).toEqual([`Use kv/${app}`, `Use kv/${app}-db`]);
});
