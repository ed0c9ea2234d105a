import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Clock, systemClock } from '../../src/core/clock.ts';
import type { Area, Finding } from '../../src/core/ports/doctor.ts';
import { type Changes, examineAsBot } from './examine-as-bot.ts';
import { paths, prepareWorld } from './kubernetes-world.ts';
import { bot } from './servers/cluster.ts';
import { applyManifests, readManifests } from './servers/manifests.ts';
import { until } from './servers/until.ts';
import {
  type BotFiles,
  policyInForce,
  useCluster,
  type VaultCall,
  vaultCall,
  writeBotFiles,
} from './support.ts';

const manifests = join(import.meta.dirname, '..', '..', 'manifests');
const cluster = useCluster(async ({ adminApi, vault }) => {
  const root = vaultCall(vault.address, vault.rootToken);
  for (const name of ['jellyfin', 'bare']) {
    await root('POST', `kv/data/${name}`, { options: { cas: 0 }, data: { 'api-key': 'first' } });
  }
  await prepareWorld(adminApi);
  // A store that names a ServiceAccount in another namespace is never Ready, and these tests need every store
  // Ready.
  await adminApi.need('DELETE', paths.ownStore);
});

let files: BotFiles;
let policy: string;
let asRoot: VaultCall;

beforeAll(async () => {
  const { vault } = cluster();
  files = await writeBotFiles(cluster());
  policy = await readFile(join(manifests, 'vault', 'chatelaine.hcl'), 'utf8');
  asRoot = vaultCall(vault.address, vault.rootToken);
  await policyInForce(await cluster().apiOf(bot));
});

/** Reapplies the chart's objects of some kinds, like the command that the doctor suggests. */
async function applyAgain(kinds: string): Promise<void> {
  const all = await readManifests(join(manifests, 'chatelaine.yaml'));
  await applyManifests(
    cluster().adminApi,
    all.filter(({ kind }) => kind.includes(kinds)),
  );
}

const examine = (changes: Changes = {}): Promise<readonly Finding[]> =>
  examineAsBot(cluster(), files, changes);

function wrongIn(found: readonly Finding[]): readonly string[] {
  return (
    found
      .filter(({ state }) => state === 'error' || state === 'warning')
      // The OpenBao release that the tests can build is outdated, and the doctor rightly says so.
      .filter(({ what }) => !/^OpenBao \S+ has known vulnerabilities$/.test(what))
      .map(({ state, area, what, evidence }) => `${state}: ${area}: ${what} (${evidence})`)
  );
}

/** Waits for a finding, because servers apply changes with a delay. The finding must include a fix. */
async function expectFound(wanted: RegExp, changes: Changes = {}): Promise<void> {
  let found: readonly Finding[] = [];
  const look = async (): Promise<Finding | undefined> => {
    found = await examine(changes);
    return found.find(({ state, area, what, evidence }) =>
      wanted.test(`${state}: ${area}: ${what} (${evidence})`),
    );
  };
  const seen = await until(look, { what: String(wanted), pollMs: 300 }).catch((error: unknown) => {
    throw new Error(`${String(error)}; found:\n${wrongIn(found).join('\n')}`);
  });
  expect(seen?.fix).toBeDefined();
}

async function expectHealthy(only?: Area): Promise<void> {
  let wrong: readonly string[] = [];
  const look = async (): Promise<boolean> => {
    wrong = wrongIn(await examine({ only }));
    return wrong.length === 0;
  };
  await until(look, { what: 'a healthy installation', pollMs: 300 }).catch((error: unknown) => {
    throw new Error(`${String(error)}; found:\n${wrong.join('\n')}`);
  });
}

/** Breaks something, runs the check, and always repairs it afterwards. */
async function broken(
  harm: () => Promise<unknown>,
  fix: () => Promise<unknown>,
  wanted: RegExp,
): Promise<void> {
  // Inspecting the cluster takes a hundred requests.
  const only = wanted.source.includes(': Vault: ') ? 'Vault' : undefined;
  await harm();
  try {
    await expectFound(wanted, { only });
  } finally {
    await fix();
  }
  await expectHealthy(only);
}

