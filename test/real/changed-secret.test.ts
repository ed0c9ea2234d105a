import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Received } from '../../playground/http-stand-in.ts';
import { people } from '../../playground/slack/seed.ts';
import { findLeaks, type Place } from '../scenarios/bot/find-leaks.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { type BotSite, keepReplicas } from './bot-world.ts';
import { bringByHand, bringByPage, pageLinkIn } from './bring-value.ts';
import { type Asker, askIn, type Follow } from './follow-cards.ts';
import {
  allOfGit,
  appFiles,
  appsFolder,
  type GitopsCluster,
  gitopsServers,
  giveFluxAgeKey,
  type Homelab,
  readsByName,
  readsWhole,
  seedHomelab,
  startGitopsSite,
} from './gitops-world.ts';
import { everywhere } from './look-everywhere.ts';
import { type NotedValues, noteValues } from './note-values.ts';
import { commandsIn, type PersonWithSops, startNewUser } from './person-with-sops.ts';
import { bot, startCluster } from './servers/cluster.ts';
import { readyOf } from './servers/flux-folder.ts';
import { whyNot } from './servers/locate.ts';
import { type AgeKey, encrypt } from './servers/sops.ts';
import { until } from './servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';
import { approveAndMerge, expectStory, throughReview } from './through-review.ts';

/*
 * Tests pull requests that change existing secrets: editing a SOPS file, adding a user-provided key, and
 * removing a template line. Only Slack is simulated.
 */

const missing = await whyNot('gitea');
const objects = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';

let cluster: GitopsCluster;
let homelab: Homelab;
let bundle: Bundle;
let site: BotSite;
let asker: Asker;
let noted: NotedValues;
let key: AgeKey;
const replicas = keepReplicas();
const transcript: Received[] = [];
/** The responses of the one-time page. */
const pages: string[] = [];

const secretFile = (name: string): string => `${appsFolder}/${name}/app/secret.sops.yaml`;

/** The decrypted file, as an editor would show it. */
function secretText(name: string, values: Readonly<Record<string, string>>): string {
  const lines = Object.entries(values).map(([property, value]) => `  ${property}: ${value}\n`);
  return `apiVersion: v1\nkind: Secret\nmetadata:\n  name: ${name}\ntype: Opaque\nstringData:\n${lines.join('')}`;
}

async function seed(): Promise<void> {
  const { adminApi, vault, folder } = cluster;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const planted = {
    maintainerr: { 'api-key': 'CANARY-5b1e-maintainerr' },
    kavita: { 'api-key': 'CANARY-83d2-kavita' },
    plex: { claim: 'CANARY-7a1b-plex-claim', 'old-token': 'CANARY-e91b-plex-old' },
  };
  for (const [name, data] of Object.entries(planted)) {
    const { status } = await asRoot('POST', `kv/data/media/${name}`, { options: { cas: 0 }, data });
    expect(status).toBe(200);
  }
  const given = await giveFluxAgeKey(cluster);
  key = given;
  const encrypted = (name: string, values: Readonly<Record<string, string>>): Promise<string> =>
    encrypt(folder, key.recipient, secretText(name, values));
  const lines = { API_KEY: '{{ index . "api-key" }}' };
  const plex = { PLEX_CLAIM: '{{ .claim }}', PLEX_OLD: '{{ index . "old-token" }}' };
  homelab = await seedHomelab(cluster, {
    files: {
      ...given.files,
      ...appFiles('unpackerr', { 'secret.sops.yaml': await encrypted('unpackerr', before.unpackerr) }),
      ...appFiles('tautulli', { 'secret.sops.yaml': await encrypted('tautulli', before.tautulli) }),
      ...appFiles('maintainerr', { 'externalsecret.yaml': readsByName('maintainerr', ['api-key']) }),
      ...appFiles('board', { 'externalsecret.yaml': readsWhole('board', { path: 'maintainerr' }) }),
      ...appFiles('kavita', { 'externalsecret.yaml': readsWhole('kavita', { lines }) }),
      ...appFiles('plex', { 'externalsecret.yaml': readsWhole('plex', { lines: plex }) }),
    },
    spec: given.spec,
  });
  for (const name of ['maintainerr', 'board', 'kavita', 'plex']) {
    const isMade = async (): Promise<boolean> => (await noted.keysOf(`${name}-secret`)).length > 0;
    await until(isMade, { what: `the Secret of ${name}` });
  }
}

