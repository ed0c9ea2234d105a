/** Recognizes the passwords that a database server reads when it starts. */

import type { WorkloadKind } from '../../core/ports/workloads.ts';
import { allServerVariables, uniqueServerVariables } from '../../core/products/database-variables.ts';
import { findProductByImage } from '../../core/products/products.ts';
import type { PodSpec } from './pod-spec.ts';
import {
  type Container,
  type SecretKey,
  secretsInVolume,
  secretVariablesOf,
  sourcesInEnvFrom,
} from './variables.ts';

/** A Secret key from which a database server reads the password that it requires of its clients. */
export interface OwnPassword extends SecretKey {
  /** start: read every time a pod starts. once: read only when the server initializes its database. */
  readonly taken: 'start' | 'once';
  /** Set if the bot has only inferred which chart gets the password. */
  readonly isInferred?: true;
}

const dataDirectory = /^\/(?:var\/lib|bitnami)\/(?:postgresql|mysql|mariadb|mongodb)(?:\/|$)/;

/** A server that has only unique variables, which it reads once, is recognised by those alone. */
function runsDatabase(image: string): boolean {
  const { database } = findProductByImage(image) ?? {};
  return database !== undefined && (database.common !== undefined || database.taken === 'start');
}

/** A server with an image of its own still has a data directory. */
function isServer({ image, env, volumeMounts }: Container): boolean {
  return (
    runsDatabase(image) ||
    env.some(({ name }) => name === 'PGDATA') ||
    volumeMounts.some(({ mountPath }) => dataDirectory.test(mountPath))
  );
}

export function ownPasswordsOf(
  kind: WorkloadKind,
  pod: PodSpec,
): { readonly ownPasswords?: readonly OwnPassword[] } {
  // A Job is a client, so its variables hold the password that it logs in with. So is an init container, unless it is
  // a sidecar.
  if (kind === 'CronJob') return {};
  const sidecars = pod.initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  const found = [...pod.containers, ...sidecars].flatMap((container) => passwordsOf(container, pod));
  return found.length === 0 ? {} : { ownPasswords: found.slice(0, maxOwnPasswords) };
}

function passwordsOf(container: Container, pod: PodSpec): readonly OwnPassword[] {
  const variables = isServer(container) ? allServerVariables : uniqueServerVariables;
  const named = secretVariablesOf(container, pod).flatMap(({ name, secret, key }) => {
    const taken = variables.get(name);
    return taken === undefined ? [] : { secret, key, taken };
  });
  if (variables === uniqueServerVariables) return named;
  const copied = [...variables].flatMap(([name, taken]) =>
    sourcesInEnvFrom(name, container).map((source) => ({ ...source, taken })),
  );
  return [...named, ...mountedPasswords(container, pod), ...copied];
}

/** The usual names of password files. A ConfigMap or a script may point the server to one, which the bot can't see. */
const passwordFiles = [
  'password',
  'root-password',
  'postgres-password',
  'mariadb-password',
  'mysql-password',
];

function mountedPasswords({ volumeMounts, image }: Container, pod: PodSpec): readonly OwnPassword[] {
  if (image.includes('dragonfly')) return [];
  return volumeMounts
    .flatMap(({ name }) => secretsInVolume(name, pod))
    .flatMap(({ name: secret, items }) =>
      passwordFiles
        .filter((key) => !items?.length || items.some((item) => item.key === key))
        .map((key) => ({ secret, key, taken: 'once' as const })),
    );
}

/** Whether a Helm value is the password of the chart's database, or of a database that the chart includes. */
export function isInitialPasswordValue(chart: string, targetPath: string): boolean {
  return /(?:^|\.)(?:postgres(?:ql)?|mariadb|mysql|mongodb)(?:-ha|-galera)?\.(?:global\.\w+\.)?auth\.\w*[pP]asswords?$/.test(
    `${chart}.${targetPath}`,
  );
}

/** More passwords than any realistic pod has. */
const maxOwnPasswords = 300;
