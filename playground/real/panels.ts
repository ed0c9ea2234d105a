/** Builds the page's status panels for the real servers. */

import { externalSecretRows, workloadRows } from '../page/cluster-rows.ts';
import type { PagePanel, PanelAction, PanelRow, Tone } from '../page/panels.ts';
import { ServerPoller } from './poller.ts';
import type { VaultServers } from './servers.ts';
import type { Health } from './vault.ts';

/** Returns the panels, with the same IDs as when the servers are mocks. They never contain secret values. */
export function panelsOf(poller: ServerPoller, vault: VaultServers): readonly PagePanel[] {
  return [
    {
      id: 'replicas',
      title: 'Vault',
      rows: () => poller.now().replicas.map(({ name, health }) => replicaRow(vault, name, health)),
    },
    {
      id: 'secrets',
      title: 'Secrets in Vault',
      rows: () => {
        const { secrets, answers } = poller.now();
        return [...staleWarning('Vault', answers.vault), ...secrets.map(secretRow)];
      },
    },
    {
      id: 'external-secrets',
      title: 'ExternalSecrets',
      rows: () => {
        const { externalSecrets, answers } = poller.now();
        return [...staleWarning('Kubernetes', answers.kubernetes), ...externalSecretRows(externalSecrets)];
      },
    },
    { id: 'workloads', title: 'Workloads', rows: () => workloadRows(poller.now().workloads) },
  ];
}

/** Returns a row that warns of stale data if a server isn't responding. */
function staleWarning(who: string, answers: boolean): readonly PanelRow[] {
  return answers
    ? []
    : [
        {
          id: 'silence',
          label: 'Last known state',
          badge: { text: `${who} isn’t responding`, tone: 'bad' },
        },
      ];
}

const tones: Readonly<Record<Health, Tone>> = { active: 'good', standby: 'good', sealed: 'bad', down: 'bad' };

function replicaRow(vault: VaultServers, name: string, health: Health): PanelRow {
  return {
    id: name,
    label: name,
    badge: { text: health, tone: tones[health] },
    actions: actionsOn(vault, name, health),
  };
}

function actionsOn(vault: VaultServers, name: string, health: Health): readonly PanelAction[] {
  const replica = vault.replicas.find((each) => each.name === name);
  if (replica === undefined) return [];
  if (health === 'down') return [{ id: 'start', label: 'Start', run: () => vault.start(replica) }];
  if (health === 'sealed') return [{ id: 'unseal', label: 'Unseal', run: () => vault.unseal(replica) }];
  return [
    { id: 'seal', label: 'Seal', run: () => vault.seal(replica) },
    { id: 'kill', label: 'Kill', run: () => vault.kill(replica) },
  ];
}

function secretRow({ path, version }: { readonly path: string; readonly version: number }): PanelRow {
  return { id: path, label: `kv/${path}`, badge: { text: `v${version}`, tone: 'quiet' } };
}
