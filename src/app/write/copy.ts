/** Reads the values that `chatelaine write` copies. */

import type { WriteLine } from '../../changes/entry/line.ts';
import { sentence } from '../../core/cards/card.ts';
import { readVersion } from '../../worker/versions.ts';
import type { ExternalSecret, OwnCluster } from './cluster.ts';
import type { Entry } from './enter.ts';
import { askAgain, refusal } from './errors.ts';
import { type Payload, secretPayloads, versionPayload } from './payloads.ts';
import { findSecretProblems, makerOf } from './secret-problems.ts';
import type { OwnVault } from './vault.ts';

interface Sources extends Pick<Entry, 'questions' | 'warn'> {
  readonly vault: OwnVault;
  readonly cluster: () => OwnCluster;
  readonly externalSecrets: readonly ExternalSecret[];
}

export async function readCopiedValues(line: WriteLine, sources: Sources): Promise<readonly Payload[]> {
  const { source, mount, writes } = line;
  const { vault, cluster, externalSecrets: all } = sources;
  if (source?.kind === 'path') {
    const read = await readVersion(vault, { mount, path: source.path }, source.version);
    if (read === undefined)
      throw refusal(
        `version ${source.version} of ${mount}/${source.path} was deleted`,
        askAgain,
        'vault-deleted',
      );
    return writes.map((write) => versionPayload(write, read.data));
  }
  if (source === undefined) throw new Error('the line has nothing to copy');
  const secrets = await Promise.all(source.secrets.map((name) => cluster().secret(source.namespace, name)));
  const problems = line.isRepair ? [] : secrets.flatMap((each) => findSecretProblems(each, all));
  for (const { problem, next } of problems) {
    // These problems lose no value, so a script continues.
    if (sources.questions.hasPerson)
      throw refusal(problem, `${next} Then run the line in Chatelaine’s message.`);
    sources.warn(`${sentence(problem)} ${next}`);
  }
  return secretPayloads(
    line,
    source,
    new Map(secrets.map(({ metadata, data }) => [metadata.name, data])),
    (secret, key) =>
      (source.externalSecrets.length === 1 ? all[0] : makerOf(secret, all))?.spec.target.template?.data?.[
        key
      ],
  );
}
