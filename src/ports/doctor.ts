/** The interface that every doctor check implements. */

import type { Call } from '../core/call.ts';
import { untilAborted, within } from '../core/call.ts';
import type { Text } from '../core/card.ts';
import type { ChatelaineError } from '../core/errors.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Namespace, ObjectName, VaultPath } from '../core/names.ts';
import type { Deployments } from './deployer.ts';
import type { Replica } from './vault.ts';

/** Checks one part of the installation. */
export interface DoctorCheck {
  readonly area: Area;
  /** Changes nothing, and is safe to repeat. Anything that can't be checked is returned as a finding, not thrown. */
  inspect(call: Call): Promise<readonly Finding[]>;
}

/** In the order in which to repair them: later areas often fail because of earlier ones. */
export const areas = [
  'Configuration',
  'Slack',
  'Vault',
  'Kubernetes',
  'External Secrets',
  'Databases',
  'Git',
  'Flux',
  'Certificates',
] as const;

export type Area = (typeof areas)[number];

export interface Finding {
  readonly area: Area;
  /**
   * ok: checked and correct. warning: works, but may not be intended. error: doesn't work, or gives the bot more
   * permissions than it should have. unknown: can't be checked from here; `fix` says who can check it, and how.
   */
  readonly state: 'ok' | 'warning' | 'error' | 'unknown';
  /** A self-contained statement, such as "the bot may read values in Vault". Never contains a secret value. */
  readonly what: string;
  /** For example "kv/data/media/jellyfin: create, patch, read". Never contains a secret value. */
  readonly evidence: string;
  /** A command to run, or a file under manifests/ to apply. */
  readonly fix?: Text;
}

export type MakeProblem = (what: string, evidence: string, fix: Text) => Finding;

export interface Findings {
  readonly ok: (what: string, evidence: string) => Finding;
  readonly warning: MakeProblem;
  readonly error: MakeProblem;
  readonly unknown: (what: string, evidence: string, fix?: Text) => Finding;
  readonly fromError: (state: 'error' | 'unknown', error: ChatelaineError) => Finding;
}

export function findingsFor(area: Area): Findings {
  const make =
    (state: Finding['state']) =>
    (what: string, evidence: string, fix?: Text): Finding => ({
      area,
      state,
      what,
      evidence,
      fix,
    });
  return {
    ok: make('ok'),
    warning: make('warning'),
    error: make('error'),
    unknown: make('unknown'),
    fromError: (state, { wrong, doing, next }) => make(state)(wrong, `seen while ${doing}`, next),
  };
}

/**
 * Lists the first few names and counts the rest, so that evidence stays readable when a thousand secrets share a
 * problem.
 */
export function listSome(names: readonly string[], limit = 3): string {
  const left = names.length - limit;
  return left > 0 ? `${names.slice(0, limit).join(', ')} and ${left} more` : names.join(', ');
}

/** The timeout of each check. The slowest case is a server that accepts connections but never responds. */
const defaultTimeoutMs = 30_000;

/**
 * Runs all checks in parallel, and sorts their findings by area. A check that fails or times out becomes a finding
 * itself. Throws only the call's abort reason.
 */
export async function runChecks(
  inspectors: readonly DoctorCheck[],
  call: Call,
  deadline = defaultTimeoutMs,
): Promise<readonly Finding[]> {
  const found = await Promise.all(inspectors.map((inspector) => inspectOne(inspector, call, deadline)));
  call.signal.throwIfAborted();
  return found.flat().toSorted((a, b) => areas.indexOf(a.area) - areas.indexOf(b.area));
}

async function inspectOne(
  inspector: DoctorCheck,
  call: Call,
  timeoutMs: number,
): Promise<readonly Finding[]> {
  const { area } = inspector;
  try {
    return await within(call, timeoutMs, `inspecting ${area}`, (limited) =>
      untilAborted(inspector.inspect(limited), limited.signal),
    );
  } catch (error) {
    const why = isKnownError(error) ? error.message : describeUnknown(error);
    return [findingsFor(area).unknown('could not be looked at to the end', why)];
  }
}

/** The state of a cluster before installation, read with the user's own kubeconfig. Contains nothing secret. */
export interface ClusterSurvey {
  /** The API server's URL. */
  readonly server: string;
  readonly namespaces: readonly string[];
  /** The External Secrets stores that read from Vault or OpenBao, most used first. */
  readonly stores: readonly VaultStore[];
  /** Absent if no deployer is installed. */
  readonly deployments?: Deployments;
  /** The names of cert-manager's ClusterIssuers. */
  readonly issuers: readonly string[];
  /**
   * Whether the cluster supports ValidatingAdmissionPolicy (1.30 or later), which limits the bot to its own
   * annotations.
   */
  readonly hasAdmissionPolicies: boolean;
  /** The CronJob from manifests/vault-snapshots, if it is installed. */
  readonly snapshots?: ObjectName;
  /** One sentence for each kind of object that couldn't be read, with the reason. */
  readonly unseen: readonly string[];
}

/** An External Secrets store and its Vault settings. */
export interface VaultStore {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly namespace?: Namespace;
  readonly name: string;
  readonly isReady: boolean;
  readonly server: string;
  /** The OpenBao or Vault Enterprise namespace; empty if there is none. */
  readonly vaultNamespace: string;
  /** Absent if the ExternalSecrets' keys start with the mount instead. */
  readonly mount?: string;
  readonly version: 'v1' | 'v2';
  /** The Kubernetes auth settings. Absent if the store uses another auth method. */
  readonly login?: { readonly mountPath: string; readonly role: string };
  /** Whether the store configures its own CA for Vault's certificate. */
  readonly hasOwnAuthority: boolean;
  /** The paths under the mount that ExternalSecrets read through this store, sorted. */
  readonly paths: readonly VaultPath[];
}

/** A Vault node that runs as a pod in the cluster. */
export interface VaultPod extends Replica {
  /** The Kubernetes node that the pod runs on. */
  readonly node?: string;
}
