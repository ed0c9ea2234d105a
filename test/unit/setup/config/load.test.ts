import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { exampleConfiguration } from '../../../../scripts/describe-configuration.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { Namespace } from '../../../../src/core/names/names.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { permissionNames } from '../../../../src/engine/permissions/permissions.ts';
import { type Environment, loadConfiguration, readConfiguration } from '../../../../src/setup/config/load.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';

const canary = 'xoxb-CANARY-6f1c0d';

const environment: Environment = {
  env: { BOT_TOKEN: 'from-env', EMPTY: '' },
  readFile(path) {
    if (path.includes('missing')) throw new Error(`ENOENT ${canary}`);
    return path.includes('empty') ? '\n' : `from ${path}\n`;
  },
};

const vault = 'vault:\n  address: http://vault:8200\n  auth: { tokenFile: /token }\n';

function read(text: string) {
  return readConfiguration(text, 'chatelaine.yaml', environment);
}

function errorsIn(text: string): readonly string[] {
  try {
    read(text);
  } catch (error) {
    if (!(error instanceof ChatelaineError)) throw error;
    expect(error.code).toBe('config-invalid');
    expect(error.state).toBe('Chatelaine did not start.');
    expect(error.activity).toBe('reading the configuration chatelaine.yaml');
    return error.problem
      .split('\n')
      .slice(1)
      .map((line) => line.trim());
  }
  return [];
}

describe('a valid configuration', () => {
  test('can be the example from the documentation', () => {
    const { configuration, grants } = read(exampleConfiguration());
    expect(configuration.vault.replicas).toHaveLength(3);
    expect(configuration.slack?.commands).toEqual({ secret: '/secret', vault: '/vault' });
    expect(grants).toHaveLength(3);
  });

  test('has the defaults that the reference lists', () => {
    const { configuration } = read(vault);
    expect(configuration).toMatchObject({
      vault: { mount: 'kv', replicas: [], knownAs: [] },
      kubernetes: { namespace: 'chatelaine' },
      grants: [],
      limits: {
        rotationsPerDay: 5,
        pauseSeconds: 30,
        syncSeconds: 60,
        rolloutSeconds: 300,
        settleSeconds: 30,
        watchSeconds: 600,
      },
      operations: { leaseSeconds: 15 },
      log: { level: 'info' },
    });
    expect(configuration.slack).toBeUndefined();
    expect(configuration.web).toBeUndefined();
  });

  test('resolves groups to users in grants, which keep their key and names', () => {
    const { grants } = read(
      `${vault}groups:\n  admins: [U01, U02]\ngrants:\n  - { to: [admins, U03], may: [rotate], namespaces: ['media'] }\n  - { to: ['*'], may: [read], namespaces: ['*'], paths: ['media/**'] }\n`,
    );
    expect(grants[0]).toMatchObject({ key: 'grants[0]', to: ['@admins', 'U03'] });
    expect([...(grants[0]?.actors ?? [])]).toEqual(['U01', 'U02', 'U03']);
    const permissions = permissionsFrom(grants, { secretSync: new FakeCluster(), deployer: new FakeFlux() });
    const actor = { id: 'U02', name: 'x', surface: 'slack' } as const;
    expect(permissions.allows(actor, 'rotate', { namespace: Namespace.parse('media') })).toBe(true);
    expect(permissions.allows(actor, 'rotate', { namespace: Namespace.parse('home') })).toBe(false);
  });

  test('can read secrets from files and variables, trimmed and reloaded on each use', () => {
    let version = 1;
    const loaded = readConfiguration(
      `slack:\n  botToken: { env: BOT_TOKEN }\n  appToken: { file: /app }\n${vault}`,
      'x',
      { ...environment, readFile: (path) => `${path} v${version}\n` },
    );
    const { slack } = loaded.configuration;
    if (slack?.appToken === undefined) throw new Error('no slack');
    expect(loaded.secret(slack.botToken)()).toBe('from-env');
    const app = loaded.secret(slack.appToken);
    expect(app()).toBe('/app v1');
    version = 2;
    expect(app()).toBe('/app v2');
    expect(JSON.stringify(loaded)).not.toContain('from-env');
  });

  test('can use YAML anchors', () => {
    const { grants } = read(
      `${vault}groups: { a: &people [U01] , b: *people }\ngrants: [{ to: [b], may: [read] }]\n`,
    );
    expect([...(grants[0]?.actors ?? [])]).toEqual(['U01']);
  });
});

test('git.people only takes other names than Slack IDs without Slack', () => {
  const git = `${vault}git: { host: gitea, address: https://git.test, repository: a/b, auth: { token: { file: /t } }, people: { ada: [ada] } }\n`;
  expect(read(git).configuration.git?.people).toEqual({ ada: ['ada'] });
  const slack = 'slack: { botToken: { file: /bot }, appToken: { file: /app } }\n';
  expect(errorsIn(git + slack).join()).toContain('git.people.ada must be a Slack user ID');
});

