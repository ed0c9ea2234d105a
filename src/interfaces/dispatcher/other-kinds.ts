/**
 * Decides for every command what a name means that no ExternalSecret has: first a certificate, then a SOPS file, then
 * a deleted or proposed secret. The names of workloads and paths in Vault come last, in resolve-names.ts.
 */

import type { CommandReply } from '../../core/cards/card.ts';
import { type Message, say, storedCommand, suggest } from '../../core/cards/message.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { ageKeyRunbook, keysOf } from '../../core/formats/sops/summary.ts';
import { shellPath } from '../../core/names/git.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { listUpTo } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { readingsIn, searchName } from '../../engine/permissions/name-readings.ts';
import { everySpelling } from '../../engine/permissions/secret-names.ts';
import { certificatesNamed } from '../../engine/permissions/visible-certificates.ts';
import { loadedMountViews } from '../../engine/views.ts';
import type { CatalogSource } from '../../workflows/bootstrap/catalog.ts';
import { type FileSearch, type FoundSecret, findInstead } from '../../workflows/bootstrap/find.ts';
import { keysToName } from '../../workflows/bootstrap/leak-wording.ts';
import { type BootstrapSecret, isFromGit } from '../../workflows/bootstrap/secret.ts';
import { unlessRefused } from './unless-refused.ts';

export interface OtherKinds<Context, Args> {
  /** Without it, the command refuses a SOPS file, and says what works instead. */
  readonly forFile?: (
    context: Context,
    file: FoundSecret,
    args: Args,
  ) => CommandReply | Promise<CommandReply>;
  /** For a name that may be that of a deleted or proposed secret. It rethrows `error` if it has no answer. */
  readonly forUnknown?: (context: Context, args: Args, error: unknown) => Promise<CommandReply>;
}

/** Continues after the command's handler has thrown `error`, and rethrows that unless it is about an unknown name. */
export async function answerAboutOther<Context extends CatalogSource & RequestContext, Args extends object>(
  context: Context,
  {
    name,
    writes,
    forFile,
    forUnknown,
  }: OtherKinds<Context, Args> & { readonly name: string; readonly writes: boolean },
  args: Args,
  error: unknown,
): Promise<CommandReply> {
  const typed = targetOf(args);
  if (typed === undefined || !(forFile || isAboutName(error))) throw error;
  const search: FileSearch = {
    typed,
    keys: typedKeysOf(args),
    namesInVault: () => namesInVault(context, typed),
    mustRuleOutFiles: () => writes && usesOtherSecret(context, typed),
  };
  await assertNoCertificate(context, name, search, error);
  const found = await findInstead(context, search, error).catch((other: unknown) => ({ error: other }));
  if ('secret' in found && forFile) return forFile(context, found, args);
  if ('secret' in found && isFromGit(found.secret)) throw fileRefusal(name, found);
  return (forUnknown ?? rethrow)(context, args, 'error' in found ? found.error : error);
}

function rethrow(_context: unknown, _args: unknown, error: unknown): never {
  throw error;
}

function isAboutName(error: unknown): boolean {
  return isKnownError(error) && error.unknownNames !== undefined;
}

function targetOf(args: object): string | undefined {
  return 'target' in args && typeof args.target === 'string' ? args.target : undefined;
}

/** A command that accepts certificates has already looked. A certificate has no keys to name, so they mean a workload. */
async function assertNoCertificate(
  context: RequestContext,
  command: string,
  search: FileSearch,
  error: unknown,
): Promise<void> {
  if (!isKnownError(error, 'no-such-secret')) return;
  const { typed, keys } = search;
  const [certificate] = await certificatesNamed(context, typed);
  const others = certificate && search.namesInVault();
  if (certificate === undefined || others === undefined || (keys.length > 0 && others.length > 0)) return;
  const target = formatObjectName(certificate);
  const instead =
    others.length === 0 ? '' : ` For the workload of that name, specify ${listUpTo(others, 5)}.`;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `running /${command}`,
    problem: `${target} is a certificate, and this command doesn’t work for those`,
    next: say`To see it, run ${suggest('secret status', { target })}. To renew it, run ${suggest('secret rotate', { target })}.${instead}`,
  });
}

function typedKeysOf(args: object): readonly string[] {
  return 'properties' in args && Array.isArray(args.properties) ? args.properties.map(String) : [];
}

function searchInVault(
  { fleet, actor }: RequestContext,
  typed: string,
): ReturnType<typeof searchName> | undefined {
  return unlessRefused(() => searchName(loadedMountViews(fleet), actor, typed, everySpelling));
}

/** Whether the word names a workload that also uses a Secret which no ExternalSecret owns. */
function usesOtherSecret(context: RequestContext, typed: string): boolean {
  return (searchInVault(context, typed)?.matches ?? []).some(({ workload, of: { view } }) => {
    if (workload === undefined) return false;
    const owners = view.secretSync.secretOwners(workload.namespace);
    return view.workloads
      .secretsNamedBy(workload)
      .some((name) => owners.every(({ secret }) => secret !== name));
  });
}

function namesInVault(context: RequestContext, typed: string): readonly string[] {
  const search = searchInVault(context, typed);
  return search === undefined ? [] : readingsIn(search, 'secret').map(({ name }) => name);
}

function fileRefusal(command: string, { secret, namesakes }: FoundSecret): Error {
  const { name } = secret;
  const instead =
    namesakes.length === 0 ? '' : ` If you meant a secret from Vault, specify ${listUpTo(namesakes, 5)}.`;
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `running /${command}`,
    problem: `${name} is stored in Git, and this command only works for secrets from Vault`,
    next: say`${stepFor(command, secret)} For its file and its workloads, run ${suggest('secret status', { target: name })}.${instead}`,
  });
}

function stepFor(command: string, { name, path, file, isAgeKey }: BootstrapSecret): Message | string {
  if (command === 'secret history')
    return path === undefined
      ? 'Its history is that of its file.'
      : `To see who changed it, run ${storedCommand(shell`git log --follow -- ${shellPath(path)}`)} in a clone.`;
  if (command === 'secret get') return 'Only someone with its age key can decrypt it.';
  if (isAgeKey) return `To replace it, follow ${ageKeyRunbook}.`;
  const properties = keysToName(file ? keysOf(file) : []);
  return say`To replace a value, run ${suggest('secret rotate', { target: name, properties })}.`;
}
