/** Recognizes container images that set a database password when they start. */

import type { WorkloadKind } from '../../ports/workloads.ts';
import { PodSpec } from './pod-spec.ts';

/** A key of a Secret from which a server takes the password that it asks of others. */
export interface OwnPassword {
  readonly secret: string;
  readonly key: string;
  /** start: of each pod. once: when the server makes its database, and never again. */
  readonly taken: 'start' | 'once';
}

/** By the names of their variables, whatever the image is called. Dragonfly's operator sets `DFLY_requirepass`. */
const ownVariables = new Map<string, OwnPassword['taken']>([
  ['DFLY_requirepass', 'start'],
  ['DFLY_PASSWORD', 'start'],
  ['MARIADB_ROOT_PASSWORD', 'once'],
  ['MYSQL_ROOT_PASSWORD', 'once'],
]);

/** Apps have these, too, as what they log in with. */
const serverVariables = new Map<string, OwnPassword['taken']>([
  ...ownVariables,
  ['POSTGRES_PASSWORD', 'once'],
  ['MARIADB_PASSWORD', 'once'],
  ['MYSQL_PASSWORD', 'once'],
]);

/** The official images, and those that are built on them. */
const serverImage =
  /(?:^|\/)(?:dragonfly|mariadb|mysql|postgres|postgresql|postgis|pgvector|pgvecto-rs|timescaledb(?:-ha)?)(?:[:@]|$)/;

export function ownPasswordsOf(
  kind: WorkloadKind,
  { containers }: PodSpec,
): { readonly ownPasswords?: readonly OwnPassword[] } {
  // What a Job has for variables is what it logs in with.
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
    // The Secret's keys are the variables.
    const copied = (isServer ? envFrom : []).flatMap(({ secretRef }) =>
      [...variables].map(([key, taken]) => ({ secret: secretRef.name, key, taken })),
    );
    return [...named, ...copied];
  });
  return found.length === 0 ? {} : { ownPasswords: found.slice(0, maxOwnPasswords) };
}

/** More than a pod ever has. */
const maxOwnPasswords = 50;