describe('a healthy installation', () => {
  test('has no errors or warnings, and lists what couldn’t be checked', async () => {
    await expectHealthy();
    const found = await examine();
    expect(found.filter(({ state }) => state === 'ok').map(({ what }) => what)).toEqual(
      expect.arrayContaining([
        'the bot can log in',
        'the policy grants everything the bot needs',
        'the policy doesn’t allow reading, replacing or destroying secrets',
        'the ServiceAccount has all required permissions',
        'the ServiceAccount has no extra permissions',
        'the admission policy is enforced for ExternalSecret, Deployment, StatefulSet, DaemonSet, ClusterSecretStore',
        'Leases can be written in chatelaine',
        'the clock on bao-0 is in sync with the bot’s clock',
        'the clock on the API server is in sync with the bot’s clock',
        'external-secrets.io/v1 is served',
        'ClusterSecretStore vault is Ready',
      ]),
    );
    expect(found.filter(({ state }) => state === 'unknown').map(({ what }) => what)).toEqual([
      'whether kv requires check-and-set, and how many versions it keeps',
      'whether the policy limits metadata changes to custom_metadata',
      'whether the audit log records the requester',
      'whether a more privileged role is bound to the same ServiceAccount',
      'who else can write Leases in chatelaine',
      'whether External Secrets has known vulnerabilities',
    ]);
  });

  test('is not changed by the checks, which leave no token behind', async () => {
    const { adminApi } = cluster();
    const all = async (): Promise<unknown> => [
      await adminApi
        .need('GET', '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases')
        .then(({ items }) => items),
      (await adminApi.need('GET', paths.deployment)).metadata.resourceVersion,
      (await asRoot('GET', 'auth/token/accessors?list=true')).body.data.keys.toSorted(),
    ];
    const before = await all();
    await examine();
    expect(await all()).toEqual(before);
  });
});

describe('the Vault policy', () => {
  const write = (text: string) => asRoot('PUT', 'sys/policies/acl/chatelaine', { policy: text });

  test.each<[what: string, change: (text: string) => string, wanted: RegExp]>([
    [
      'lets values be read',
      (text) => text.replace('["create", "patch"]', '["create", "patch", "read"]'),
      /^error: Vault: the bot can read secret values \(kv\/data\/bare: create patch read, kv\/data\/jellyfin/,
    ],
    [
      'lets one value be read',
      (text) => `${text}\npath "kv/data/jellyfin" { capabilities = ["create", "patch", "read"] }`,
      /^error: Vault: the bot can read secret values \(kv\/data\/jellyfin: create patch read\)/,
    ],
    [
      'lets secrets be replaced',
      (text) => text.replace('["create", "patch"]', '["create", "patch", "update"]'),
      /^error: Vault: the bot can replace or delete entire secrets/,
    ],
    [
      'lacks patch',
      (text) => text.replace('["create", "patch"]', '["create"]'),
      /^error: Vault: the policy lacks patch on kv\/data \(kv\/data\/bare, kv\/data\/jellyfin\)/,
    ],
    [
      'lacks the names of properties',
      (text) => text.replace(/path "kv\/subkeys[^}]+\}/, ''),
      /^error: Vault: the policy lacks read on kv\/subkeys/,
    ],
    [
      'is meant for other paths',
      (text) => text.replaceAll('kv/', 'other/'),
      /^error: Vault: the policy doesn’t cover any path/,
    ],
    [
      'leaves some paths out',
      (text) => text.replaceAll('/*"', '/jelly*"'),
      /^warning: Vault: 1 of 2 paths .* outside the policy.*kv\/bare/,
    ],
    [
      'lets metadata be removed',
      (text) => text.replace('["read", "list", "patch"]', '["read", "list", "patch", "delete"]'),
      /^error: Vault: the bot can change metadata other than custom_metadata/,
    ],
    [
      'lets versions be destroyed',
      (text) => `${text}\npath "kv/destroy/*" { capabilities = ["update"] }`,
      /^error: Vault: the bot can undelete or destroy versions/,
    ],
    [
      'lets policies be written',
      (text) => `${text}\npath "sys/policies/*" { capabilities = ["update"] }`,
      /^error: Vault: the bot can reconfigure Vault.*sys\/policies/,
    ],
    [
      'is of an older version',
      (text) => text.replace(/path "sys\/capabilities-self"[^}]+\}/, ''),
      /^warning: Vault: the policy doesn’t match this version/,
    ],
  ])('%s', (_what, change, wanted) => {
    expect(change(policy)).not.toBe(policy);
    return broken(
      () => write(change(policy)),
      () => write(policy),
      wanted,
    );
  });
});

