/** Converts failed Vault requests to user-facing errors. */

import { z } from 'zod';
import type { ErrorCode } from '../../core/errors.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { undeleteCommand } from '../../ports/vault.ts';
import type { Answer, NoAnswer } from '../http.ts';
import { GoneVersion, Refusal } from './schemas.ts';

/** Describes a Vault request for error messages and retry decisions. */
export interface Attempt {
  /** The action as a gerund: "writing kv/media/jellyfin". */
  readonly doing: string;
  /** The path as it appears in policies. The request needs `capability` on it. */
  readonly path: string;
  readonly capability: 'read' | 'list' | 'create' | 'patch' | 'update';
  /** Whether the request is a write, which may have been applied even if no response arrived. */
  readonly writes: boolean;
  /** The request is idempotent. */
  readonly isRepeatable?: true;
}

/** Redirects are never followed, because that would send the token to another address. */
export function isRedirect(status: number): boolean {
  return status >= 300 && status < 400;
}

const lookAtReplicas = '`/vault status` shows the replicas.';

/** The error for a request that got no response. */
export function noAnswerFault(
  asked: Attempt,
  { isSent: sent, why }: Pick<NoAnswer, 'isSent' | 'why'>,
): ChatelaineError {
  return fault(asked, {
    code: sent && asked.writes ? 'vault-no-answer' : 'vault-unreachable',
    wrong: `Vault ${why}${sent ? '' : '; nothing was sent'}`,
    next: lookAtReplicas,
    open: sent,
  });
}

interface Words {
  readonly code: ErrorCode;
  readonly wrong: string;
  readonly next: string;
  /** True if it is unknown whether a write was applied. */
  readonly open?: boolean;
}

function fault(asked: Attempt, { code, wrong, next, open = false }: Words, status?: number): ChatelaineError {
  const state = open && asked.writes ? 'The change may have been made or not.' : 'Nothing changed.';
  return new ChatelaineError({
    code,
    doing: asked.doing,
    wrong,
    state,
    next,
    isUnsure: open && asked.writes,
    status,
  });
}

/** The error for a failure status that the caller doesn't handle itself. */
export function answerFault(asked: Attempt, answer: Answer): ChatelaineError {
  return fault(asked, wordsFor(asked, answer), answer.status);
}

const unseal = 'See which replicas are sealed, and what unseals them, with /vault status.';

/** The error text for transient failures, by HTTP status. */
const notYetWords: Readonly<Record<number, Words>> = {
  412: {
    code: 'vault-unreachable',
    wrong: 'the replica that answered hasn’t caught up yet (HTTP 412)',
    next: lookAtReplicas,
  },
  429: {
    code: 'vault-unreachable',
    wrong: 'Vault is rate limiting the bot (HTTP 429)',
    next: 'Ask again in a minute.',
  },
};

function wordsFor(asked: Attempt, answer: Answer): Words {
  const { status } = answer;
  if (isSealed(answer)) return { code: 'vault-sealed', wrong: 'Vault is sealed', next: unseal };
  if (status === 403) return denied(asked);
  if (isRedirect(status) || (status === 503 && isVaultAnswer(answer))) {
    return {
      // A standby forwards requests, and also responds this way if the active node applied the write and then
      // crashed.
      code: asked.writes ? 'vault-no-answer' : 'vault-unreachable',
      wrong: 'no replica of Vault is active: only a standby answered',
      next: lookAtReplicas,
      open: true,
    };
  }
  const notYet = notYetWords[status];
  if (notYet !== undefined) return notYet;
  if (status < 500) {
    return {
      code: 'vault-unexpected',
      wrong: `Vault refused it (HTTP ${status}) without a reason that the bot knows`,
      next: "Vault's log has the reason.",
    };
  }
  // Vault may have failed partway through a write, or a proxy may have timed out while Vault completed it.
  return {
    code: asked.writes ? 'vault-no-answer' : 'vault-unreachable',
    wrong: `Vault or something in front of it failed (HTTP ${status})`,
    next: lookAtReplicas,
    open: true,
  };
}

/** This is the only 503 that guarantees that the request was not applied. */
function isSealed({ status, body }: Answer): boolean {
  const errors = Refusal.safeParse(body).data?.errors ?? [];
  return status === 503 && errors.some((each) => each.includes('Vault is sealed'));
}

/**
 * Whether the error came from Vault itself. A service mesh or ingress may return 503 even after forwarding the
 * request.
 */
export function isVaultAnswer({ isJson, body }: Answer): boolean {
  return isJson && Refusal.safeParse(body).success;
}

function denied({ capability, path }: Attempt): Words {
  return {
    code: 'vault-denied',
    wrong: `the bot's policy does not allow ${capability} on ${path}`,
    next: 'Compare the policy in Vault with manifests/vault/chatelaine.hcl.',
  };
}

/** The error for a successful response with an unexpected body, such as a proxy's page or a different API version. */
export function unexpectedAnswer(asked: Attempt, { status }: Pick<Answer, 'status'>): ChatelaineError {
  const words: Words = {
    code: asked.writes ? 'vault-no-answer' : 'vault-unexpected',
    wrong: `the answer (HTTP ${status}) didn’t come from Vault`,
    next: 'Check whether a proxy stands between the bot and Vault.',
    open: true,
  };
  return fault(asked, words, status);
}

/** The error for a path that has no versions. */
export function missingFault({ doing }: Attempt, where: string): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-missing',
    doing,
    wrong: `there is nothing at ${where}`,
    state: 'Nothing changed.',
    next: 'Check which path the ExternalSecret names, and whether it was ever written.',
    status: 404,
  });
}

/** The error for a path whose latest version was deleted or destroyed. */
export function deletedFault(
  { doing }: Attempt,
  where: string,
  { version, destroyed }: { readonly version: number; readonly destroyed: boolean },
): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-deleted',
    doing,
    wrong: `v${version}, the newest at ${where}, was ${destroyed ? 'destroyed' : 'deleted'}`,
    state: 'Nothing changed.',
    next: destroyed
      ? 'It can’t be restored: somebody with the right to write there has to write a new version.'
      : `Somebody with the right to restores it (\`${undeleteCommand(where, version)}\`) or writes a new version.`,
    status: 404,
  });
}

/** Returns the validated body of a 200 response. Throws the matching error for any other response. */
export function parseAnswer<Schema extends z.ZodType>(
  attempt: Attempt,
  schema: Schema,
  answer: Answer,
): z.infer<Schema> {
  if (answer.status !== 200) throw answerFault(attempt, answer);
  const parsed = schema.safeParse(answer.body);
  // Discard zod's error, because it quotes the response.
  if (!parsed.success) throw unexpectedAnswer(attempt, answer);
  return parsed.data;
}

/**
 * Creates the error for a 404 from KV v2. The body names the deleted version, or is empty if the path never had one.
 */
export function notFoundFault(attempt: Attempt, where: string, answer: Answer): Error {
  const gone = GoneVersion.safeParse(answer.body);
  if (!gone.success) return missingFault(attempt, where);
  const { data } = gone.data;
  return deletedFault(attempt, where, 'metadata' in data ? data.metadata : data);
}
