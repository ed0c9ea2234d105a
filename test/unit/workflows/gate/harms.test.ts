/** Crosses what a change can do with every command that could do it. The same harm gets the same question. */

import { randomBytes } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { createEncrypter } from '../../../../src/adapters/clients/sops/write-secret.ts';
import type { PlanAction } from '../../../../src/core/plan.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { isReadOnly } from '../../../../src/interfaces/dispatcher/command.ts';
import { rules } from '../../../../src/workflows/gate/rules.ts';
import { surprises } from '../../../../src/workflows/gate/surprises.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, clock } from '../../../support/harness.ts';
import { agent, send } from './send.ts';
import { app, openWorld, type Route, routes, situations, type World } from './world.ts';

interface Way extends Route {
  readonly arrange?: (world: World) => unknown;
}

/** The app also uses the Secret media/plex-file, which is a SOPS file. */
async function addSopsFile({ gitHost, cluster, flux, key }: World): Promise<void> {
  const folder = `kubernetes/apps/${app}/app`;
  const [file, list] = [`${folder}/secret.sops.yaml`, `${folder}/kustomization.yaml`];
  const encrypter = createEncrypter({ random: randomBytes, clock });
  const rule = encrypter.ruleFor({ path: '.sops.yaml', text: gitHost.fileAt('main', '.sops.yaml') }, file);
  const values = new Map([[key, new SecretValue(canary)]]);
  const secret = { name: 'plex-file', type: 'Opaque', labels: {}, values, substituted: false };
  gitHost.put(file, await encrypter.encryptSecret(secret, rule));
  gitHost.put(list, `${gitHost.fileAt('main', list)}  - ./secret.sops.yaml\n`);
  const unit = flux.sight.kustomizations.find(({ path }) => path === folder);
  unit.inventory.push({ group: '', kind: 'Secret', ...objectName(`${app}-file`) });
  for (const each of cluster.workloads.filter(({ secret }) => secret === 'plex'))
    cluster.run(each.workload, 'plex-file');
}

function valuesIn(vault: World['vault']): object {
  return Object.fromEntries(vault.secrets.get(app).versions.at(-1));
}

function addSecondKeyToGit({ gitHost }: World): void {
  const file = `kubernetes/apps/${app}/app/externalsecret.yaml`;
  const entry = `    - secretKey: id\n      remoteRef:\n        key: kv/data/${app}\n        property: id\n`;
  gitHost.put(file, gitHost.fileAt('main', file) + entry);
}

const ways: Readonly<Record<string, Way>> = {
  ...routes,
  'sync without flags': {
    line: `sync ${app}`,
    arrange: ({ vault }) => vault.overwrite(app, { ...valuesIn(vault), id: 'k8' }),
  },
  'merge of an added key': { line: `new ${app} JWT_SECRET --source JWT_SECRET=generate` },
  'merge of a removed key': { line: `remove ${app} id`, arrange: addSecondKeyToGit },
  'removal of a secret': { line: `remove ${app}` },
  'SOPS value, generated': { line: `rotate ${app}-file KEY --length 40`, arrange: addSopsFile },
  'SOPS value, entered': { line: `set ${app}-file KEY`, waits: 'page', arrange: addSopsFile },
  'mark-revoked': {
    line: `revoked ${app} id`,
    async arrange({ ask }) {
      await ask(`secret policy ${app} id --location external`);
      await ask(`secret leaked ${app} id --confirm`);
    },
  },
};

/** The commands that change something, but neither a value, a version nor a pod. */
const harmless: Readonly<Record<string, string>> = {
  'secret adopt': 'Its pull request changes a database, and no Secret.',
  'secret accept': 'It confirms a pull request’s edit, whose added keys pass the gate as `new` does.',
  'secret policy': 'It only saves metadata. The schedule that it starts has its own column.',
  'secret classify': 'It only saves metadata.',
  'secret dismiss': 'It only closes an item.',
  'secret lease': 'It creates temporary credentials for a person.',
  'secret freeze': 'It only stops changes.',
  'secret thaw': 'Whatever it lets continue passes the gate itself.',
  'vault snapshot': 'It only reads Vault.',
  'vault confirm': 'It only saves a record.',
};

/** Why a way can't do a harm. Its plan must have none of the harm's `steps`. */
type Reasons = Readonly<Record<string, RegExp>>;