describe('the Vault login is flagged if it', () => {
  const role = {
    bound_service_account_names: 'chatelaine',
    bound_service_account_namespaces: 'chatelaine',
    audience: 'vault',
    token_policies: 'chatelaine',
    token_no_default_policy: true,
    token_ttl: '15m',
    token_max_ttl: '8h',
  };
  const writeRole = (changes: object) =>
    asRoot('POST', 'auth/kubernetes/role/chatelaine', { ...role, ...changes });

  test('names a missing role', () =>
    expectFound(
      /^error: Vault: the bot can't log in: the Vault role likely doesn’t exist \(auth\/kubernetes, role nobody\)/,
      {
        vault: { auth: { kubernetes: { role: 'nobody', tokenFile: files.vaultToken } } },
      },
    ));

  test('has a token for another audience', async () => {
    const tokenFile = join(cluster().folder, 'token-for-others');
    await writeFile(tokenFile, await cluster().tokenOf(bot, 'somebody-else'));
    await expectFound(
      /^error: Vault: the bot can't log in: .*\(the token has the subject system:serviceaccount:chatelaine:chatelaine and the audience somebody-else\)/,
      { vault: { auth: { kubernetes: { tokenFile } } } },
    );
  });

  test('is for another account', () =>
    broken(
      () => writeRole({ bound_service_account_names: 'other' }),
      () => writeRole({}),
      /^error: Vault: the bot can't log in/,
    ));

  test('grants more than one policy', () =>
    broken(
      () => writeRole({ token_policies: 'chatelaine,external-secrets', token_no_default_policy: false }),
      () => writeRole({}),
      /^error: Vault: the bot can read secret values/,
    ));

  test('grants the default policy', () =>
    broken(
      () => writeRole({ token_no_default_policy: false }),
      () => writeRole({}),
      /^warning: Vault: the token has the “default” policy/,
    ));

  test('uses the root token', async () => {
    const tokenFile = join(cluster().folder, 'root-token');
    await writeFile(tokenFile, 'root-token-of-the-test');
    await asRoot('POST', 'auth/token/create', { id: 'root-token-of-the-test' });
    await expectFound(/^error: Vault: the bot uses a root token/, { vault: { auth: { tokenFile } } });
  });

  test('uses an unreachable address', () =>
    expectFound(/^error: Vault: Vault refused the connection/, { vault: { address: 'http://127.0.0.1:9' } }));
});

describe('the admission policy is flagged if it', () => {
  const base = '/apis/admissionregistration.k8s.io/v1';
  const name = 'chatelaine-annotations-only';
  const binding = `${base}/validatingadmissionpolicybindings/${name}`;
  const wanted =
    /^error: Kubernetes: the admission policy is not enforced for ExternalSecret, Deployment, StatefulSet, DaemonSet/;
  const fix = () => applyAgain('ValidatingAdmissionPolicy');

  test('has no binding', () => broken(() => cluster().adminApi.need('DELETE', binding), fix, wanted));
  test('is missing', () =>
    broken(
      () => cluster().adminApi.need('DELETE', `${base}/validatingadmissionpolicies/${name}`),
      fix,
      wanted,
    ));
  test('only warns', () => {
    const act = (action: string) =>
      cluster().adminApi.patch('merge', binding, { spec: { validationActions: [action] } });
    return broken(
      () => act('Warn'),
      () => act('Deny'),
      wanted,
    );
  });
});

