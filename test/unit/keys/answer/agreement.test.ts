/** No two commands disagree about a key. The secrets have the shapes that are common in public GitOps repositories. */

import { describe, expect, test } from 'vitest';
import { chooseSources } from '../../../../src/features/pull-requests/new-command/sources.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { app, openNewApp } from '../../features/first-values/new-app.ts';

/** An image, and the keys of its secret. */
const secrets = [
  [
    'example/gateway',
    'GATEWAY_ENCRYPTION_KEY GATEWAY_PROVIDERS GATEWAY_CLOUD_AUTH_TOKENS GATEWAY_INVITE_TOKEN',
  ],
  ['example/notebook', 'APP_SECRET JWT_SECRET SESSION_SECRET INVITE_TOKEN_SECRET ANON_KEY SERVICE_ROLE_KEY'],
  [
    'example/notebook',
    'EC_SIGNING_KEY HMAC_KEY JWT_SIGNING_KEY OIDC_CLIENT_ID OIDC_CLIENT_SECRET MCP_API_KEY',
  ],
  ['example/notebook', 'POSTGRES_USER POSTGRES_PASS POSTGRES_SUPER_PASS SMTP_PASS DASHBOARD_PASSWORD'],
  ['example/notebook', 'S3_ACCESS_KEY S3_SECRET_KEY AGE_PUBLIC_KEY access_key_id secret_access_key'],
  ['example/notebook', 'db_name db_database db_main_db db_username db_password admin_password jwt_secret'],
  ['example/notebook', 'username password profile mtime key secret community htpasswd adminPassword'],
  ['example/notebook', 'api-key api_token node1-token node1-secret access_key secret_key EDGE_DNS'],
  ['example/notebook', 'OPENAI_API_KEY VAULT_TOKEN CLOUDFLARE_DNS_TOKEN OP_CONNECT_TOKEN MAPTILER_TOKEN'],
  ['example/notebook', 'UNIFI_API_KEY JELLYFIN_API_KEY NAS_API_TOKEN POLLER_KEY IMMICH_ALBUM_TOOL_API_KEY'],
  ['example/notebook', 'HASS_METRICS_API_KEY METRICS_VAULT_TOKEN RUNNER_CI_TOKEN RUNNER_CI_UUID'],
  ['example/notebook', 'discord-webhook-url MONITOR_HEARTBEAT_URL webui_password_pbkdf2'],
  ['example/notebook', 'GITHUB_WEBHOOK_TOKEN CLIENT_ID PRIVATE_KEY'],
  ['example/notebook', 'SIGNING_PRIVATE_KEY SIGNING_PUBLIC_KEY'],
  ['example/notebook', 'admin_password admin_password_hash'],
  ['example/notebook', 'TIMEZONE COURIER_API_TOKEN SMTP_PASSWORD SMTP_HOST'],
  ['twentycrm/twenty', 'APP_SECRET'],
  ['gitroomhq/postiz-app', 'JWT_SECRET'],
  ['fireflyiii/core', 'APP_KEY CRON_API_TOKEN'],
  ['karakeep-app/karakeep', 'MEILI_MASTER_KEY NEXTAUTH_SECRET'],
  ['paperless-ngx/paperless-ngx', 'PAPERLESS_API_TOKEN PAPERLESS_SECRET_KEY PAPERLESS_DBPASS'],
  [
    'vaultwarden/server',
    'ADMIN_TOKEN VAULTWARDEN_ADMIN_TOKEN_PHC VAULTWARDEN_INSTALLATION_ID VAULTWARDEN_INSTALLATION_KEY',
  ],
  ['forgejo/forgejo', 'OAUTH2_JWT_SECRET SECURITY_INTERNAL_TOKEN SECURITY_SECRET_KEY'],
  ['goauthentik/server', 'AUTHENTIK_SECRET_KEY'],
  ['grafana/grafana-image-renderer', 'AUTH_TOKEN'],
  ['searxng/searxng', 'SEARXNG_SECRET'],
  ['home-operations/sonarr', 'SONARR__AUTH__APIKEY SONARR__API_KEY'],
  ['home-operations/sabnzbd', 'SABNZBD__API_KEY'],
] as const;

/** A database operator manages the user of each key with this name. */
const operated = 'db_password';

