/* Turns the state of a running installation into samples of stored data. */
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Installation } from '../support/installation.ts';
import type { JsonSchema } from '../support/json-schema.ts';
import { journalOf, roleOf, signatureAnnotation, signatureFor } from '../support/leases.ts';
import type { RecordFormat } from '../support/product.ts';
import type { Samples, SigningKeys } from '../support/releases.ts';
import { pathsWithMetadata } from '../support/scenario.ts';

export function sampleLeases(installation: Installation): Samples['stored/leases'] {
  const leases = installation.leases().filter((lease) => roleOf(lease) !== 'journal');
  return Object.fromEntries(leases.map((lease) => [lease.metadata.name, lease]));
}

export function sampleMetadata(
  { world: { vault } }: Installation,
  paths = pathsWithMetadata,
): Samples['stored/metadata'] {
  return Object.fromEntries(
    paths.map((path) => {
      const keys = Object.keys(vault.read(path)?.data ?? {});
      return [path, { version: vault.versions(path)[0]?.version ?? 0, keys, custom: vault.custom(path) }];
    }),
  );
}

export function sampleMessages(installation: Installation): Samples['stored/messages'] {
  const inChannels = installation.messages().filter(({ channel }) => channel.startsWith('C'));
  return inChannels.map(({ ts, channel, text, blocks }) => ({ ts, channel, text, blocks }));
}

/** `base` has the files of the base branch from before any pull request was merged. */
export async function samplePullRequests(
  { world: { gitHost }, requests }: Installation,
  base: ReadonlyMap<string, string>,
): Promise<Samples['stored/pull-requests']> {
  const commitMessages = requests
    .filter(({ method, url }) => method === 'POST' && url.endsWith('/git/commits'))
    .map(({ body }) => (JSON.parse(body) as { message: string }).message);
  const open = gitHost.pulls().filter(({ merged }) => merged === undefined);
  return Promise.all(
    open.toReversed().map(async ({ title, body, branch, head }) => {
      const { files } = await gitHost.tree(branch);
      const changed = [...files.keys(), ...base.keys()].filter((path) => files.get(path) !== base.get(path));
      const commitMessage = commitMessages.find((message) => message.includes(branch.slice(-8)));
      if (commitMessage === undefined) throw new Error(`no commit message has the ID of ${branch}`);
      const contents = Object.fromEntries(changed.map((path) => [path, files.get(path) ?? null]));
      return { title, body, branch, head, commitMessage, files: contents };
    }),
  );
}

/** Keeps the first version of each journal state, and adds one that is large enough to be compressed. */
export function sampleJournals(
  versions: readonly KubeObject[],
  format: RecordFormat,
  keys: SigningKeys,
): Samples['stored/journals'] {
  const samples: Record<string, KubeObject> = {};
  for (const lease of versions.filter((each) => roleOf(each) === 'journal')) {
    const { kind, phase } = journalOf(lease);
    if (phase !== 'closed' || kind === 'rotate') samples[sampleName(lease, keys)] ??= lease;
  }
  const rotation = samples['rotate ended 5'];
  if (rotation === undefined) throw new Error('the scenario finished no rotation');
  const journal = journalOf(rotation);
  const readers = Array.from({ length: 1_000 }, () => journal.state['readers']).flat();
  const compressed = format.encode(rotation, { ...journal, state: { ...journal.state, readers } }, keys);
  return { ...samples, 'rotate ended 5 compressed': compressed };
}

function sampleName(lease: KubeObject, keys: SigningKeys): string {
  const { kind, phase, step, state, actor } = journalOf(lease);
  const { change, category } = (state['progress'] ?? {}) as { change?: string; category?: string };
  // The first signature of a Lease covers its creation time, because it has no uid yet.
  const coversUid = lease.metadata.annotations?.[signatureAnnotation] === signatureFor(lease, keys);
  const signer = actor.surface === 'terminal' ? `by ${actor.id}` : undefined;
  const parts = [kind, change, category, phase, step, signer, coversUid ? undefined : 'signed at creation'];
  return parts.filter((part) => part !== undefined).join(' ');
}

/** Whether this release reads a journal that has a field it doesn't know. */
export function ignoresUnknownFields(journal: KubeObject, format: RecordFormat, keys: SigningKeys): boolean {
  try {
    format.decode(format.encode(journal, { ...journalOf(journal), addedLater: true }, keys), keys);
    return true;
  } catch {
    return false;
  }
}

export function allowingUnknownFields(schema: JsonSchema): JsonSchema {
  const keep = (key: string, value: unknown): unknown =>
    key === 'additionalProperties' && value === false ? undefined : value;
  return JSON.parse(JSON.stringify(schema, keep)) as JsonSchema;
}
