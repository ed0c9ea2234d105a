/*
 * Uses every kind of operation and record once. Freezing a release stores what this leaves behind, and the tests run
 * it again on the current code. Only add to it: the samples of earlier releases depend on these names.
 */
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import { addExternalSecret } from './apps.ts';
import { ada, eventually, type Installation, robin } from './installation.ts';
import { journalOf, roleOf } from './leases.ts';
import { deleteSecret, setMetadata } from './restore.ts';

/** The pull requests that `startWork` leaves open, by number. */
export const pullRequests = {
  newSecret: 1,
  newKey: 2,
  removal: 3,
  certificate: 4,
  adoption: 5,
  encrypted: 6,
};

/** The Vault paths whose metadata `startWork` writes. */
export const pathsWithMetadata: readonly string[] = [
  'media/jellyfin',
  'home/homarr',
  'home/home-assistant',
  'home/paperless',
  'home/wallabag',
  'network/cloudflared',
];

/** Leaves open pull requests, policies, a freeze, incidents and a one-time link, whose path it returns. */
export async function startWork(installation: Installation): Promise<string> {
  const { vault, slack } = installation.world;
  const run = (line: string, user = ada): Promise<void> => runOrThrow(installation, line, user);
  await run('/secret rotate media/radarr RADARR_API_KEY --kind hex --length 40 --reason frozen', robin);

  await run('/secret new media/jellyseerr api-key --kind hex --length 44 --reason frozen', robin);
  await run('/secret new media/prowlarr EXTRA_KEY', robin);
  await run('/secret remove media/tautulli --confirm', robin);
  await run('/secret new network/web --category certificate --dns web.example.org');
  await run('/secret adopt home/home-assistant recorder-key --user hass', robin);
  await run('/secret new home/restic password --category bootstrap', robin);
  await run('/secret new home/homarr deploy --kind ssh --path home/homarr', robin);
  await mergeAndApply(installation, 7);
  await run('/secret remove home/plex --confirm', robin);
  await mergeAndApply(installation, 8);

  await run('/secret rotate media/jellyfin api-key --kind hex --length 48', robin);
  await run('/secret policy media/jellyfin api-key --every 91d --auto');
  await run('/secret policy home/home-assistant every 83d');
  await run('/secret policy home/home-assistant mqtt-password --location shared');
  await run('/secret rotate home/paperless db-password');
  await run('/secret rotate home/miniflux');
  await run('/secret policy home/miniflux every 47d');
  await run('/secret sync home/wallabag --restart');
  await run('/secret rotate home/wallabag');
  await run('/secret rotate home/reports');
  await run('/secret rotate network/envoy-gateway');
  await run('/secret leaked media/sonarr --confirm');
  await run('/vault confirm age-key --note in-the-safe');
  await installation.send('/secret lease database/readonly --for 1h --reason invoices', robin);
  await eventually('the access request', () => hasJournal(installation, 'access'));
  await installation.enterValue(
    await requestLink(installation, 'network/external-dns api-token'),
    'throw-away',
  );
  await eventually('the entered value', () => hasJournal(installation, 'set', 'closed'));
  await run('/secret status media/jellyfin');
  await run('/secret freeze database --reason over-already');
  await run('/secret thaw database');
  await run('/secret freeze observability --reason grafana-is-moving');
  // These two only ask a question, with buttons.
  await run('/secret remove media/sonarr');
  await setMetadata(installation.world, 'home/mealie', {});
  await run('/secret rotate home/mealie session-key');
  const link = await requestLink(installation, 'network/cloudflared tunnel-token');
  slack.openHome(ada);
  vault.seal('vault-2');
  await eventually('the alert to be posted and recorded', () => {
    const alert = installation.messages().find(({ text }) => text.includes('vault-2'));
    return alert !== undefined && JSON.stringify(installation.leases()).includes(alert.ts);
  });
  return link;
}

/** Runs the operations that would change what `startWork` left behind. */
export async function finishWork(installation: Installation): Promise<void> {
  const { vault } = installation.world;
  vault.unseal('vault-2');
  await runOrThrow(installation, '/vault snapshot', ada);
  await installation.resultOf('the undo', async () => {
    await installation.send('/secret undo media/radarr --version 2');
    await eventually('the undo to wait for a person', () => hasJournal(installation, 'set-by-hand'));
    vault.write('radarr', vault.read('radarr', 2)?.data ?? {}, 'ada');
  });
  await mergeAndApply(installation, pullRequests.adoption);
  await mergeAndApply(installation, pullRequests.encrypted);
  // A backup's password protects data, so this asks first.
  await installation.runAnyway('/secret rotate home/restic --kind hex', robin);
  await installation.approveAndMerge(installation.world.gitHost.pulls().length);
  await eventually('the replaced file', () => hasJournal(installation, 'replace-file', 'closed'));
}