interface Harm {
  readonly key?: string;
  readonly arrange: (world: World) => unknown;
  readonly steps: readonly PlanAction[];
  /** The findings that ask about it. */
  readonly findings: readonly string[];
  /** A way that is refused, or that leaves the key out, says this instead. */
  readonly refusal?: RegExp;
  /** Set if the plan only has to name this, because it is what the person asked for. */
  readonly names?: string;
  readonly cannot: Reasons;
  /** The ways that have such a step, and still can't do it. */
  readonly unaffected?: Reasons;
}

function changeApp({ cluster }: World, change: object): void {
  for (const { workload: each } of cluster.workloads) if (each.name === 'plex') Object.assign(each, change);
}

/** Reloader restarts the app for any change to its Secret, so that every way can restart it. */
const reloaded = { restartedBy: { who: 'reloader' } };

/** Replaces the history of the app's path with ten versions, which is Vault's default limit. */
function rewrite({ vault }: World, versionOf: (version: number, values: object) => object): void {
  const entry = vault.store.entry(app);
  const values = entry ? valuesIn(vault) : { id: 'k7' };
  const { 'chatelaine-proven': _proven, ...custom } = entry?.custom ?? {};
  if (entry) vault.store.remove(app, 'setup');
  vault.put(app, versionOf(1, values), custom, 1);
  for (let version = 2; version <= 10; version += 1) vault.overwrite(app, versionOf(version, values));
}

const restartsNothing: Reasons = {
  'It only saves metadata.': /mark-revoked/,
  'It deletes the Secret, which restarts nothing.': /removal of a secret/,
};

const writesNoVersion: Reasons = {
  'It only saves metadata.': /mark-revoked/,
  'It only delivers what Vault has.': /^sync|^revoke/,
  'Vault keeps no versions of database credentials.': /static role|dynamic role|user pair/,
  'It only changes Git, and deletes a path that nothing reads.': /^merge of a removed|^removal/,
};

const harms: Readonly<Record<string, Harm>> = {
  'takes a key that someone removed from a pod': {
    arrange(world) {
      situations.removedOtherKey(world);
      changeApp(world, reloaded);
    },
    steps: ['restart'],
    findings: ['removed-other-key', 'removed-key'],
    cannot: { ...restartsNothing, 'Its pod waits for the Secret, and has no key to lose.': /^first values/ },
    unaffected: { 'Its restarts are those of a sync, which stops at the gate by itself.': /^copy/ },
  },
  'removes a key from Vault that an app reads': {
    arrange({ vault }) {
      if (vault.store.entry(app))
        vault.overwrite(app, {
          ...valuesIn(vault),
          ADDED: canary,
        });
    },
    steps: ['restore'],
    findings: ['removes-key'],
    cannot: { 'Only an undo replaces a whole path. Any other write is a patch.': /^(?!undo)/ },
  },
  'replaces a protected key': {
    key: 'N8N_ENCRYPTION_KEY',
    arrange(world) {
      const { vault, key } = world;
      if (!vault.store.entry(app)) return situations.lastCopy(world);
      vault.store.entry(app).custom['chatelaine-encryption-keys'] = `${key}=yes`;
      return vault.overwrite(app, { [key]: 'replaced by hand', id: 'k7' });
    },
    steps: ['write', 'restore', 'write-after-merge'],
    findings: ['key-caution', 'reverts-encryption-key', 'encryption-key-lost'],
    refusal: /encryption key/,
    cannot: writesNoVersion,
    unaffected: {
      'It writes another key.': /^merge of an added/,
      'That is how a person puts a lost value back.': /^set a missing/,
    },
  },
  'drops the last version of a removed key': {
    arrange(world) {
      rewrite(world, (version, values) => (version === 1 ? { ...values, SMTP_PASSWORD: canary } : values));
      world.cluster.add(externalSecret('media/mailer', [app]));
      world.cluster.run(workload('media/mailer'));
    },
    steps: ['write', 'restore', 'write-after-merge'],
    findings: ['drops-working-version', 'drops-version'],
    cannot: { ...writesNoVersion, 'Git keeps every version of a file.': /^SOPS/ },
  },
  'restarts Vault': {
    arrange: (world) => changeApp(world, { ...reloaded, isVaultServer: true }),
    steps: ['restart'],
    findings: ['read-by-vault'],
    cannot: restartsNothing,
  },
  'restarts another app': {
    arrange: ({ cluster }) => cluster.run(workload('media/neighbour', reloaded), 'plex'),
    steps: ['restart'],
    findings: [],
    names: 'media/neighbour',
    cannot: restartsNothing,
  },
};