test.each([
  ['{}', 'needs `channel` or `alertmanager`'],
  ['{ alertmanager: { url: "http://a:b@am" } }', 'must not contain a username'],
  ['{ alertmanager: { url: [] } }', 'alerts.alertmanager.url'],
  ['{ alertmanager: { url: "http://am", labels: { severity: low } } }', 'that the bot sets itself'],
  ['{ alertmanager: { url: "http://am", authorization: { file: /empty } } }', 'an empty file'],
])('alerts: %s is refused', (alerts, problem) => {
  expect(errorsIn(`${vault}alerts: ${alerts}\n`).join()).toContain(problem);
});

test.each([
  ['http://secrets.example.org', 'must use https, because people submit secret values to it'],
  ['https://example.org/secrets', 'must be a URL without a path'],
  ['https://me:word@example.org', 'must not contain a username or password'],
])('a one-time page is not offered at %s', (publicUrl, wrong) => {
  const web = `web: { port: 8080, page: { publicUrl: '${publicUrl}' } }`;
  expect(errorsIn(`vault: { address: http://vault:8200, auth: { kubernetes: {} } }\n${web}\n`)).toEqual([
    `line 2: web.page.publicUrl ${wrong}`,
  ]);
});

test.each([
  ['port: 8081', 'web.page.port must be different from web.port'],
  ['port: 8083, metrics: {}', 'web.metrics.port must be different from web.port'],
  ['port: 8080, metrics: { port: 8081 }', 'web.metrics.port must be different from web.page.port'],
])('health, metrics and the one-time page can’t share a port: %s', (ports, wrong) => {
  const web = `web: { ${ports}, page: { publicUrl: 'https://secrets.example.org' } }`;
  expect(errorsIn(`vault: { address: http://vault:8200, auth: { kubernetes: {} } }\n${web}\n`)).toEqual([
    `line 2: ${wrong}`,
  ]);
});

test('two Vault nodes can’t have the same name', () => {
  const twice = 'replicas: [{ name: a, address: http://a:8200 }, { name: a, address: http://b:8200 }]';
  expect(errorsIn(`vault: { address: http://vault:8200, auth: { kubernetes: {} }, ${twice} }\n`)).toEqual([
    'line 1: vault.replicas must not have two nodes with the same name',
  ]);
});

describe('an invalid configuration', () => {
  test('has all its errors reported at once, each with its line and key', () => {
    const text = `slack:
  mode: carrier-pigeon
  botToken: { file: /bot }
  editsPerMinute: lots
  colour: blue
vault:
  address: vault:8200
  mount: ../sys
  auth: none
groups:
  Admins: [U01]
  media: [kim]
grants:
  - to: []
    may: [everything]
limits: { rotationsPerDay: 0 }
surprise: 1
`;
    expect(errorsIn(text)).toEqual([
      'line 2: slack.mode must be one of socket, http',
      'line 4: slack.editsPerMinute must be a number',
      'line 5: slack.colour is not a known key. Valid keys: mode, botToken, appToken, signingSecret, port, commands, quietHours, editsPerMinute, apiUrl',
      'line 7: vault.address must be a URL that starts with http:// or https://',
      'line 8: vault.mount must not contain two dots in a row',
      'line 9: vault.auth must be `kubernetes: { mount, role, tokenFile }` (each key is optional) or `tokenFile: /path`',
      'line 11: groups.Admins is not a valid name. It must start with a lowercase letter and contain only lowercase letters, digits, - and _, such as platform-admins',
      'line 12: groups.media[0] must be a Slack user ID (U…), “*”, “terminal” or “agent”',
      'line 14: grants[0].to must have at least 1 item',
      `line 15: grants[0].may[0] must be one of ${permissionNames.join(', ')}, or a preset: viewer, developer, admin`,
      'line 16: limits.rotationsPerDay must be at least 1',
      expect.stringContaining('line 17: surprise is not a known key'),
    ]);
  });

  test('also has unreadable secrets and unknown names reported at once', () => {
    const text = `slack:
  botToken: { file: /missing }
  appToken: { env: EMPTY }
${vault}grants:
  - to: [admins, U01, constructor, __proto__]
    may: [read]
`;
    expect(errorsIn(text)).toEqual([
      'line 2: slack.botToken refers to a file that can’t be read: unknown I/O error',
      'line 3: slack.appToken refers to an environment variable that is empty or not set',
      'line 8: grants[0].to[0] must be a group name from the groups section, a Slack user ID (U…), “*”, “terminal” or “agent”',
      'line 8: grants[0].to[2] must be a group name from the groups section, a Slack user ID (U…), “*”, “terminal” or “agent”',
      'line 8: grants[0].to[3] must be a group name from the groups section, a Slack user ID (U…), “*”, “terminal” or “agent”',
    ]);
  });

  test.each([
    ['slack:\n  botToken: { file: /bot }\n', 'line 1: slack.appToken is required for mode: socket'],
    [
      'slack:\n  mode: http\n  botToken: { file: /bot }\n',
      'line 1: slack.signingSecret is required for mode: http',
    ],
    [
      'slack:\n  botToken: { file: /empty }\n  appToken: { file: /a }\n',
      'line 2: slack.botToken refers to an empty file',
    ],
    ['kubernetes: { kubeconfig: /a, server: "https://b" }\n', 'kubernetes.server can’t be used together'],
  ])('%j: %s', (text, fault) => {
    expect(errorsIn(`${text}${vault}`).join('\n')).toContain(fault);
  });

  test('is refused if a URL contains credentials', () => {
    const faults = errorsIn(
      `vault:\n  address: http://root:${canary}@vault:8200\n  auth: { tokenFile: /t }\n`,
    );
    expect(faults).toEqual(['line 2: vault.address must not contain a username or password']);
  });

  test.each([
    ['a: "open', 'invalid YAML'],
    ['a: 1\na: 2', 'line 2: invalid YAML: a key appears twice'],
    ['a: 1\n---\nb: 2', 'line 2: the file must contain only one YAML document'],
    ['a: *nobody', 'an alias refers to an anchor that doesn’t exist'],
    ['- 1', 'the file must be a map'],
    ['{}', 'vault is required'],
    ['just text', 'the file must be a map'],
  ])('%j: %s', (text, fault) => {
    expect(errorsIn(text).join('\n')).toContain(fault);
  });

  test('is refused if aliases expand endlessly', () => {
    const lines = Array.from({ length: 20 }, (_, index) => {
      const before = index === 0 ? 'x' : `*a${index - 1}`;
      return `k${index}: &a${index} [${Array.from({ length: 10 }, () => before).join(', ')}]`;
    });
    expect(errorsIn(lines.join('\n'))).toHaveLength(1);
  });

  test('explains how to specify a file if none is found', () => {
    expect(() => loadConfiguration('missing.yaml', environment)).toThrow(
      expect.objectContaining({
        code: 'config-invalid',
        problem: 'unknown I/O error',
        next: expect.stringContaining('--config FILE') as string,
      }) as Error,
    );
  });
});

