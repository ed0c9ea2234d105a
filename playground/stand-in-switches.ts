/** Builds the page's fault switches for the mock servers. */

import type { PageSwitch } from './page/panels.ts';
import { slackSwitches } from './page/slack-panel.ts';
import type { World } from './world.ts';

/** Returns the page's switches, each of which turns a fault on or off at runtime. */
export function switchesOf({ slack, vault, kubernetes, gitHost }: World): readonly PageSwitch[] {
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
