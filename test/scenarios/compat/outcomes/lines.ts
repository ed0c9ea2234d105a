/*
 * The command lines whose outcomes are frozen, as scripts write them. They run in this order in the world of world.ts.
 * Add lines, but never change or remove one. A line must not rely on an earlier one, which a release may refuse, and
 * a path can be written only five times.
 */

export const hexId = '4bf92f3577b34da6a3ce929d0e0e4736';

export const uuid = '3f2504e0-4f89-41d3-9a0c-0305e82c3301';

export const ulid = '01hqz3k8v7m2n4p6r8t0w2y4a6';

const queries = [
  'secret list',
  'secret ls media --overdue --failing',
  `secret list tenant-${hexId}`,
  `secret list ${uuid}`,
  'secret status Media/Jellyfin/',
  'secret status kv/home/plex',
  'secret status network/envoy-gateway',
  'secret status home/mealie',
  `secret status tenant-${hexId}/api`,
  `secret status kv/accounts/${hexId}`,
  `secret get ${uuid}/api`,
  `secret history preview-${ulid}`,
  'secret uses shop/settings oauth2ClientID v1.2_key',
  `secret uses shop/tenants ${hexId}`,
  'secret activity --since 2024-02-29',
  'secret activity --by U0ADA0001 --since "2 days ago"',
  'vault status',
  'vault unseal vault-1',
];

const rotations = [
  'secret rotate jellyfin --kind hex --length 64 --reason "INC-20481, see https://status.example.org/i/8f3k2j9d0s7a6h5g4f3d2s1a"',
  `secret rotate shop/settings token --reason "request ${hexId}, deploy 9fceb02d0ae598e95dc970b74767f19372d61af8"`,
  `secret rotate shop/settings token --reason "run ${uuid} on 2026-03-01T02:00:00Z (Zoë’s café)"`,
  'secret rotate shop/settings token --reason "Slack message p1709258400123456, file F06Mx9QkR2vLp7Zt"',
  'secret rotate shop/settings oauth2ClientID v1.2_key --confirm --no-overlap --no-regenerate',
  'secret rotate shop/flags token --location vault-only --path shop/flags --restart',
  'secret rotate shop/flags token --no-restart --kind=password --alphabet=symbols --length=48',
  'secret rotate shop/flags unclassified --location vault-only',
  'secret rotate shop/flags token --location shared',
  `secret rotate tenant-${hexId}/api token --path accounts/${hexId}`,
  `secret rotate shop/tenants ${hexId}`,
  `secret rotate shop/tenants ${uuid}`,
  'secret rotate shop/dsn saved-symbols',
  'secret rotate shop/dsn plain --alphabet symbols',
  'secret rotate shop/dsn plain --kind base64',
  'secret rotate network/external-dns api-token --kind digits',
  'secret rotate home/paperless db-password --location shared',
  'secret rotate home/miniflux --no-overlap',
  'secret rotate home/mixed mixed --path home/mixed',
  'secret rotate home/reports',
  'secret rotate home/wallabag --no-overlap',
  'secret rotate home/ledger',
  'secret rotate network/envoy-gateway --reason "key on an old laptop"',
  'secret rotate media/*',
  `secret rotate ${uuid}/* --confirm`,
  `secret rotate media/radarr,preview-${ulid}/preview-${ulid} --confirm --before 2024-01-01`,
  'secret sync media/sonarr --no-restart',
  `secret sync tenant-${hexId}/api --restart`,
];

const leaks = [
  'secret leaked home/plex --confirm --reason "key AKIAIOSFODNN7EXAMPLE was in a public repository"',
  `secret leaked accounts/${hexId} --confirm`,
  `secret leaked preview-${ulid} --confirm --location vault-only`,
  'secret leaked network/external-dns --confirm',
  'secret leaked network/cloudflared --confirm',
];

const policies = [
  'secret policy shop/settings first --location shared --no-auto',
  'secret policy shop/settings second --location external --confirm --no-shared-database --path shop/settings',
  'secret policy shop/settings third --every "12 weeks" --no-auto',
  'secret policy shop/settings fourth every 1y',
  'secret policy shop/settings token --every never --no-auto',
  'secret policy shop/settings token --location vault-only --shared-database',
  `secret policy shop/tenants ${uuid} --every 90d`,
  `secret policy tenant-${hexId}/api --every 2160h`,
  'secret policy home/miniflux --every 30d',
];

const pullRequests = [
  `secret new media/jellyseerr api-key --reason "ticket ${hexId}"`,
  'secret new media/bazarr api-key backup01 Stripe2 202403 --kind hex --length 32',
  `secret new media/tenant-${ulid} token`,
  `secret new media/webhooks ${uuid}`,
  `secret new network/bucket --category certificate --dns ${hexId}.example.org --mount kv`,
  'secret adopt home/mealie password --overlap --user mealie --database paperless-db',
  `secret remove media/tautulli --confirm --path media/tautulli --reason "replaced, see ${hexId}"`,
];

/** A freeze would stop the other lines, so the world lifts it. */
const incidents = [
  `secret freeze --reason "trace ${hexId}"`,
  `secret freeze tenant-${hexId} --reason migration`,
  `secret freeze accounts/${hexId} --reason "restoring postgres://app:swordfish@db/app"`,
  'secret freeze media/** --reason "until 18:00 UTC, 100% of the pods"',
  `vault confirm restore-drill --note "snapshot 2026-03-01_0200.snap"`,
];

const singleKeysAndMounts = [
  'secret leaked media/sonarr SONARR_API_KEY --confirm',
  `secret leaked shop/tenants --key ${uuid} --confirm`,
  'secret rotate home/home-assistant recorder-key --rereads',
  'secret policy home/home-assistant --no-rereads',
];

const unreadPathsAndKinds = [
  'secret list --unread',
  'secret todo --kind key-removed',
  'secret todo --kind placeholder',
];

const references = [
  'secret todo --kind key-missing',
  'secret new media/sonarr --copy --from-secret sonarr-old',
];

/** The names of a Secret and a Vault path stand for their ExternalSecret. */
const otherNames = [
  'secret status home/home-assistant-secret',
  'secret status kv/data/home/plex',
  'secret history kv/data/shop/flags',
  'secret sync home-assistant-secret --no-restart',
];

const sourcesAndFiles = [
  'secret new media/lidarr api-key --source api-key=generate --location vault-only',
  'secret new media/readarr DB_PORT --source DB_PORT=enter',
  'secret status deployment/jellyfin',
  'secret status talos/talsecret.sops.yaml',
  'secret leaked talos/talsecret.sops.yaml --confirm',
];

export const outcomeLines: readonly string[] = [
  ...queries,
  ...leaks,
  ...rotations,
  ...policies,
  ...pullRequests,
  ...incidents,
  ...singleKeysAndMounts,
  ...unreadPathsAndKinds,
  ...references,
  ...otherNames,
  ...sourcesAndFiles,
];

/** They run in the world of `startDefaultsWorld`. The other lines for Gitea rely on its `policy` line. */
export const linesWithDefaults: readonly string[] = [
  'secret rotate shop/login password',
  'secret rotate shop/* --confirm',
  'secret leaked shop/login --confirm',
  'secret policy git/gitea GITEA_ADMIN_PASSWORD --location vault-only --confirm',
  'secret rotate git/gitea GITEA_ADMIN_PASSWORD',
  'secret sync git/gitea',
  'secret leaked git/gitea --confirm',
];

/** Its app usually starts at once, and this time takes longer than Slack would wait. */
export const slowStartLine = 'secret rotate home/home-assistant recorder-key --restart';