describe('a secret in the wrong place is never quoted', () => {
  test.each([
    `slack: ${canary}\n${vault}`,
    `slack: { botToken: ${canary}, appToken: ${canary} }\n${vault}`,
    `slack: { botToken: { file: ${canary}-missing }, appToken: { file: /a } }\n${vault}`,
    `slack: { botToken: { env: ${canary} }, appToken: { env: ${canary.replaceAll('-', '_')} } }\n${vault}`,
    `slack: { botToken: { env: ${canary.replaceAll('-', '_')} }, appToken: { file: /a } }\n${vault}`,
    `slack: { botToken: { file: /a, ${canary}: x }, appToken: { file: /a } }\n${vault}`,
    `slack: { ${canary}: x, botToken: { file: /a } }\n${vault}`,
    `slack: { mode: ${canary}, editsPerMinute: ${canary}, port: ${canary}, botToken: { file: /a } }\n${vault}`,
    `slack: { commands: { secret: ${canary} }, botToken: { file: /a } }\n${vault}`,
    `vault: { address: ${canary}, auth: { tokenFile: [${canary}] } }\n`,
    `vault: { address: "http://x", auth: { kubernetes: { ${canary}: x } } }\n`,
    `vault: { address: "http://x", mount: "../${canary}", auth: ${canary} }\n`,
    `${vault}groups: { ${canary}: [U01] }\n`,
    `${vault}groups: { a: [${canary}] }\n`,
    `${vault}groups: { x-${canary.toLowerCase()}: x }\n`,
    `${vault}grants: [{ to: [${canary}], may: [read] }]\n`,
    `${vault}grants: [{ to: [U01], may: [${canary}] }]\n`,
    `${vault}${canary}: 1\n`,
    `${vault}kubernetes: { namespace: ${canary} }\n`,
    canary,
    `a: "${canary}`,
    `a: *${canary}`,
    `a: {${canary}: 1, ${canary}: 2}`,
    `a: !${canary} 1`,
  ])('%j', (text) => {
    try {
      read(text);
    } catch (error) {
      if (!(error instanceof ChatelaineError)) throw error;
      const told = `${inspect(error, { showHidden: true, depth: null })} ${error.message} ${error.stack}`;
      expect(told.toLowerCase()).not.toContain('canary');
      return;
    }
    throw new Error('it was read');
  });
});

test('a terminal command doesn’t need Slack tokens', () => {
  const text = `
slack: { botToken: { env: NO_BOT }, appToken: { env: NO_APP } }
vault: { address: http://127.0.0.1:8200, auth: { tokenFile: /token } }
`;
  const without = { env: {}, readFile: () => '' };
  expect(() => readConfiguration(text, 'chatelaine.yaml', without)).toThrow(
    'slack.botToken refers to an environment variable',
  );
  expect(readConfiguration(text, 'chatelaine.yaml', { ...without, terminal: true }).grants).toEqual([]);
});