/** The initial contents of the encrypted files. */
const before = {
  unpackerr: { token: 'CANARY-1f60-unpackerr', kept: 'CANARY-b3c9-unpackerr' },
  tautulli: { token: 'CANARY-90cc-tautulli' },
};

beforeAll(async () => {
  if (missing !== false) return;
  const building = buildBundle();
  cluster = await startCluster(gitopsServers);
  bundle = await building;
  noted = noteValues(cluster);
  await seed();
  await policyInForce(await cluster.apiOf(bot));
  site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle,
    record: (received) => void transcript.push(received),
    configuration: {
      grants: [
        { to: [people.requester], may: ['read', 'propose', 'remove'], namespaces: ['media'] },
        { to: [people.requester], may: ['set'], namespaces: ['media'], paths: ['media/**'] },
      ],
      // No bot dies in these tests, so don't let a slow one on a busy machine count as dead.
      operations: { leaseSeconds: 15 },
    },
  });
  asker = askIn(site.slack, replicas.output);
  await replicas.start(site);
});
beforeEach(({ skip }) => skip(missing !== false, String(missing)));
afterAll(async () => {
  await site?.close();
  await bundle?.remove();
  await cluster?.stop();
});

describe('an existing encrypted file', () => {
  interface Begun {
    readonly card: Follow;
    /** The commands from the message. */
    readonly commands: readonly [string, string, string];
    readonly branch: string;
    readonly person: PersonWithSops;
  }

  async function begin(name: string, keys: string): Promise<Begun> {
    const card = await asker.ask(`/secret new media/${name} ${keys} --category bootstrap`);
    const told = commandsIn(await card(/waiting for someone to edit the file/));
    const [branching = '', editing = '', pushing = '', ...more] = told;
    expect(more).toEqual([]);
    const person = await startNewUser({
      folder: join(cluster.folder, `desk-${name}`),
      repository: homelab.repository,
      account: cluster.gitea.admin,
      key,
    });
    const branch = /switch -c (\S+) /.exec(branching)?.[1] ?? '';
    return { card, commands: [branching, editing, pushing], branch, person };
  }

  test('is edited with the suggested commands, and tracked from the user’s pull request until it is live', async () => {
    const after = {
      ...before.unpackerr,
      token: 'CANARY-c7a4-unpackerr',
      'webhook-token': 'CANARY-0e5d-unpackerr',
    };
    for (const value of [before.unpackerr.token, ...Object.values(after)])
      noted.note('media/unpackerr', value);
    const { card, commands, branch, person } = await begin('unpackerr', 'token webhook-token');
    expect(commands[1]).toBe(`sops edit ${secretFile('unpackerr')}`);
    for (const command of commands) await person.type(command, secretText('unpackerr', after));
    await card(/: open the pull request/);
    expect(await noted.inSecret('unpackerr', 'token')).toBe(before.unpackerr.token);
    const number = await homelab.owner.open(branch, 'Change two of them');
    const turns = await throughReview(homelab, card);
    expect(turns.number).toBe(number);
    expectStory(turns, {
      change: 'Change “token” and webhook-token in media/unpackerr',
      outcome: '“token” and webhook-token in media/unpackerr have been updated',
      seen: 'the applied file has new ciphertext',
    });
    expect(await noted.keysOf('unpackerr')).toEqual(['kept', 'token', 'webhook-token']);
    for (const [property, value] of Object.entries(after)) {
      expect(await noted.inSecret('unpackerr', property)).toBe(value);
    }
  });

  /** The number of times that the bot has polled a pull request. */
  const looks = (number: number): number =>
    transcript.filter(({ server, url }) => server === 'gitea' && url.endsWith(`/pulls/${number}`)).length;

  async function lookedAgain(number: number): Promise<void> {
    const then = looks(number);
    // Wait for the poll in progress and one more.
    await until(async () => looks(number) > then + 1, { what: 'the bot to have looked again' });
  }

  test('is reported as exposed if pushed in plaintext, and approvals don’t count until it is fixed', async () => {
    const exposed = 'CANARY-6d02-exposed';
    const after = 'CANARY-4e17-tautulli';
    const path = secretFile('tautulli');
    noted.note('media/tautulli, exposed', exposed, 'git objects');
    for (const value of [before.tautulli.token, after]) noted.note('media/tautulli', value);
    const { card, commands, branch, person } = await begin('tautulli', 'token');
    const [branching, editing, pushing] = commands;
    await person.type(branching);
    await person.type(`printf "${exposed}\\004" | ${editing}`);
    await person.type(`sops decrypt --in-place ${path}`);
    await person.type(pushing);
    const pushed = await card(/^🟠.*: open the pull request/);
    expect(pushed).toContain('If a value was pushed in plaintext, treat it as leaked');
    const number = await homelab.owner.open(branch, 'Change one');
    expect(await card(/^🟠.*don’t merge the pull request/)).toContain('treat it as leaked');

    await homelab.reviewer.review(number, 'approve');
    await lookedAgain(number);
    expect(await card(/don’t merge the pull request/)).toContain('treat it as leaked');

    await person.type(`sops encrypt --in-place ${path}`);
    await person.type(`printf "${after}\\004" | ${editing}`);
    await person.type(pushing);
    await card(/^⏳.*waiting for approval/);
    const { live } = await throughReview(homelab, card);
    expect(live).toMatch(/^✅ “token” in media\/tautulli has been updated/);
    expect(live).toContain('treat it as leaked');
    expect(await noted.inSecret('tautulli', 'token')).toBe(after);
  });
});

