import type { Call } from '../core/call.ts';
import { untilAborted, within } from '../core/call.ts';
import type { Text } from '../core/card.ts';
import type { ChatelaineError } from '../core/errors.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Namespace, ObjectName, VaultPath } from '../core/names.ts';
import { describeDuration } from '../core/time.ts';
import type { FluxStatus } from './flux.ts';
import type { Replica } from './vault.ts';

/** Checks one part of the installation. */
export interface DoctorCheck {
  readonly area: Area;
  /** Changes nothing, and is safe to repeat. What can't be checked is a finding, not an exception. */
  inspect(call: Call): Promise<readonly Finding[]>;
}

/** In the order to repair them: later parts often fail because of earlier ones. */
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
   * ok: checked, and as it should be. warning: works, but may not be intended. error: does not work, or gives
   * the bot more rights than it may have. unknown: can't be checked from here; `fix` says who can, and how.
   */
  readonly state: 'ok' | 'warning' | 'error' | 'unknown';
  /** A statement that stands alone: "the bot may read values in Vault". Never with a value in it. */
  readonly what: string;
  /** "kv/data/media/jellyfin: create, patch, read". Never with a value in it. */
  readonly evidence: string;
  /** A command, or a manifest of manifests/. */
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

/** The first names, and how many more: evidence stays readable if a thousand secrets have one problem. */
export function listSome(names: readonly string[], limit = 3): string {
  const left = names.length - limit;
  return left > 0 ? `${names.slice(0, limit).join(', ')} and ${left} more` : names.join(', ');
}

/** For each part. The slowest case is a server that accepts connections and does not answer. */
const defaultTimeoutMs = 30_000;

/**
 * Runs all inspectors in parallel, and sorts their findings by area. One that fails or takes too long becomes
 * a finding itself. Throws only the call's abort reason.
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

/** A server's time, and ours before the request and after the response; milliseconds since 1970. */
export interface ClockReading {
  /** Precise only to the second, as servers send it. */
  readonly server: number;
  readonly before: number;
  readonly after: number;
}

const warningSkewMs = 5_000;

const errorSkewMs = 60_000;

/** The least that the server's clock is ahead of ours, in ms (negative: behind); 0 if they may agree. */
export function clockSkew({ server: theirs, before, after }: ClockReading): number {
  if (theirs > after) return theirs - after;
  const latest = theirs + 999;
  return latest < before ? latest - before : 0;
}

/**
 * At a minute's difference tokens and certificates are refused; even less makes times on cards misleading.
 */
export function checkClock(findings: Findings, whose: string, reading: ClockReading): Finding {
  const skew = clockSkew(reading);
  const way = `${describeDuration(Math.abs(skew))} ${skew > 0 ? 'ahead of' : 'behind'}`;
  const evidence = `it says ${new Date(reading.server).toISOString()}, here it is ${new Date(reading.after).toISOString()}`;
  const fix = 'Have both machines keep time by NTP: look at chronyc tracking or timedatectl on each.';
  if (Math.abs(skew) > errorSkewMs)
    return findings.error(`the clock of ${whose} is ${way} ours`, evidence, fix);
  if (Math.abs(skew) > warningSkewMs)
    return findings.warning(`the clock of ${whose} is ${way} ours`, evidence, fix);
  return findings.ok(`the clock of ${whose} agrees with ours`, evidence);
}

/** What a person's own kubeconfig shows of a cluster in which Chatelaine is to be installed. Nothing in it is secret. */
export interface ClusterSurvey {
  /** The API server's address. */
  readonly server: string;
  readonly namespaces: readonly string[];
  /** The stores of External Secrets that read from Vault or OpenBao, the most used first. */
  readonly stores: readonly VaultStore[];
  readonly flux: FluxStatus;
  /** ClusterIssuers of cert-manager, the most used first. */
  readonly issuers: readonly string[];
  /** Whether this Kubernetes can keep the bot to its few annotations (ValidatingAdmissionPolicy, from 1.30 on). */
  readonly hasAdmissionPolicies: boolean;
  /** The CronJob of manifests/vault-snapshots, where there is one. */
  readonly snapshots?: ObjectName;
  /** What could not be seen, and why; a sentence each. */
  readonly unseen: readonly string[];
}

/** A store of External Secrets, and what it says about Vault. */
export interface VaultStore {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly namespace?: Namespace;
  readonly name: string;
  readonly isReady: boolean;
  readonly server: string;
  /** Of OpenBao or Vault Enterprise; empty if there is none. */
  readonly vaultNamespace: string;
  /** Absent where the keys begin with it. */
  readonly mount?: string;
  readonly version: 'v1' | 'v2';
  /** Of the Kubernetes login. Absent if it logs in otherwise. */
  readonly login?: { readonly mountPath: string; readonly role: string };
  /** Whether its certificate is signed by an authority of its own. */
  readonly hasOwnAuthority: boolean;
  /** What ExternalSecrets read by it, below the mount; sorted. */
  readonly paths: readonly VaultPath[];
}

/** A replica of Vault as it runs in the cluster. */
export interface VaultPod extends Replica {
  /** Where it runs. */
  readonly node?: string;
}
