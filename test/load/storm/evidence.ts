import type { Received } from '../../../playground/http-stand-in.ts';
import type { StoredMessage } from '../../../playground/slack/shapes.ts';

/*
 * What the servers recorded during the storm. This is the judge's only input. All times are in milliseconds
 * on the servers' clock, never the bot's.
 */
export interface Evidence {
  /** The app of each refused login. */
  readonly refusedLogins?: readonly string[];
  readonly apps: readonly App[];
  readonly asked: readonly Asked[];
  readonly messages: readonly StoredMessage[];
  readonly received: readonly (Received & { readonly at: number })[];
  readonly versions: readonly Version[];
  /** Every value that a Secret of the cluster ever had, in order. */
  readonly delivered: readonly Delivered[];
  /** Every rollout, in order. It has a `readyAt` once its pods have replaced all old ones. */
  readonly restarts: readonly Restart[];
  /** Every run of an app's container, in order. Only the mock cluster runs containers. */
  readonly runs?: readonly Run[];
  /** The clusters that come before the bot's own, in rollout order. */
  readonly earlierStages?: readonly EarlierStage[];
  /** Every password that an app's database ever accepted, in order. */
  readonly passwords: readonly { readonly at: number; readonly app: string; readonly value: string }[];
  readonly pulls: readonly Pull[];
  /** The bot's answers to the clerk, who saves policies. They aren't among `messages`. */
  readonly clerkAnswers?: readonly string[];
  /** What `/secret status` said about each app at the end. */
  readonly statuses?: Readonly<Record<string, string>>;
  /** The final state. */
  readonly branches: readonly string[];
  readonly leases: readonly { readonly name: string; readonly text: string }[];
  readonly externalSecrets: readonly string[];
  /** The maximum delay of cluster observations, because real servers are watched over the network. */
  readonly toleranceMs: number;
  /** What the worker printed, and its Jobs and pods. Absent if it isn't installed. */
  readonly workerOutput?: string;
  /** The output of all bot processes. */
  readonly logs: readonly string[];
  readonly crashes: readonly string[];
}

/** What was recorded in another cluster that reads the same Vault. */
export interface EarlierStage extends Pick<Evidence, 'apps' | 'delivered' | 'restarts' | 'runs'> {
  readonly name: string;
}

interface Restart {
  readonly at: number;
  readonly workload: string;
  readonly readyAt?: number;
  /** Whether the template was changed back before the rollout had finished. */
  readonly isReverted?: boolean;
}

/** The time from a container's start until it exited or its pod was removed. */
export interface Run {
  readonly workload: string;
  /** The value that it read at its start. */
  readonly value: string | undefined;
  readonly startedAt: number;
  readonly readyAt?: number;
  readonly endedAt?: number;
  /** Whether it exited because it rejected the value. */
  readonly hasCrashed?: boolean;
  /** Whether it, or another container of its pod, exited for any other reason. */
  readonly wasInterrupted?: boolean;
}

/** A false claim or an unexpected leftover, with its evidence. */
export interface Contradiction {
  readonly what: string;
  readonly evidence: string;
}

/** An app that uses a secret. */
export interface App {
  /** Set if the app has a login check. */
  readonly login?: 'takes new values' | 'ignores new values' | undefined;
  /** The shared name of the Vault path, the ExternalSecret and the Deployment, such as `media/storm-001`. */
  readonly name: string;
  readonly key: string;
  /** The Secrets that should have its value: `media/storm-001-secret`. */
  readonly secrets: readonly string[];
  /** Whether its Deployment has to be restarted for a new value. */
  readonly isRestarted: boolean;
  /** The command that rotates it. An `undo` app is alternately rotated and rolled back. */
  readonly command: 'rotate' | 'batch' | 'leaked' | 'undo' | 'schedule';
  /** What sets the password, if the value is a database password. */
  readonly database?: 'operator' | 'static-role' | undefined;
}

/** A user's request, and Slack's immediate response. */
export interface Asked {
  /** A Slack user, who sends one request at a time. */
  readonly by: string;
  readonly what: Exclude<App['command'], 'schedule'> | 'new';
  /** The secrets in the command. */
  readonly names: readonly string[];
  readonly at: number;
  /** The time of the first attempt, if the person had to repeat the command. */
  readonly firstAt: number;
  readonly seen: string;
}

/** A version that Vault has, or had. */
export interface Version {
  readonly path: string;
  readonly version: number;
  readonly state: 'live' | 'deleted' | 'destroyed';
  /** For the apps, this includes the data of deleted versions. */
  readonly data: Readonly<Record<string, unknown>>;
  /** Whether a person or the worker wrote it, as a copy of an earlier version. */
  readonly isRollback?: boolean;
  /** When the worker wrote it. */
  readonly restoredAt?: number | undefined;
}

interface Delivered {
  readonly at: number;
  readonly secret: string;
  readonly key: string;
  readonly value: string;
}

export interface Pull {
  readonly number: number;
  readonly title: string;
  readonly branch: string;
  readonly state: 'open' | 'merged' | 'closed';
}
