/** Chooses the External Secrets store that determines the bot's Vault and its main mount. */

import { mostCommon } from '../../../core/majority.ts';
import type { VaultStore } from '../../../core/ports/survey.ts';
import { quote } from '../../../core/sanitize.ts';
import { count, trimEndSlashes } from '../../../core/text.ts';
import { countPaths, sharesVault, storeName } from '../../../setup/store-mounts.ts';
import type { Prompt } from './prompt.ts';

/** One ClusterSecretStore, or all the SecretStores that read the same mount. */
interface StoreGroup {
  /**
   * The store that represents the group. It has the most common name among the members, and the Vault paths of all of
   * them.
   */
  readonly store: VaultStore;
  readonly members: readonly VaultStore[];
}

export async function chooseStore(
  prompt: Prompt,
  stores: readonly VaultStore[],
): Promise<VaultStore | undefined> {
  const groups = [...Map.groupBy(stores, groupKey).values()]
    .map(toGroup)
    .toSorted((one, other) => countPaths(other.store) - countPaths(one.store));
  // The bot manages every mount of the chosen Vault, so there is only something to ask if there are several Vaults.
  const isOpen = groups
    .slice(1)
    .some(({ store }) => prompt.hasAnswer('store') || !stores.every((each) => sharesVault(each, store)));
  const chosen = isOpen ? await askStore(prompt, groups) : groups[0];
  if (chosen?.store.kind === 'SecretStore') prompt.say(describeNamespacedStores(chosen));
  return chosen?.store;
}

function groupKey({ kind, name, server, vaultNamespace, mount }: VaultStore): string {
  return kind === 'SecretStore'
    ? JSON.stringify([trimEndSlashes(server), vaultNamespace, mount])
    : `${name}/${mount}`;
}

function toGroup(members: readonly VaultStore[]): StoreGroup {
  // A store that shares its namespace with others probably belongs to one app, so it loses a tie.
  const byNamespace = [...Map.groupBy(members, ({ namespace }) => namespace).values()];
  const name = mostCommon(
    byNamespace
      .toSorted((a, b) => a.length - b.length)
      .flat()
      .map((each) => each.name),
  );
  const typical = members.find((each) => each.name === name) as VaultStore;
  const reads = members.flatMap((each) => each.reads);
  const login = members.find((each) => each.login !== undefined)?.login;
  return { store: { ...typical, reads, login }, members };
}

function askStore(prompt: Prompt, groups: readonly StoreGroup[]): Promise<StoreGroup> {
  const choices = groups.map(
    ({ store }) => `${storeName(store)}: ${store.server}, ${countPaths(store)} paths`,
  );
  return prompt.ask<StoreGroup>({
    key: 'store',
    ask: 'Which secret store should Chatelaine manage?',
    hint: `${choices.join('; ')}. Each KV v2 mount that your stores use in the same Vault is included.`,
    default: groups[0] && storeName(groups[0].store),
    read: (typed) => {
      const group = groups.find(({ members }) => members.some((each) => storeName(each) === typed));
      const named = group?.members.find((each) => storeName(each) === typed);
      if (group === undefined || named === undefined) return { problem: `there is no store ${quote(typed)}` };
      return { answer: { ...group, store: { ...group.store, name: named.name } } };
    },
  });
}

function describeNamespacedStores({ members }: StoreGroup): string {
  const namespaces = new Set(members.map(({ namespace }) => namespace));
  return `  ✓ found a SecretStore for this mount in ${count(namespaces.size, 'namespace')}. New secrets use the store of their own namespace`;
}
