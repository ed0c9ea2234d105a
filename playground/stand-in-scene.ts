/** Sets up the default playground scene, in which every server is a mock. */

import { pageOnLoopback } from './configuration.ts';
import { standInHost } from './git-host/stand-in-website.ts';
import { type JsonObject, type Manifest, valueAt } from './kubernetes/api/kube-object.ts';
import { type PagePanel, type PageSwitch, type PanelRow, slackPanel, slackSwitches } from './page/panels.ts';
import { externalSecretRows, type Scene, workloadKinds, workloadRows } from './scene.ts';
import { startWorld, type World, type WorldOptions } from './world.ts';

/** Starts a scene of mocks, which needs nothing but Node. */
export async function openStandInScene(options: WorldOptions): Promise<Scene> {
  const world = await startWorld({
    ...options,
    configuration: { ...(await pageOnLoopback()), ...options.configuration },
  });
  await addLoginsInTurn(world);
  // Record what a first `/secret sync home/wallabag --restart` would have verified: every workload uses login a.
  const lastRotation = world.vault.database.credentials('wallabag-a')?.['last_vault_rotation'];
  const known = ['a', '7f3a9c2e', new Date().toISOString(), lastRotation, 'proven'].join('|');
  await setActiveLogin(world, 'a', 'home/wallabag', { 'chatelaine-login': known });
  const { slack, gitHost, config, env } = world;
  return {
    slack,
    git: standInHost(gitHost),
    config,
    env,
    panels: panelsOf(world),
    switches: switchesOf(world),
    close: () => world.close(),
  };
}

/** Returns the panels that the page shows next to the conversation. They never contain secret values. */
function panelsOf(world: World): readonly PagePanel[] {
  const { kubernetes } = world;
  return [
    { id: 'replicas', title: 'Vault', rows: () => replicaRows(world) },
    { id: 'access', title: 'Access by /secret lease', rows: () => accessRows(world) },
    { id: 'secrets', title: 'Secrets in Vault', rows: () => secretRows(world) },
    {
      id: 'external-secrets',
      title: 'ExternalSecrets',
      rows: () => externalSecretRows(kubernetes.objects('ExternalSecret')),
    },
    {
      id: 'workloads',
      title: 'Workloads',
      rows: () => workloadRows(workloadKinds.flatMap((kind) => kubernetes.objects(kind))),
    },
    slackPanel(world.slack),
  ];
}

function replicaRows({ vault }: World): readonly PanelRow[] {
  const sealed = vault.sealed();
  return vault.replicas.map(({ name }) => {
    const isSealed = sealed.includes(name);
    return {
      id: name,
      label: name,
      badge: isSealed ? { text: 'sealed', tone: 'bad' } : { text: 'unsealed', tone: 'good' },
      actions: [
        isSealed
          ? { id: 'unseal', label: 'Unseal', run: () => vault.unseal(name) }
          : { id: 'seal', label: 'Seal', run: () => vault.seal(name) },
      ],
    };
  });
}

/** Returns one row per access request, with the actions that people perform with their own Vault logins. */
function accessRows({ vault: { access } }: World): readonly PanelRow[] {
  return access.all().map((each) => {
    const acts = {
      asked: [{ id: 'approve', label: 'Approve as somebody else', run: () => access.approve(each) }],
      approved: [{ id: 'log-in', label: `Log in as ${each.person}`, run: () => access.logIn(each) }],
      open: [{ id: 'log-out', label: 'Log out', run: () => access.logOut(each) }],
      ended: [],
    };
    const tone = each.state === 'open' ? ('good' as const) : ('quiet' as const);
    return {
      id: each.ticket,
      label: `${each.person}: ${each.role}`,
      badge: { text: each.state, tone },
      actions: acts[each.state],
    };
  });
}

