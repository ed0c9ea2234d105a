/** Builds the page's status panels for the mock servers. */

import { remotePanels } from './clusters/page.ts';
import type { RemoteCluster } from './clusters/remote-cluster.ts';
import { argoCdPanels } from './kubernetes/argo-cd/page.ts';
import { outsidePanel } from './outside-panel.ts';
import { externalSecretRows, workloadKinds, workloadRows } from './page/cluster-rows.ts';
import type { PagePanel, PanelRow } from './page/panels.ts';
import { slackPanel } from './page/slack-panel.ts';
import { undoPanel } from './page/undo-panel.ts';
import type { World } from './world.ts';

/** Returns the panels that the page shows next to the conversation. They never contain secret values. */
export function panelsOf(
  world: World,
  remotes: readonly RemoteCluster[] = [],
  issuers: readonly PagePanel[] = [],
): readonly PagePanel[] {
  const { kubernetes, vault } = world;
  const where = remotes.length === 0 ? '' : ' in production';
  return [
    undoPanel(world.slack, (path, version) => {
      const data = vault.read(path, version)?.data;
      if (data === undefined) throw new Error(`Vault can’t read v${version} of kv/${path}`);
      vault.write(path, data, 'kv rollback');
    }),
    outsidePanel(world),
    ...argoCdPanels(kubernetes),
    { id: 'replicas', title: 'Vault', rows: () => replicaRows(world) },
    { id: 'access', title: 'Temporary access (/secret lease)', rows: () => accessRows(world) },
    ...issuers,
    { id: 'secrets', title: 'Secrets in Vault', rows: () => secretRows(world) },
    ...remotes.flatMap(remotePanels),
    {
      id: 'external-secrets',
      title: `ExternalSecrets${where}`,
      rows: () => externalSecretRows(kubernetes.objects('ExternalSecret')),
    },
    {
      id: 'workloads',
      title: `Workloads${where}`,
      rows: () => workloadRows(['Rollout', ...workloadKinds].flatMap((kind) => kubernetes.objects(kind))),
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
      asked: [{ id: 'approve', label: 'Approve as another user', run: () => access.approve(each) }],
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
    const versions = vault.versions(path);
    const [newest] = versions;
    const readable = versions.filter(({ state }) => state === 'live').map(({ version }) => `v${version}`);
    return {
      id: path,
      label: `kv/${path}`,
      detail: `Readable: ${readable.toReversed().join(', ') || 'none'}`,
      ...(newest === undefined ? {} : { badge: { text: `v${newest.version}`, tone: 'quiet' as const } }),
      ...(newest?.state === 'deleted' && {
        actions: [{ id: 'undelete', label: 'Undelete', run: () => vault.undelete(path, newest.version) }],
      }),
    };
  });
}