describe('the cluster permissions are flagged if they', () => {
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  const fix = () => applyAgain('Role');
  const role = `${rbac}/clusterroles/chatelaine`;

  async function withRule(rule: object, wanted: RegExp): Promise<void> {
    const { adminApi } = cluster();
    const { rules } = await adminApi.need('GET', role);
    await broken(() => adminApi.patch('merge', role, { rules: [...rules, rule] }), fix, wanted);
  }

  test.each<[what: string, rule: object, wanted: RegExp]>([
    [
      'Secrets',
      { apiGroups: [''], resources: ['secrets'], verbs: ['get', 'list'] },
      /^error: Kubernetes: .* expose Secrets.*\(get secrets \(everywhere\), list secrets \(everywhere\)\)/,
    ],
    [
      'everything',
      { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
      /^error: Kubernetes: .* expose Secrets.*\* \*\.\*/,
    ],
    [
      'pods',
      { apiGroups: [''], resources: ['pods'], verbs: ['create'] },
      /^error: .*create pods \(everywhere\)/,
    ],
    [
      'tokens',
      { apiGroups: [''], resources: ['serviceaccounts/token'], verbs: ['create'] },
      /^error: .*create serviceaccounts\/token/,
    ],
    [
      'other accounts',
      { apiGroups: [''], resources: ['users', 'groups'], verbs: ['impersonate'] },
      /^error: .*impersonate users/,
    ],
    [
      'roles',
      { apiGroups: ['rbac.authorization.k8s.io'], resources: ['clusterroles'], verbs: ['bind', 'escalate'] },
      /^error: .*escalate clusterroles/,
    ],
    [
      'ConfigMaps',
      { apiGroups: [''], resources: ['configmaps'], verbs: ['get'] },
      /^warning: Kubernetes: .* doesn’t need \(get configmaps \(everywhere\)\)/,
    ],
  ])('include %s', (_what, rule, wanted) => withRule(rule, wanted));

  test('include Secrets in a single namespace', async () => {
    const { adminApi } = cluster();
    const inMedia = `${rbac}/namespaces/media`;
    await adminApi.need('POST', `${inMedia}/roles`, {
      metadata: { name: 'leak' },
      rules: [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }],
    });
    const bind = () =>
      adminApi.need('POST', `${inMedia}/rolebindings`, {
        metadata: { name: 'leak' },
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'leak' },
        subjects: [{ kind: 'ServiceAccount', ...bot }],
      });
    await broken(
      bind,
      () => adminApi.need('DELETE', `${inMedia}/rolebindings/leak`),
      /^error: .*get secrets \(in media\)/,
    );
  });

  test('omit Leases', () =>
    broken(
      () => cluster().adminApi.need('DELETE', `${rbac}/namespaces/chatelaine/rolebindings/chatelaine`),
      fix,
      /^error: Kubernetes: the bot can’t write Leases in the chatelaine namespace/,
    ));

  test('omit syncs', async () => {
    const { adminApi } = cluster();
    const { rules } = await adminApi.need('GET', role);
    const less = rules.map((rule: { resources: string[]; verbs: string[] }) =>
      rule.resources.includes('externalsecrets') ? { ...rule, verbs: ['get', 'list', 'watch'] } : rule,
    );
    await broken(
      () => adminApi.patch('merge', role, { rules: less }),
      fix,
      /^error: Kubernetes: the ServiceAccount is missing .*\(patch externalsecrets\)/,
    );
  });

  test('belong to another account', async () => {
    const tokenFile = join(cluster().folder, 'token-of-another');
    await writeFile(tokenFile, await cluster().tokenOf({ namespace: 'chatelaine', name: 'default' }));
    await expectFound(/^warning: Kubernetes: the bot isn’t using the ServiceAccount .*chatelaine:default/, {
      kubernetes: { tokenFile },
    });
    await expectFound(/^error: Kubernetes: the ServiceAccount is missing required permissions/, {
      kubernetes: { tokenFile },
    });
  });

  test('can’t be checked because the token is invalid', async () => {
    const tokenFile = join(cluster().folder, 'no-token');
    await writeFile(tokenFile, 'no-token-at-all');
    await expectFound(/^error: Kubernetes: the API server rejected the bot’s token/, {
      kubernetes: { tokenFile },
    });
  });

  test('can’t be checked because the API server is unreachable', () =>
    expectFound(/^error: Kubernetes: the API server refused the connection/, {
      kubernetes: { server: 'https://127.0.0.1:9' },
    }));
});