describe('a key with a user-provided value', () => {
  /** The key is proposed, approved and merged without a value. Flux applies it before anyone provides one. */
  async function merged(
    name: string,
    ...keys: readonly string[]
  ): Promise<{ readonly card: Follow; readonly commit: string }> {
    const [words, names] = [keys.join(' '), keys.join(', ')];
    const card = await asker.ask(`/secret new media/${name} ${words} --category application --kind typed`);
    expect(await card(/waiting for approval/)).toContain(
      `ask you to enter ${names}, then write ${names} to kv/media/${name}`,
    );
    const { commit } = await approveAndMerge(homelab, card);
    expect(await card(/^⏳ \S+ needs (?:a value|values) for /)).toContain(
      `/secret set media/${name} ${words}`,
    );
    expect(await card(/merged, waiting for Flux|needs a value for|needs values for/)).toContain(
      `… waiting for someone to enter ${names}`,
    );
    await homelab.applied.reconcile();
    return { card, commit };
  }

  test('is requested after the merge, and delivered from the one-time page to every reader of the path', async () => {
    const typed = 'CANARY-7e "&<ä>-02b1';
    const { card, commit } = await merged('maintainerr', 'smtp-password');
    const fails = async (): Promise<boolean> =>
      readyOf(await cluster.adminApi.need('GET', `${objects}/maintainerr`))?.status === 'False';
    await until(fails, { what: 'External Secrets to miss the property' });
    expect(await noted.keysOf('maintainerr-secret')).toEqual(['api-key']);

    const shown = await asker.ask('/secret set media/maintainerr smtp-password');
    const url = pageLinkIn(await shown(/Enter smtp-password in media\/maintainerr/));
    const set = asker.followNext();
    const said = await bringByPage(url, typed);
    pages.push(said.opened, said.given);
    expect(said.given).toContain('smtp-password in media/maintainerr was written as v2');
    expect(await set(/^(?:✅|🟠|🔴)/u)).toContain(
      '✅ Set smtp-password in media/maintainerr\n  Synced v2 to media/board and media/maintainerr.',
    );
    const live = await card(/^(?:✅|🟠|🔴)/u);
    expect(live).toMatch(/^✅ smtp-password in media\/maintainerr has been added/);
    expect(live).toContain(`as ${commit}`);
    expect(live).toContain('✓ smtp-password was entered, and kv/media/maintainerr is now at v2');
    expect(live).toContain('✓ media/maintainerr has v2');
    expect(live).toContain('media/board syncs every key in kv/media/maintainerr');
    expect(await noted.inVault('maintainerr', 'smtp-password', 2)).toBe(typed);
    const apiKey = await noted.inVault('maintainerr', 'api-key', 2);
    for (const secret of ['maintainerr-secret', 'board-secret']) {
      expect(await noted.inSecret(secret, 'smtp-password')).toBe(typed);
      expect(await noted.inSecret(secret, 'api-key')).toBe(apiKey);
    }
  });

  test('is added to a template with the suggested command if there is no one-time page', async () => {
    const typed = { 'smtp-user': 'CANARY-9c4a -user', 'smtp-password': 'CANARY-bao  "$V" \\n ä-1d9f' };
    await replicas.replace(site, { page: false });
    const { card, commit } = await merged('kavita', ...Object.keys(typed));
    const isEmpty = async (): Promise<boolean> =>
      (await noted.keysOf('kavita-secret')).includes('smtp-password');
    await until(isEmpty, { what: 'the template to be filled in without the property' });
    expect(await noted.inSecret('kavita-secret', 'smtp-password')).toBe('');
    expect(await card(/needs values for/)).toContain(
      'smtp-password will be empty in the Secret until someone enters its value',
    );

    const set = await asker.ask('/secret set media/kavita smtp-user smtp-password');
    const asked = await set(/Setting smtp-user and smtp-password in media\/kavita/);
    await bringByHand(cluster, asked, Object.values(typed));
    const ended = await set(/^(?:✅|🟠|🔴)/u);
    expect(ended).toContain(
      '✅ Set smtp-user and smtp-password in media/kavita\n  Synced v2 to media/kavita.',
    );
    expect(ended).toContain('✓ detected v2 in Vault, replacing v1');
    const live = await card(/^(?:✅|🟠|🔴)/u);
    expect(live).toMatch(/^✅ smtp-user and smtp-password in media\/kavita have been added/);
    expect(live).toContain(`as ${commit}`);
    expect(live).toContain('✓ smtp-user, smtp-password were entered, and kv/media/kavita is now at v2');
    for (const [property, value] of Object.entries(typed)) {
      expect(await noted.inVault('kavita', property, 2)).toBe(value);
      expect(await noted.inSecret('kavita-secret', property)).toBe(value);
    }
    expect(await noted.inSecret('kavita-secret', 'API_KEY')).toBe(
      await noted.inVault('kavita', 'api-key', 2),
    );
  });
});

