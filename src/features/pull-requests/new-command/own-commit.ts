/** If `secret new` can't open a pull request, tells the requester what to commit instead. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import { commandExample, say } from '../../../core/cards/message.ts';
import { adviceOf, amendError, type ErrorCode, isKnownError } from '../../../core/errors.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { isPasswordLike, isValueInsteadOfName } from '../../../core/value-shapes.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { keyNamesOf, type ValueSourceOptions } from '../../../keys/values/sources.ts';
import { HelmRefusal } from '../../../repository/errors.ts';
import type { Draft } from '../../../repository/manifests.ts';
import { describeNote } from '../../../repository/notes.ts';
import { isStoredInVault, type NewSecretRequest } from '../../../workflows/proposals/request.ts';
import { draftAddition, draftNewSecret } from '../plan/draft.ts';
import { hasFormat } from './sources.ts';

type Change = 'new' | 'add';

/** The errors that a person's own commit gets around, and the changes for which it does. */
const solvedByOwnCommit: Partial<Record<ErrorCode, readonly Change[]>> = {
  // No Git host is configured. That includes unsupported ones, such as GitLab.
  'config-invalid': ['new', 'add'],
  // The namespace is new, or no directory is known to be deployed: a plugin, or a chart from another repository.
  'manifest-refused': ['new'],
  // The new file can't be listed in its kustomization or chart.
  'manifest-not-editable': ['new'],
  // The ExternalSecret comes from Helm values, a generator or another repository.
  'manifest-missing': ['add'],
};

const wording: Record<Change, { readonly commit: string; readonly message: string }> = {
  new: {
    commit: 'Or commit the ExternalSecret below with your app',
    message: 'it posts a message that asks for the first values',
  },
  add: {
    commit: 'Add the entries below to the ExternalSecret in your own commit',
    message: 'its alert asks for the missing values',
  },
};

interface Attempt {
  readonly request: NewSecretRequest;
  /** The existing ExternalSecret, if the request adds keys. */
  readonly secret: SyncedSecret | undefined;
  readonly args: ValueSourceOptions & { readonly location?: string | undefined; readonly source?: unknown };
}

/** Returns the error with the YAML to commit, or unchanged if there is none. Its code always stays the same. */
export async function withOwnCommit(
  context: CommandContext,
  error: unknown,
  attempt: Attempt,
): Promise<unknown> {
  const change = attempt.secret === undefined ? 'new' : 'add';
  if (!isKnownError(error) || solvedByOwnCommit[error.code]?.includes(change) !== true) return error;
  // This refusal already has the entries, escaped for its chart.
  if (change === 'add' && error instanceof HelmRefusal) return error;
  const draft = await draftFor(context, attempt).catch(fallBackTo(undefined, context.call));
  if (draft === undefined) return error;
  const lines = [
    takeOverLine(context, change, attempt.request.target),
    ...formatLines(attempt),
    ...draft.notes.map(describeNote),
  ];
  return amendError(error, { next: say`${adviceOf(error)}\n${lines.join('\n')}`, snippet: draft.lines });
}

async function draftFor(context: CommandContext, { request, secret }: Attempt): Promise<Draft | undefined> {
  const services = context.gitops ?? context.manifestServices?.(context.view);
  // A database user needs more than an ExternalSecret.
  if (services === undefined || !isStoredInVault(request.category) || request.database !== undefined)
    return undefined;
  // A value that was typed in place of a key must not be shown again, or committed.
  if (keyNamesOf(request.sources).some((key) => isValueInsteadOfName(key) || isPasswordLike(key)))
    return undefined;
  return secret === undefined
    ? draftNewSecret(context, services, request)
    : draftAddition(context, services, request, secret);
}

function takeOverLine({ alerts }: CommandContext, change: Change, target: string): string {
  const { commit, message } = wording[change];
  const command = commandExample('secret new', { target });
  return alerts === undefined
    ? `${commit}. Once that is in the cluster, run ${command}, and Chatelaine takes over from there.`
    : `${commit}. Once that is in the cluster, Chatelaine takes over: ${message}. To see the same plan then, run ${command}.`;
}

function formatLines({ args }: Attempt): readonly string[] {
  return hasFormat(args) || (args.typed ?? []).length > 0 || (args.location ?? args.source) !== undefined
    ? ['Your options for the values, such as their kind, weren’t saved. Check them in that plan.']
    : [];
}