/** The questions that aren't about one of these harms, and the table that tries them instead. */
const otherQuestions = {
  'routes.test.ts tries each guard on every route': [
    'generated-over-running',
    'running-values',
    'replaced-secret',
    'value-lost',
    'data-lost',
    'restarts-last-copies',
    'restarts-moving-app',
    'destroyed-version',
    'key-not-delivered',
    'merged-secret',
    'secret-without-workload',
    'rebuilt-vault',
    'former-path',
    'old-data',
  ],
  'unanswered.test.ts has the checks that got no answer': [
    'data-unchecked',
    'baseline-unanswered',
    'keys-unchecked',
    'last-copies-unchecked',
    'pods-unlisted',
    'former-paths-unchecked',
  ],
  'one-rule.test.ts has those that only one kind of step or flag can raise': [
    'restores-leak',
    'restores-invalid',
    'no-way-back',
    'drops-encryption-key',
    'deletes-needed-version',
    'password-hash',
    'first-start-password',
    'half-of-tls-pair',
    'same-login',
    'server-not-restarted',
    'restarts-anyway',
    'other-clusters',
    'undeliverable',
  ],
};

test('every command that changes something has a way, or a reason', () => {
  const tried = Object.values(ways).flatMap(({ line }) => (line ? `secret ${line.split(' ')[0]}` : []));
  const changing = commands.filter((each) => each.writes || !isReadOnly(each)).map(({ name }) => name);
  expect([...new Set(tried), ...Object.keys(harmless)].toSorted()).toEqual(changing.toSorted());
});

test('every question belongs to a harm, or to another table', () => {
  const questions = Object.entries({ ...rules, ...surprises }).filter(([, { is }]) => is !== 'remark');
  const placed = [...Object.values(harms).map(({ findings }) => findings), ...Object.values(otherQuestions)];
  expect(placed.flat().toSorted()).toEqual(questions.map(([code]) => code).toSorted());
});

function reasonFor(name: string, reasons: Reasons = {}): string | undefined {
  return Object.entries(reasons).find(([, names]) => names.test(name))?.[0];
}

describe.each(Object.entries(harms))('a change that %s', (_, harm) => {
  async function open(way: Way) {
    const world = await openWorld(way, harm.key);
    await harm.arrange(world);
    await way.arrange?.(world);
    return { world, line: way.line && (await world.line()) };
  }

  const cells = Object.entries(ways)
    .filter(([name]) => reasonFor(name, harm.unaffected) === undefined)
    .map(([name, way]) => ({ name, way, reason: reasonFor(name, harm.cannot) }));
  const commandCells = cells.filter(({ way }) => way.line !== undefined);
  const possible = commandCells.filter(({ reason }) => reason === undefined);

  test.for(commandCells.filter(({ reason }) => reason))('can’t be $name: $reason', async ({ way }) => {
    const { world, line } = await open(way);
    const { result } = await send(world, `${line} --dry-run`, admin);
    expect(result.plan?.steps.filter(({ action }) => harm.steps.includes(action)) ?? []).toEqual([]);
  });

  if (harm.names !== undefined) {
    test.for(possible)('is named by the plan of $name, and by its preview', async ({ way }) => {
      const { world, line } = await open(way);
      expect((await send(world, `${line} --dry-run`, admin)).text).toContain(harm.names);
      vi.spyOn(world.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
      const { result, text } = await send(world, line, admin);
      if (result.plan !== undefined) expect(text).toContain(harm.names);
    });
    return;
  }

  test.for(possible)('stops $name, whatever flag a script or an agent passes', async ({ name, way }) => {
    const { world, line } = await open(way);
    const takesConfirm = 'confirm' in world.read(line).command.args.shape && !line.includes('--confirm');
    const before = world.effects();
    // A leak is recorded, and its batch then holds the rotation back.
    if (name !== 'leaked')
      vi.spyOn(world.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
    const { result, text, hasActed } = await send(world, takesConfirm ? `${line} --confirm` : line);
    if (name !== 'leaked') {
      const isAsked = harm.findings.some((code) => result.plan?.findings?.includes(code));
      expect(isAsked || (result.plan === undefined && harm.refusal?.test(text) === true), text).toBe(true);
      expect(hasActed, text).toBe(false);
      const answer = result.plan ? ` --plan ${result.plan.id}` : '';
      vi.spyOn(world.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
      expect((await send(world, `${line}${answer}`, agent)).hasActed).toBe(false);
    }
    expect(world.effects(), text).toBe(before);
  });

  if (reasonFor('schedule', harm.cannot) === undefined)
    test('is skipped by the schedule', async () => {
      const { world } = await open(ways['schedule']);
      const before = world.effects();
      await world.night();
      expect(world.effects(), world.lastText()).toBe(before);
    });
});