test('removes a key from the template of an ExternalSecret that reads a whole path', async () => {
  const [claim, old] = [await noted.inVault('plex', 'claim'), await noted.inVault('plex', 'old-token')];
  expect(await noted.inSecret('plex-secret', 'PLEX_OLD')).toBe(old);
  const card = await asker.ask('/secret remove media/plex old-token --confirm');
  const turns = await throughReview(homelab, card);
  expectStory(turns, {
    change: 'Remove old-token from media/plex',
    outcome: 'old-token in media/plex has been removed',
    seen: 'ExternalSecret media/plex rendered its Secret from a template without old-token',
  });
  expect(await noted.keysOf('plex-secret')).toEqual(['PLEX_CLAIM']);
  expect(await noted.inSecret('plex-secret', 'PLEX_CLAIM')).toBe(claim);
  // The key stays in Vault with the other keys.
  expect(await noted.inVault('plex', 'old-token')).toBe(old);
});

test('leaks no value to Git, Slack or a log', async () => {
  const seen = await everywhere({
    cluster,
    slack: site.slack,
    output: replicas.output(),
    transcript,
    names: ['maintainerr', 'kavita', 'plex'],
    gitToken: cluster.gitea.bot.token,
  });
  const page = { at: 'the one-time page', text: pages.join('\n') };
  const places: readonly Place[] = [...seen, page, ...(await allOfGit(cluster, homelab))];
  expect(findLeaks(noted.all, places)).toEqual([]);
  expect(places.filter(({ at }) => at.startsWith('pull request'))).toHaveLength(5);
  expect(noted.all).toHaveLength(15);
  // The plaintext value is found where it was pushed, which shows that the search works.
  const anywhere = noted.all.map(({ name, value }) => ({ name, value }));
  const git = places.filter(({ at }) => at.startsWith('git'));
  expect(new Set(findLeaks(anywhere, git).map(({ name }) => name))).toEqual(
    new Set(['media/tautulli, exposed']),
  );
});
