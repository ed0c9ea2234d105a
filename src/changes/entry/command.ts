/** Builds the commands with which a person writes a value. */

import type { Call } from '../../core/async/call.ts';
import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { isKnownError } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { assertPermitted, type Permit } from '../../core/permit.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import type { VersionState } from '../write/state.ts';
import { fingerprintOf, versionsOf } from './fingerprint.ts';
import { lineWords, type WriteLine } from './line.ts';

export interface LineContext {
  readonly vault: Pick<Vault, 'mount' | 'namespace' | 'clusterId' | 'metadata'>;
  readonly call: Call;
}

export interface PlannedLine extends Omit<WriteLine, 'mount' | 'fingerprint'> {
  /** For a copy from Secrets, the ExternalSecrets that `source` names. */
  readonly readers?: readonly Pick<SyncedSecret, 'name' | 'uid'>[];
}

/**
 * Returns a line of `chatelaine write`. A fact that Vault doesn't give is left out of the fingerprint, and the CLI then
 * asks a person, or may refuse a script. Every path needs a key or `allOf`, unless the line copies another path.
 */
export async function writeCommand(
  { vault, call }: LineContext,
  line: PlannedLine,
  permit: Permit,
): Promise<ShellCommand> {
  const read = async ({ path }: { readonly path: VaultPath }) =>
    [path, await vault.metadata(path, call).catch(unlessUnreadable)] as const;
  const existing = versionsOf(line).filter(({ version }) => version > 0);
  const [clusterId, stored] = await Promise.all([vault.clusterId(call), Promise.all(existing.map(read))]);
  return commandFromFacts(line, { vault, clusterId, metadata: new Map(stored) }, permit);
}

function unlessUnreadable(error: unknown): undefined {
  if (!isKnownError(error)) throw error;
  return undefined;
}

interface KnownFacts {
  readonly vault: Pick<Vault, 'mount' | 'namespace'>;
  readonly clusterId: string | undefined;
  readonly metadata: ReadonlyMap<string, Pick<SecretMetadata, 'versions'> | undefined>;
}

/** Like `writeCommand`, for a caller that can't make a request. */
export function commandFromFacts(
  { readers = [], ...planned }: PlannedLine,
  { vault: { mount, namespace }, clusterId, metadata }: KnownFacts,
  permit: Permit,
): ShellCommand {
  for (const { path } of planned.writes) assertPermitted(permit, `write ${path}`);
  const line = { ...planned, mount };
  const fingerprint = fingerprintOf(line, {
    clusterId,
    namespace,
    createdTime: (path, version) =>
      metadata.get(path)?.versions.find((each) => each.version === version)?.createdTime,
    uid: (name) => readers.find((each) => each.name === name)?.uid,
  });
  const words = lineWords({ ...line, fingerprint }).join(' ');
  return { ...shell`chatelaine write ${words}`, copiesFrom: line.source?.kind };
}

/** Returns the arguments of a stored command, unless it is another program than `chatelaine write`. */
export function storedWriteWords(command = ''): readonly string[] | undefined {
  const [program, subcommand, ...words] = command.split(' ');
  return program === 'chatelaine' && subcommand === 'write' ? words : undefined;
}

/** Says what a stored command requires. */
export function commandHelp(command: string): string {
  return storedWriteWords(command) !== undefined
    ? `It needs the Chatelaine CLI, works once, and never shows a value.`
    : `Paste it into Bash or Zsh.${command.includes('jq ') ? ' It requires jq.' : ''}`;
}

/** Returns a command that creates a new version with the contents of an earlier version. */
export function restoreCommand(
  { mount, path }: Pick<VersionState, 'mount' | 'path'>,
  version: number,
  permit: Permit,
): ShellCommand {
  assertPermitted(permit, `write ${path}`);
  return shell`bao kv rollback -mount=${mount} -version=${version} ${path}`;
}
