/** Recognizes container images that set a database password when they start. */

import type { WorkloadKind } from '../../ports/workloads.ts';
import { PodSpec } from './pod-spec.ts';

/** A Secret key from which a database server reads the password that it requires of its clients. */
export interface OwnPassword {
  readonly secret: string;
  readonly key: string;
  /** start: read every time a pod starts. once: read only when the server initializes its database. */
  readonly taken: 'start' | 'once';
}

/**
 * Password variables that only database servers have, so they identify a server whatever its image is called. The
 * Dragonfly operator sets `DFLY_requirepass`.
 */
const ownVariables = new Map<string, OwnPassword['taken']>([
  ['DFLY_requirepass', 'start'],
  ['DFLY_PASSWORD', 'start'],
  ['MARIADB_ROOT_PASSWORD', 'once'],
  ['MYSQL_ROOT_PASSWORD', 'once'],
]);

/**
 * The variables that hold a server's own password in a known database image. Clients also use names like
 * `POSTGRES_PASSWORD` for their login, so in any other image the bot looks only for `ownVariables`.
 */
const serverVariables = new Map<string, OwnPassword['taken']>([
  ...ownVariables,
  ['POSTGRES_PASSWORD', 'once'],
  ['MARIADB_PASSWORD', 'once'],
  ['MYSQL_PASSWORD', 'once'],
]);

/** Matches the official database images, and images that are built on them. */
const serverImage =
  /(?:^|\/)(?:dragonfly|mariadb|mysql|postgres|postgresql|postgis|pgvector|pgvecto-rs|timescaledb(?:-ha)?)(?:[:@]|$)/;

export function ownPasswordsOf(
  kind: WorkloadKind,
  { containers }: PodSpec,
): { readonly ownPasswords?: readonly OwnPassword[] } {
  // A Job is a client, so its variables hold the password that it logs in with.
  if (kind === 'CronJob') return {};
  const found = containers.flatMap(({ image, env, envFrom }) => {
    const isServer = serverImage.test(image);
    const variables = isServer ? serverVariables : ownVariables;
    const named = env.flatMap(({ name, valueFrom: { secretKeyRef } }) => {
      const taken = variables.get(name);
      return taken === undefined || secretKeyRef.name === ''
        ? []
        : { secret: secretKeyRef.name, key: secretKeyRef.key, taken };
    });
    // With `envFrom`, the Secret's keys are the variable names.
    const copied = (isServer ? envFrom : []).flatMap(({ secretRef }) =>
      [...variables].map(([key, taken]) => ({ secret: secretRef.name, key, taken })),
    );
    return [...named, ...copied];
  });
  return found.length === 0 ? {} : { ownPasswords: found.slice(0, maxOwnPasswords) };
}

/** More passwords than any realistic pod has. */
const maxOwnPasswords = 50;
