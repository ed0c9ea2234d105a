/** Finds out what kind of object `secret remove` is about, if the user didn't say. */

import {
  amendError,
  type ChatelaineError,
  errorBeforeChange,
  fallBackOn,
  isKnownError,
} from '../../../src/core/errors.ts';
import {
  planRemoval,
  type Removal,
  type RemovalRequest,
} from '../../../src/features/pull-requests/plan/removal.ts';
import type { Category } from '../../../src/repository/manifests.ts';
import { parseTarget } from '../../../src/workflows/proposals/parse-target.ts';
import type { ProposalContext } from '../../../src/workflows/proposals/services.ts';

type Request = Omit<RemovalRequest, 'category'>;

/** Plans the removal of the ExternalSecret with this name, or else of the Certificate or the encrypted file. */
export async function planRemovalByName(context: ProposalContext, request: Request): Promise<Removal> {
  try {
    return await planRemoval(context, { ...request, category: 'application' });
  } catch (error) {
    if (!isKnownError(error, 'manifest-missing') || mayBeExternalSecret(context, request)) throw error;
    const certificate = await planIfInGit(context, request, 'certificate');
    const file = await planIfInGit(context, request, 'bootstrap');
    if (certificate !== undefined && file !== undefined) throw bothExist(request.target);
    const found = certificate ?? file;
    if (found === undefined)
      throw amendError(error, { unknownNames: { words: [request.target], form: 'manifest' } });
    return found;
  }
}

/** An ExternalSecret can exist without a manifest that the bot finds, for example if a Helm chart creates it. */
function mayBeExternalSecret({ cluster, secretSync, view }: ProposalContext, { target }: Request): boolean {
  return !cluster.health().ready || secretSync.externalSecret(parseTarget(target, view)) !== undefined;
}

async function planIfInGit(
  context: ProposalContext,
  request: Request,
  category: Category,
): Promise<Removal | undefined> {
  return planRemoval(context, { ...request, category }).catch(fallBackOn(['manifest-missing'], undefined));
}

function bothExist(target: string): ChatelaineError {
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: 'planning a removal',
    problem: `both a Certificate and an encrypted Secret are named ${target}`,
    next: 'Choose one with `--category certificate` or `--category bootstrap`.',
    argument: 'category',
  });
}