/** Call it last, because its pull request is never applied. Returns the Vault paths whose metadata records the work. */
export async function leaveWorkOpen(installation: Installation): Promise<readonly string[]> {
  await leaveLeaksOpen(installation);
  await leaveKeyUnread(installation);
  return ['home/archive', 'home/attic', 'home/cellar', 'sonarr'];
}

/**
 * No workload uses the first leaked value, so its replacement needs a confirmation. The second one is deleted, and
 * another key may contain the third.
 */
async function leaveLeaksOpen(installation: Installation): Promise<void> {
  const { world } = installation;
  const keysByName = { archive: ['token'], attic: ['token'], cellar: ['REDIS_PASSWORD', 'REDIS_URL'] };
  for (const [name, keys] of Object.entries(keysByName)) {
    const key = `home/${name}`;
    world.vault.write(key, Object.fromEntries(keys.map((each) => [each, 'throw-away'])), 'ada');
    await setMetadata(world, key, { 'chatelaine-locations': `${keys[0]}=vault-only` });
    addExternalSecret(world, name, {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key } }],
    });
    await eventually(key, () => world.kubernetes.object('Secret', 'home', name) !== undefined);
  }
  await installation.run('/secret leaked home/archive --confirm');
  await deleteSecret(world, 'home/attic');
  await installation.run('/secret leaked home/attic --confirm');
  await installation.run('/secret leaked home/cellar REDIS_PASSWORD --confirm');
  for (const path of ['home/archive', 'home/cellar'])
    await untilStored(installation, path, 'chatelaine-leak-holds');
  await untilStored(installation, 'home/attic', 'chatelaine-leaked-unlisted');
}

/** Merges a new key while Flux is suspended, so that its ExternalSecret doesn't read it. */
async function leaveKeyUnread(installation: Installation): Promise<void> {
  const { kubernetes, gitHost } = installation.world;
  const flux = kubernetes.object('Kustomization', 'media', 'sonarr') as KubeObject;
  await runOrThrow(installation, '/secret new media/sonarr UNREAD_KEY', robin);
  kubernetes.put({ ...flux, spec: { ...flux.spec, suspend: true } });
  await installation.approveAndMerge(gitHost.pulls().length);
  await untilStored(installation, 'sonarr', 'chatelaine-added');
}

function untilStored({ world }: Installation, path: string, entry: string): Promise<void> {
  return eventually(`${entry} at ${path}`, () => entry in world.vault.custom(path));
}

export async function runOrThrow(installation: Installation, line: string, user: string): Promise<void> {
  const { outcome, errorCode } = await installation.run(line, user);
  if (outcome === 'failure') throw new Error(`${line} failed with the error code ${errorCode}`);
}

function journalsOf(installation: Installation, kind: string, phase?: string): readonly string[] {
  const journals = installation.leases().filter((lease) => roleOf(lease) === 'journal');
  return journals
    .filter(
      (lease) =>
        journalOf(lease).kind === kind && (phase ?? journalOf(lease).phase) === journalOf(lease).phase,
    )
    .map(({ metadata }) => metadata.name);
}

function hasJournal(installation: Installation, kind: string, phase?: string): boolean {
  return journalsOf(installation, kind, phase).length > 0;
}

export async function mergeAndApply(installation: Installation, pullRequest: number): Promise<void> {
  const applied = (): readonly string[] => journalsOf(installation, 'apply', 'closed');
  const before = applied();
  await installation.approveAndMerge(pullRequest);
  await eventually(`#${pullRequest} to be applied`, () => applied().some((name) => !before.includes(name)));
}

export async function requestLink(installation: Installation, target: string): Promise<string> {
  const links = (): readonly string[] =>
    JSON.stringify(installation.messages()).match(/\/value\/[\w-]{43}/g) ?? [];
  const before = links();
  const find = (): string | undefined => links().find((link) => !before.includes(link));
  await runOrThrow(installation, `/secret set ${target}`, ada);
  await eventually(`the link for ${target}`, () => find() !== undefined);
  return find() ?? '';
}
