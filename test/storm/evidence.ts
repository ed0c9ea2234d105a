import type { Received } from '../../playground/http-stand-in.ts';
import type { StoredMessage } from '../../playground/slack/shapes.ts';

/*
 * What the servers recorded while people asked and the weather was bad. The judge sees this and nothing else. All times
 * are milliseconds of one clock: the servers', never the bot's.
 */
export interface Evidence {
  readonly apps: readonly App[];
  readonly asked: readonly Asked[];
  readonly messages: readonly StoredMessage[];
  readonly received: readonly (Received & { readonly at: number })[];
  readonly versions: readonly Version[];
  /** Every value that a Secret of the cluster ever had, in order. */
  readonly delivered: readonly Delivered[];
  /** Every rollout, in order. It has a `readyAt` once its pods have replaced all old ones. */
  readonly restarts: readonly { readonly at: number; readonly workload: string; readonly readyAt?: number }[];
  /** The clusters that come before the bot's own, in rollout order. */
  readonly earlierStages?: readonly EarlierStage[];
  /** Every password that an app's database ever accepted, in order. */
  readonly passwords: readonly { readonly at: number; readonly app: string; readonly value: string }[];
  readonly pulls: readonly Pull[];
  /** At the end. */
  readonly branches: readonly string[];
  readonly leases: readonly { readonly name: string; readonly text: string }[];
  readonly externalSecrets: readonly string[];
  /** By which what was seen in the cluster may be late: real servers are watched over the network. */
  readonly toleranceMs: number;
  /** All that the processes wrote. */
  readonly logs: readonly string[];
  readonly crashes: readonly string[];
}

/** What was recorded in another cluster that reads the same Vault. */
export interface EarlierStage extends Pick<Evidence, 'apps' | 'delivered' | 'restarts'> {
  readonly name: string;
}

/** Something that can't be true or should not exist, with the proof. */
export interface Contradiction {
  readonly what: string;
  readonly evidence: string;
}

/** Something that runs with a secret. */
export interface App {
  /** `media/storm-001`: the path in Vault, the ExternalSecret and the Deployment are called alike. */
  readonly name: string;
  readonly property: string;
  /** The Secrets that should have its value: `media/storm-001-secret`. */
  readonly secrets: readonly string[];
  /** Whether its Deployment has to be restarted for a new value. */
  readonly isRestarted: boolean;
  /** How it is rotated. An app of `undo` is rotated and rolled back in turns. */
  readonly command: 'rotate' | 'batch' | 'leaked' | 'undo' | 'schedule';
  /** What sets the password, if the value is a database password. */
  readonly database?: 'operator' | 'static-role' | undefined;
}

/** What a person asked for, and what Slack showed them at once. */
export interface Asked {
  /** A Slack user, who asks for one thing at a time. */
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
  /** Whether a person wrote it for an undo. */
  readonly isRollback?: boolean;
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