function secretRows({ vault }: World): readonly PanelRow[] {
  return vault.list().map((path) => {
    const [newest] = vault.versions(path);
    return {
      id: path,
      label: `kv/${path}`,
      ...(newest === undefined ? {} : { badge: { text: `v${newest.version}`, tone: 'quiet' as const } }),
    };
  });
}

/** Returns the page's switches, each of which turns a fault on or off at runtime. */
function switchesOf({ slack, vault, kubernetes, gitHost }: World): readonly PageSwitch[] {
  return [
    ...slackSwitches(slack),
    flag('vault-down', 'Vault', 'Unreachable', part(vault.faults, 'down')),
    flag('vault-denied', 'Vault', 'Refuses everything (403)', part(vault.faults, 'denied')),
    flag('vault-slow', 'Vault', 'Slow answers (1 s)', slowness(vault.faults)),
    {
      id: 'vault-conflict',
      group: 'Vault',
      label: 'Somebody else writes first',
      hint: 'the next write only',
      get: () => vault.faults.conflict > 0,
      set: (on) => {
        vault.faults.conflict = on ? 1 : 0;
      },
    },
    {
      id: 'vault-lost',
      group: 'Vault',
      label: 'The answer gets lost',
      hint: 'the next write only',
      get: () => vault.faults.loseAnswer > 0,
      set: (on) => {
        vault.faults.loseAnswer = on ? 1 : 0;
      },
    },
    flag('kubernetes-down', 'Kubernetes', 'Unreachable', part(kubernetes.faults, 'down')),
    flag(
      'kubernetes-policy',
      'Kubernetes',
      'Admission policy not enforced',
      part(kubernetes.faults, 'noAdmissionPolicy'),
    ),
    flag(
      'kubernetes-store',
      'Kubernetes',
      'External Secrets is refused by Vault',
      part(kubernetes.faults, 'storeDenied'),
    ),
    flag('kubernetes-jobs', 'Kubernetes', 'Snapshot Jobs fail', part(kubernetes.faults, 'jobsFail')),
    flag('postgres-down', 'PostgreSQL', 'Down', part(kubernetes.faults, 'databaseDown')),
    flag(
      'postgres-operator',
      'PostgreSQL',
      'CloudNativePG’s operator doesn’t run',
      part(kubernetes.faults, 'databaseOperatorAway'),
    ),
    member('kubernetes-frozen', 'media/jellyfin never syncs', kubernetes.faults.frozenExternalSecrets),
    member('kubernetes-stuck', 'The rollout of media/jellyfin hangs', kubernetes.faults.stuckRollouts),
    ...gitHostSwitches(gitHost),
  ];
}

function gitHostSwitches({ faults }: World['gitHost']): readonly PageSwitch[] {
  const minute = 60_000;
  return [
    flag('git-down', 'Git', 'Unreachable', part(faults, 'down')),
    flag('git-slow', 'Git', 'Slow answers (1 s)', slowness(faults)),
    flag('git-archived', 'Git', 'The repository is archived', part(faults, 'archived')),
    flag('git-denied', 'Git', 'The token may not commit', {
      get: () => faults.lacks.has('contents'),
      set(on) {
        if (on) faults.lacks.add('contents');
        else faults.lacks.delete('contents');
      },
    }),
    {
      ...flag('git-limited', 'Git', 'Rate limit reached', {
        get: () => faults.limitedUntil > Date.now(),
        set(on) {
          faults.limitedUntil = on ? Date.now() + minute : 0;
        },
      }),
      hint: 'for a minute',
    },
    {
      ...flag('git-lost', 'Git', 'The answer gets lost', {
        get: () => faults.loseAnswer > 0,
        set(on) {
          faults.loseAnswer = on ? 1 : 0;
        },
      }),
      hint: 'the next write only',
    },
  ];
}

interface OnOff {
  readonly get: () => boolean;
  readonly set: (on: boolean) => void;
}

function flag(id: string, group: string, label: string, state: OnOff): PageSwitch {
  return { id, group, label, ...state };
}