function open(image: string, keys: readonly string[], key: string) {
  const harness = openHarness({ page: true });
  const overdue = {
    'chatelaine-every': `${key}=30d`,
    'chatelaine-rotated': `${key}=2020-01-01T00:00:00Z|U1`,
  };
  harness.vault.put(app, Object.fromEntries(keys.map((each) => [each, canary])), overdue, 1);
  harness.cluster.add(
    externalSecret(
      app,
      keys.map((each) => `${app}#${each}`),
    ),
  );
  harness.cluster.run(workload(app, { images: [image] }));
  const reader = { namespace: 'home', name: 'notebook' };
  const user = { kind: 'Cluster', user: 'notebook', operator: 'CloudNativePG', server: 'PostgreSQL' };
  if (key === operated)
    harness.cluster.databases.push({ ...reader, ...user, reader, password: [key], username: [] });
  let deliveries = 0;
  async function inSlack(line: string) {
    deliveries += 1;
    const { card, operationCard } = await harness.dispatcher.run({
      ...harness.read(line),
      actor: admin,
      replyTo: { surface: 'slack' },
      deliveryId: `slack-${deliveries}`,
      signal: new AbortController().signal,
    });
    return card ?? operationCard!;
  }
  const read = async (line: string) => wordsOf(await harness.ask(line));
  /** Presses the first button each time, and names how that ends. */
  async function follow(first: string): Promise<string> {
    let [next, last]: [string | undefined, string] = [first, first];
    for (let presses = 0; next !== undefined && presses < 4; presses += 1) {
      if (next.startsWith('secret set')) return 'entered';
      last = next;
      next = (await inSlack(next)).actions?.[0]?.command.line;
      if (harness.vault.secrets.get(app)!.versions.at(-1)!.get(key) !== canary) return 'generated';
    }
    return /encryption-key|--every never/.test(last) ? 'kept' : `stuck at ${last}`;
  }
  return { harness, read, follow };
}

function endingOf(classified: string): string {
  if (/restart|at its server/.test(classified)) return 'generated';
  return classified.includes('never rotate') ? 'kept' : 'entered';
}

function lineAbout(text: string, start: string): string {
  return text.split('\n').find((line) => line.includes(start)) ?? '';
}

describe.each(secrets)('%s', (image, names) => {
  const keys = names.split(' ');

  test.each(keys)('%s', async (key) => {
    const { harness, read, follow } = open(image, keys, key);
    const classified = lineAbout(await read(`secret classify ${app}`), `${app}/${key}:`);
    const ending = endingOf(classified);
    const vendor = /with a value from (.+?)(?: \(can be tested\))?$/.exec(classified)?.[1];
    const leaked = () => read(`secret leaked ${app} --key ${key}`);
    const isOperated = classified.includes('at its server');

    expect((await read(`secret uses ${app} ${key}`)).includes('would update'), 'uses').toBe(isOperated);
    expect(isOperated, 'classify').toBe(key === operated);
    expect(/revoke it at (.+) now/.exec(await leaked())?.[1], 'leaked').toBe(vendor);
    if (vendor !== undefined) expect(await read(`secret rotate ${app} ${key}`), 'rotate').toContain(vendor);

    // Nobody has answered yet, so each command has only the guess.
    const asked = await read(`secret rotate ${app} ${key} --dry-run`);
    const guess = /looks like (?:a setting|a value from|a login|a password hash)/.exec(asked)?.[0];
    const advice = await read(`secret policy ${app} ${key} --every 9d --auto --dry-run`);
    const preview = shownText(await harness.ask(`secret leaked ${app} --key ${key}`));
    if (ending !== 'generated') expect.soft(advice, 'policy offers').not.toContain('--location vault-only');
    if (guess !== undefined) {
      expect.soft(advice, 'policy says').toContain(guess);
      expect
        .soft(preview.replace('A third party issued', 'looks like a value from'), 'leaked says')
        .toContain(guess);
    }
    if (guess?.endsWith('setting')) expect.soft(preview, 'leaked says').not.toContain('revoke');
    if (guess !== undefined && !guess.endsWith('login')) {
      expect.soft(preview, 'leaked offers').not.toContain('Vault-only');
      const request = { target: app, category: 'application' };
      const { sources } = chooseSources(
        { actor: { surface: 'slack' } },
        [key],
        { kind: 'password' },
        request,
      );
      expect.soft(sources[0].by, 'new').toBe('person');
    }

    expect(await open(image, keys, key).follow(`secret todo ${app}`), 'todo').toBe(ending);
    expect(await follow(`secret rotate ${app} ${key}`), 'rotate').toBe(ending);

    // The buttons have saved the answer.
    expect((await leaked()).includes('Chatelaine will replace'), 'leaked').toBe(ending === 'generated');
    const reply = await harness.ask(`secret policy ${app} ${key} --every 9d --auto`);
    // A schedule for an API key asks about the clients that keep it.
    const anyway = /cuts off the clients/.test(shownText(reply))
      ? reply.actions.find(({ command }) => 'plan' in command.args)
      : undefined;
    const scheduled = anyway ? await harness.ask(anyway.command) : reply;
    expect(scheduled.state === 'success', 'policy').toBe(ending === 'generated');

    // An app that is new takes any value for its database's password, or for one that it stores at its first start.
    const { offer } = openNewApp(
      keys.map((each) => `#${each}`),
      { pods: { images: [image] } },
    );
    const first = lineAbout(wordsOf(await offer()), `• ${key}:`);
    if (vendor !== undefined) expect(first, 'first values').toContain(vendor);
    if (ending === 'generated' && !isOperated) expect(first, 'first values').toContain('will be generated');
    expect(first.includes('data from before'), 'first values').toBe(ending === 'kept');
  });
});
