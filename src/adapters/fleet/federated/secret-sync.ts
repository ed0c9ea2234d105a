/** Presents the ExternalSecrets of several clusters through one port. */

import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import type { SecretSync, Store, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { SyncHealth } from '../../../core/ports/sync-health.ts';
import { type Member, unqualify } from '../member.ts';
import { askReachable, collect, type Members } from '../members.ts';

export function federateSecretSync(members: Members): SecretSync {
  const listIn = <T extends { readonly namespace?: string }>(
    clusters: readonly Member[],
    list: (port: SecretSync) => readonly T[],
  ): readonly T[] =>
    collect(clusters, (member) =>
      member.read(({ secretSync }) => list(secretSync)).map(member.qualify),
    ).flat();

  return {
    externalSecrets: cachedExternalSecrets(members),
    otherExternalSecrets: () => listIn(members.all, (port) => port.otherExternalSecrets()),
    externalSecret: (name) =>
      listIn(members.candidates(name.namespace), (port) =>
        [port.externalSecret(unqualify(name)) ?? []].flat(),
      )[0],
    previewSecret: (name, spec) =>
      listIn(members.candidates(name.namespace), (port) =>
        [port.previewSecret(unqualify(name), spec) ?? []].flat(),
      )[0],
    secretOwners: (namespace, name) =>
      listIn(members.candidates(namespace), (port) => port.secretOwners(withoutCluster(namespace), name)),
    readersOf: (path) => listIn(members.searchable(), (port) => port.readersOf(path)),
    secretContents: (reader, keysAt) =>
      members
        .of(reader.namespace)
        .read(({ secretSync }) => secretSync.secretContents(unqualify(reader), keysAt)),
    foreignReadersOf: (write) => listIn(members.all, (port) => port.foreignReadersOf(write)),
    readersOfRole: (role) => listIn(members.searchable(), (port) => port.readersOfRole(role)),
    stores: (scope) => collect(members.all, (member) => storesOf(member, scope)).flat(),
    definingObjects: (secret) =>
      listIn([members.of(secret.namespace)], (port) => port.definingObjects(unqualify(secret))),
    possibleReadersOf(path, through) {
      const isRole = path.includes('/static-creds/');
      members.requireAll(`looking for everything that reads ${path}`, isRole ? members.ofVault : members.all);
      return listIn(members.searchable(), (port) => port.possibleReadersOf(path, through));
    },
    async predictEffects(write, vault, call) {
      const loaded = collect(members.searchable(), (member) => {
        member.read(({ secretSync }) => secretSync.readersOf(write.path));
        return member;
      });
      const effects = loaded.map(async (member) => {
        const found = await member.request(({ secretSync }) => secretSync.predictEffects(write, vault, call));
        return found.map((effect) => ({ ...effect, reader: member.qualify(effect.reader) }));
      });
      return (await Promise.all(effects)).flat();
    },
    async failures(call) {
      const found = await askReachable(members.all, async (member) =>
        (await member.request(({ secretSync }) => secretSync.failures(call))).map((failure) =>
          member.withContext(member.qualify(failure)),
        ),
      );
      return found.flat();
    },
    syncHealth: () => collect(members.all, healthOf).flat(),
    async testWebhook(maxAgeMs, call) {
      const reachable = members.all.filter((member) => member.problems().length === 0);
      await Promise.all(
        reachable.map((member) => member.request(({ secretSync }) => secretSync.testWebhook(maxAgeMs, call))),
      );
    },
    async storeCause(store, call) {
      const member = members.all.find((each) => (store.cluster ? each.name === store.cluster : each.isFocus));
      return member?.request(({ secretSync }) => secretSync.storeCause(store, call));
    },
    async forceSync(target, mark, call) {
      const member = members.of(target.namespace);
      const ticket = await member.request(({ secretSync }) =>
        secretSync.forceSync(unqualify(target), mark, call),
      );
      return { ...ticket, name: member.qualify(ticket.name) };
    },
    async awaitSync(ticket, call) {
      const member = members.of(ticket.name.namespace);
      const outcome = await member.request(({ secretSync }) =>
        secretSync.awaitSync({ ...ticket, name: unqualify(ticket.name) }, call),
      );
      if (outcome.state !== 'failed' || outcome.reason.code !== 'sync-failed-unrecognised') return outcome;
      return { ...outcome, reason: { ...outcome.reason, cluster: member.name } };
    },
    async revalidateStore(store, mark, call) {
      // If the caller doesn't say which cluster a ClusterSecretStore is in, revalidate it in every cluster that has a
      // store of that name. An unnecessary validation is harmless.
      const isHere = (member: Member): boolean =>
        (store.cluster ?? member.name) === member.name &&
        listIn([member], (port) => port.stores('any-mount')).some(
          ({ kind, name }) => kind === store.kind && name === store.name,
        );
      const owners =
        store.namespace === undefined
          ? collect(members.all, (member) => (isHere(member) ? [member] : [])).flat()
          : [members.of(store.namespace)];
      await askReachable(owners, (member) =>
        member.request(({ secretSync }) => secretSync.revalidateStore(unqualify(store), mark, call)),
      );
    },
  };
}

function healthOf(member: Member): readonly SyncHealth[] {
  const found = member.read(({ secretSync }) => secretSync.syncHealth());
  if (member.isFocus) return found;
  const cluster = member.name;
  return found.map((health) => ({
    ...health,
    cluster,
    outages: health.outages.map(({ problem, secrets }) => ({
      problem: { ...problem, cluster },
      secrets: secrets.map(member.qualify),
    })),
  }));
}

function storesOf(member: Member, scope: 'any-mount' | undefined): readonly Store[] {
  return member
    .read(({ secretSync }) => secretSync.stores(scope))
    .map((store) =>
      store.namespace === undefined && !member.isFocus
        ? { ...store, cluster: member.name }
        : member.qualify(store),
    );
}

/** Returns the same array until an ExternalSecret changes, as the port promises. */
function cachedExternalSecrets(members: Members): () => readonly SyncedSecret[] {
  let last: { readonly parts: readonly unknown[]; readonly all: readonly SyncedSecret[] } | undefined;
  return () => {
    const lists = collect(members.all, (member) => ({
      member,
      list: member.read(({ secretSync }) => secretSync.externalSecrets()),
    }));
    const parts = lists.map(({ list }) => list);
    if (last?.parts.length !== parts.length || last.parts.some((part, index) => part !== parts[index]))
      last = { parts, all: lists.flatMap(({ member, list }) => list.map(member.qualify)) };
    return last.all;
  };
}