function part<Key extends string>(faults: { [K in Key]: boolean }, key: Key): OnOff {
  return {
    get: () => faults[key],
    set: (on) => {
      faults[key] = on;
    },
  };
}

function slowness(faults: { slow: number }): OnOff {
  return {
    get: () => faults.slow > 0,
    set: (on) => {
      faults.slow = on ? 1000 : 0;
    },
  };
}

function member(id: string, label: string, names: Set<string>): PageSwitch {
  const name = 'media/jellyfin';
  return {
    id,
    group: 'Kubernetes',
    label,
    get: () => names.has(name),
    set: (on) => {
      if (on) names.add(name);
      else names.delete(name);
    },
  };
}

/** Adds a ClusterSecretStore for the database engine of the homelab's Vault. */
function addEngineStore({ kubernetes }: Pick<World, 'kubernetes'>): void {
  const kv = kubernetes.object('ClusterSecretStore', undefined, 'vault');
  const vault = valueAt(kv, 'spec', 'provider', 'vault') as JsonObject;
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'vault-database', labels: kv?.metadata.labels ?? {} },
    spec: { provider: { vault: { ...vault, path: 'database', version: 'v1' } } },
  });
}

interface Stores {
  /** The names of the stores for the Vault database engine and the KV engine. */
  readonly engine: string;
  readonly kv: string;
}

/** Returns an ExternalSecret that provides one of two alternating database users, as described in docs/databases.md. */
export function externalSecretInTurn(
  app: string,
  { engine, kv }: Stores = { engine: 'vault-database', kv: 'vault' },
): Manifest & { readonly metadata: { readonly name: string } } {
  const choose = (one: string, other: string): string =>
    `{{ if eq .active "a" }}${one}{{ else }}${other}{{ end }}`;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: app, namespace: 'home' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: engine },
      target: {
        template: {
          data: { username: choose(`${app}_a`, `${app}_b`), password: choose('{{ .a }}', '{{ .b }}') },
        },
      },
      data: [
        { secretKey: 'a', remoteRef: { key: `static-creds/${app}-a`, property: 'password' } },
        { secretKey: 'b', remoteRef: { key: `static-creds/${app}-b`, property: 'password' } },
        {
          secretKey: 'active',
          remoteRef: { key: `home/${app}`, metadataPolicy: 'Fetch', property: 'active' },
          sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: kv } },
        },
      ],
    },
  };
}

const wallabag: Manifest = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'wallabag', namespace: 'home' },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: 'wallabag' } },
    template: {
      metadata: { labels: { app: 'wallabag' } },
      spec: {
        containers: [
          {
            name: 'app',
            image: 'docker.io/wallabag/wallabag:2.6.14',
            envFrom: [{ secretRef: { name: 'wallabag' } }],
          },
        ],
      },
    },
  },
};

/** Adds an app with two alternating database users, including the setup that a Vault admin would do. */
export async function addLoginsInTurn(world: Pick<World, 'kubernetes' | 'vault'>): Promise<void> {
  const { kubernetes, vault } = world;
  const year = 365 * 86_400;
  for (const each of ['a', 'b']) vault.database.create(`wallabag-${each}`, `wallabag_${each}`, year);
  await setActiveLogin(world, 'a');
  addEngineStore(world);
  for (const each of [externalSecretInTurn('wallabag'), wallabag]) kubernetes.put(each);
}

/** Sets the active login, as an admin would with `bao kv metadata patch`. */
export async function setActiveLogin(
  { vault }: Pick<World, 'vault'>,
  active: string,
  path = 'home/wallabag',
  more: Readonly<Record<string, string>> = {},
): Promise<void> {
  const answer = await fetch(`${vault.url}/v1/kv/metadata/${path}`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ custom_metadata: { active, ...more } }),
  });
  if (!answer.ok) throw new Error(`the metadata of ${path}: ${answer.status}`);
}