describe('External Secrets is flagged if it', () => {
  const patchStore = (vault: object) =>
    cluster().adminApi.patch('merge', paths.store, { spec: { provider: { vault } } });
  const kubernetes = (role: string) => ({ auth: { kubernetes: { role } } });
  const fix = () =>
    patchStore({ server: cluster().vault.address, path: 'kv', ...kubernetes('external-secrets') });

  test('reads another server', () =>
    broken(
      () => patchStore({ server: 'http://127.0.0.1:9' }),
      fix,
      /^error: External Secrets: no store reads the mount.*127\.0\.0\.1:9, mount kv/,
    ));
  test('reads another mount', () =>
    broken(
      () => patchStore({ path: 'other' }),
      fix,
      /^error: External Secrets: no store reads the mount.*mount other/,
    ));
  test('logs in with a missing role', () =>
    broken(
      () => patchStore(kubernetes('nobody')),
      fix,
      /^error: External Secrets: ClusterSecretStore vault is not Ready.*role nobody/,
    ));
  test('logs in with the bot’s role', () =>
    broken(
      () => patchStore(kubernetes('chatelaine')),
      fix,
      /^error: External Secrets: ClusterSecretStore vault logs in with the bot’s own role/,
    ));

  test('is only served in another API version', async () => {
    const { adminApi } = cluster();
    const path =
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/externalsecrets.external-secrets.io';
    const [v1] = (await adminApi.need('GET', path)).spec.versions;
    const serve = (isV1: boolean) => {
      const older = { ...v1, name: 'v1beta1', served: !isV1, storage: false };
      return adminApi.patch('merge', path, { spec: { versions: [{ ...v1, served: isV1 }, older] } });
    };
    await broken(
      () => serve(false),
      () => serve(true),
      /^error: External Secrets: external-secrets\.io\/v1 is not served for externalsecrets/,
    );
  });
});

describe('other checks', () => {
  test('report clock skew', async () => {
    const ahead: Clock = { ...systemClock, now: () => Date.now() + 10 * 60_000 };
    const found = wrongIn(await examine({ clock: ahead }));
    expect(found).toContainEqual(
      expect.stringMatching(
        /^error: Vault: the clock on bao-0 is (?:9|10) min (?:\d+ s )?behind the bot’s clock/,
      ),
    );
    expect(found).toContainEqual(expect.stringMatching(/^error: Kubernetes: the clock on the API server is/));
  });

  test('report grants for missing namespaces and grants for everyone', async () => {
    const grants = [{ to: ['*'], may: ['rotate'], namespaces: ['media', 'no-such'] }];
    const found = wrongIn(await examine({ grants }));
    expect(found).toEqual([
      expect.stringContaining(
        'grants[0] gives powerful permissions (rotate) to every full member of the Slack workspace',
      ),
      expect.stringContaining('grants refer to namespaces that don’t exist (grants[0]: no-such)'),
      expect.stringContaining('grants[0] doesn’t list any Vault paths, so its users can’t change any secret'),
    ]);
  });

  test('report that the bot’s namespace is missing', () =>
    expectFound(/^error: Kubernetes: the bot can’t write Leases in the elsewhere namespace/, {
      kubernetes: { namespace: 'elsewhere' },
    }));

  // This test runs last, because the in-memory Vault stays sealed.
  test('report a sealed Vault', async () => {
    await asRoot('PUT', 'sys/seal');
    await expectFound(/^error: Vault: no Vault node is active/);
    await expectFound(/^error: Vault: bao-0 is sealed/);
  });
});
