/** Builds the page's fault switches for the real servers. */

import { z } from 'zod';
import type { PageSwitch } from '../page/panels.ts';
import type { NamedManifest, Servers } from './servers.ts';
import type { CallVault } from './vault.ts';

export interface SwitchTargets {
  readonly servers: Servers;
  readonly ask: CallVault;
  readonly kubelet: Kubelet;
  /** The repository on the Git host: `owner/name`. */
  readonly repository: string;
}

/** Returns switches for changes that an admin might make, even by mistake. Turning a switch off undoes its change. */
export function switchesOf({ servers, ask, kubelet, repository }: SwitchTargets): readonly PageSwitch[] {
  const { git } = servers;
  return [
    toggle(
      { id: 'vault-denied', group: 'Vault', label: 'Deny Chatelaine', hint: 'empties its Vault policy' },
      emptyPolicy(ask, 'chatelaine'),
    ),
    toggle(
      {
        id: 'kubernetes-store',
        group: 'Vault',
        label: 'Deny External Secrets',
        hint: 'empties its Vault policy',
      },
      emptyPolicy(ask, 'external-secrets'),
    ),
    toggle(
      {
        id: 'vault-cas',
        group: 'Vault',
        label: 'Don’t require check-and-set',
        hint: 'turns off cas_required',
      },
      async (on) => void (await ask('POST', 'kv/config', { cas_required: !on })),
    ),
    toggle(
      {
        id: 'kubernetes-policy',
        group: 'Kubernetes',
        label: 'Admission policy not enforced',
        hint: 'removes the policy binding',
      },
      remove(
        servers,
        '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/chatelaine-annotations-only',
      ),
    ),
    toggle(
      {
        id: 'kubernetes-rights',
        group: 'Kubernetes',
        label: 'Chatelaine has no permissions',
        hint: 'removes its ClusterRoleBinding',
      },
      remove(servers, '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/chatelaine'),
    ),
    toggle(
      {
        id: 'kubernetes-stuck',
        group: 'Kubernetes',
        label: 'Rollouts hang',
        hint: 'new pods never become ready',
      },
      async (on) => (on ? kubelet.stop() : kubelet.start()),
    ),
    toggle(
      { id: 'git-archived', group: 'Git', label: 'The repository is archived' },
      async (on) => void (await git.admin.need('PATCH', `repos/${repository}`, { archived: on })),
    ),
    toggle(
      {
        id: 'git-denied',
        group: 'Git',
        label: 'Chatelaine is read-only',
        hint: 'removes write access from its account',
      },
      async (on) =>
        void (await git.admin.need('PUT', `repos/${repository}/collaborators/${git.bot.name}`, {
          permission: on ? 'read' : 'write',
        })),
    ),
  ];
}

/** A simulated kubelet, which marks pods as ready while it runs. */
export interface Kubelet {
  /** Does nothing if it is already running. */
  start(): void;
  stop(): Promise<void>;
}

type Named = Pick<PageSwitch, 'id' | 'group' | 'label' | 'hint'>;

/** Returns a switch that calls `turn` to make its change. The switch keeps its position if `turn` throws. */
function toggle(named: Named, turn: (on: boolean) => Promise<void>): PageSwitch {
  let now = false;
  return {
    ...named,
    get: () => now,
    async set(on) {
      if (on === now) return;
      await turn(on);
      now = on;
    },
  };
}

const Policy = z.object({ data: z.object({ policy: z.string() }) });
/** The text of an "emptied" policy. Vault rejects a policy without text, so this one has a rule that grants nothing. */
const denyAllPolicy = 'path "sys/nothing" { capabilities = ["deny"] }';

/** Empties a policy, and later restores it. That takes effect immediately, even for existing tokens. */
function emptyPolicy(ask: CallVault, name: string): (on: boolean) => Promise<void> {
  const path = `sys/policies/acl/${name}`;
  let kept: string | undefined;
  return async (on) => {
    if (on) kept = Policy.parse(await ask('GET', path)).data.policy;
    await ask('PUT', path, { policy: on ? denyAllPolicy : kept });
  };
}

const SavedObject = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.object({ name: z.string(), labels: z.record(z.string(), z.string()).optional() }),
});

/** Deletes an object, and later restores it. */
function remove(servers: Servers, path: string): (on: boolean) => Promise<void> {
  let kept: NamedManifest | undefined;
  return async (on) => {
    if (on) {
      kept = SavedObject.parse(await servers.adminApi.need('GET', path));
      await servers.adminApi.need('DELETE', path);
    } else if (kept !== undefined) await servers.apply([kept]);
  };
}
