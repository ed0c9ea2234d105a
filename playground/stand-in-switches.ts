/** Builds the page's fault switches for the mock servers. */

import { setControllerRunning } from './kubernetes/external-secrets/deployment.ts';
import type { AppBehavior } from './kubernetes/pods/behavior.ts';
import type { PageSwitch } from './page/panels.ts';
import { slackSwitches } from './page/slack-panel.ts';
import type { World } from './world.ts';

/**
 * Returns the page's switches, each of which turns a fault on or off at runtime. If there are several clusters,
 * `cluster` is the name of the one that the bot runs in, and appears in the heading of its Kubernetes switches.
 */
export function switchesOf(
  { slack, vault, kubernetes, gitHost }: World,
  cluster?: string,
): readonly PageSwitch[] {
  const group = cluster === undefined ? 'Kubernetes' : `Kubernetes (${cluster})`;
  return [
    ...slackSwitches(slack),
    createSwitch('vault-down', 'Vault', 'Unreachable', booleanFault(vault.faults, 'down')),
    createSwitch(
      'vault-denied',
      'Vault',
      'The bot’s policy denies every secret (403)',
      booleanFault(vault.faults, 'denied'),
    ),
    createSwitch(
      'vault-audit',
      'Vault',
      'The audit device can’t write',
      booleanFault(vault.faults, 'auditFails'),
    ),
    createSwitch('vault-slow', 'Vault', 'Slow responses (1 s)', slowFault(vault.faults)),
    {
      id: 'vault-conflict',
      group: 'Vault',
      label: 'Another client writes first',
      hint: 'next write only',
      get: () => vault.faults.conflict > 0,
      set: (on) => {
        vault.faults.conflict = on ? 1 : 0;
      },
    },
    {
      id: 'vault-lost',
      group: 'Vault',
      label: 'Drop the response',
      hint: 'next write only',
      get: () => vault.faults.loseAnswer > 0,
      set: (on) => {
        vault.faults.loseAnswer = on ? 1 : 0;
      },
    },
    createSwitch('kubernetes-down', group, 'Unreachable', {
      get: () => kubernetes.faults.down,
      set(on) {
        [kubernetes.faults.down, vault.faults.reviewsFail] = [on, on];
      },
    }),
    createSwitch(
      'kubernetes-policy',
      group,
      'Admission policy not enforced',
      booleanFault(kubernetes.faults, 'noAdmissionPolicy'),
    ),
    createSwitch(
      'kubernetes-store',
      group,
      'Vault denies External Secrets',
      booleanFault(kubernetes.faults, 'storeDenied'),
    ),
    createSwitch('kubernetes-controller', group, 'The External Secrets controller is down', {
      get: () => kubernetes.faults.externalSecretsDown,
      set: (on) => setControllerRunning(kubernetes, !on),
    }),
    createSwitch('kubernetes-jobs', group, 'Snapshot Jobs fail', booleanFault(kubernetes.faults, 'jobsFail')),
    createSwitch('kubernetes-worker', group, 'The worker can’t be scheduled', {
      get: () => kubernetes.faults.workerStuck !== undefined,
      set(on) {
        kubernetes.faults.workerStuck = on ? 'unschedulable' : undefined;
      },
    }),
    createSwitch('postgres-down', 'PostgreSQL', 'Down', booleanFault(kubernetes.faults, 'databaseDown')),
    createSwitch(
      'postgres-operator',
      'PostgreSQL',
      'The CloudNativePG operator is down',
      booleanFault(kubernetes.faults, 'databaseOperatorAway'),
    ),
    createSwitch(
      'kubernetes-frozen',
      group,
      'media/jellyfin never syncs',
      jellyfinFault(kubernetes.faults.frozenExternalSecrets),
    ),
    createSwitch(
      'kubernetes-stuck',
      group,
      'The media/jellyfin rollout hangs',
      jellyfinFault(kubernetes.faults.stuckRollouts),
    ),
    ...appSwitches(kubernetes, 'kubernetes', group),
    ...gitHostSwitches(gitHost),
  ];
}

/** Returns the switches that make the pods of one cluster misbehave. Their IDs start with `prefix`. */
export function appSwitches(
  kubernetes: World['kubernetes'],
  prefix: string,
  group: string,
): readonly PageSwitch[] {
  const behaviorSwitch = (id: string, app: string, label: string, on: AppBehavior): PageSwitch => {
    const others = (): AppBehavior =>
      Object.fromEntries(Object.entries(kubernetes.behaviorOf(app)).filter(([field]) => !(field in on)));
    return createSwitch(`${prefix}-${id}`, group, label, {
      get: () => Object.keys(on).every((field) => field in kubernetes.behaviorOf(app)),
      set: (isOn) => kubernetes.setBehavior(app, { ...others(), ...(isOn && on) }),
    });
  };
  return [
    {
      ...behaviorSwitch('crash', 'media/jellyfin', 'media/jellyfin crashes with a new value', {
        crashes: 'on new value',
      }),
      ...(prefix === 'kubernetes' && { isFeatured: true, hint: 'Then type /secret rotate media/jellyfin' }),
    },
    behaviorSwitch('revert', 'media/jellyfin', 'Restarts of media/jellyfin are reverted', {
      revertsRestarts: true,
    }),
    behaviorSwitch(
      'late-crash',
      'media/prowlarr',
      'media/prowlarr (no probe) crashes 1 s after starting with a new value',
      {
        crashes: 'on new value',
        crashAfterMs: 1_000,
      },
    ),
  ];
}

function gitHostSwitches({ faults }: World['gitHost']): readonly PageSwitch[] {
  const minute = 60_000;
  return [
    createSwitch('git-down', 'Git', 'Unreachable', booleanFault(faults, 'down')),
    createSwitch('git-slow', 'Git', 'Slow responses (1 s)', slowFault(faults)),
    createSwitch('git-archived', 'Git', 'The repository is archived', booleanFault(faults, 'archived')),
    createSwitch('git-denied', 'Git', 'The token can’t commit', {
      get: () => faults.lacks.has('contents'),
      set(on) {
        if (on) faults.lacks.add('contents');
        else faults.lacks.delete('contents');
      },
    }),
    {
      ...createSwitch('git-limited', 'Git', 'Rate limit reached', {
        get: () => faults.limitedUntil > Date.now(),
        set(on) {
          faults.limitedUntil = on ? Date.now() + minute : 0;
        },
      }),
      hint: 'for one minute',
    },
    {
      ...createSwitch('git-lost', 'Git', 'Drop the response', {
        get: () => faults.loseAnswer > 0,
        set(on) {
          faults.loseAnswer = on ? 1 : 0;
        },
      }),
      hint: 'next write only',
    },
  ];
}

interface OnOff {
  readonly get: () => boolean;
  readonly set: (on: boolean) => void;
}

export function createSwitch(id: string, group: string, label: string, state: OnOff): PageSwitch {
  return { id, group, label, ...state };
}

export function booleanFault<Key extends string>(faults: { [K in Key]: boolean }, key: Key): OnOff {
  return {
    get: () => faults[key],
    set: (on) => {
      faults[key] = on;
    },
  };
}

function slowFault(faults: { slow: number }): OnOff {
  return {
    get: () => faults.slow > 0,
    set: (on) => {
      faults.slow = on ? 1000 : 0;
    },
  };
}

export function jellyfinFault(names: Set<string>): OnOff {
  const name = 'media/jellyfin';
  return {
    get: () => names.has(name),
    set: (on) => {
      if (on) names.add(name);
      else names.delete(name);
    },
  };
}
