/** Reads what a branch's rulesets and classic protection rule on GitHub mean for the bot's token. */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { isKnownError } from '../../../../core/errors.ts';
import type { BranchName } from '../../../../core/names/git.ts';
import type { Protection } from '../dialect.ts';
import { listPages, type PageQuery } from '../pagination.ts';
import { encodePath, type HostClient } from '../request.ts';

export const Branch = z.object({
  protection: z
    .object({
      enabled: z.boolean().nullish(),
      required_status_checks: z.object({ contexts: z.array(z.string()) }).nullish(),
    })
    .nullish(),
});

export const Rule = z.object({
  type: z.string(),
  ruleset_id: z.int().nullish(),
  parameters: z
    .object({
      required_status_checks: z.array(z.object({ context: z.string() })).nullish(),
      required_approving_review_count: z.int().nullish(),
      require_code_owner_review: z.boolean().nullish(),
      required_reviewers: z.array(z.object({ minimum_approvals: z.int().nullish() })).nullish(),
    })
    .nullish(),
});

export type Rule = z.infer<typeof Rule>;

const Ruleset = z.object({ current_user_can_bypass: z.string().nullish() });

interface RulesQuery {
  readonly base: BranchName;
  readonly size: PageQuery['size'];
  readonly signsCommits: boolean;
}

export async function refusesBotCommits(host: HostClient, query: RulesQuery, call: Call): Promise<boolean> {
  if (query.signsCommits) return false;
  const rules = await readRules(host, query, call);
  return rules !== 'not-in-plan' && requiresSignatures(rules);
}

function requiresSignatures(rules: readonly Rule[]): boolean {
  return rules.some(({ type }) => type === 'required_signatures');
}

function readingRules(base: BranchName): string {
  return `reading the branch protection rules for ${base}`;
}

export async function readProtection(
  host: HostClient,
  { base, size, signsCommits }: RulesQuery,
  call: Call,
): Promise<Protection> {
  const activity = readingRules(base);
  const branch = await host.find(Branch, { path: `/branches/${encodePath(base)}`, activity }, call);
  const rules = await readRules(host, { base, size }, call);
  if (rules === 'not-in-plan') return { isInPlan: false };
  const classic = branch?.protection?.required_status_checks?.contexts ?? [];
  const rulesetChecks = rules.flatMap(({ parameters }) => parameters?.required_status_checks ?? []);
  const access = await readAccess(host, rules, activity, call);
  return {
    requiredChecks: [...classic, ...rulesetChecks.map(({ context }) => context)],
    refusesBotCommits: !signsCommits && requiresSignatures(rules),
    ...(branch && (branch.protection?.enabled === false ? access : withClassicRule(access))),
  };
}

type Access = Pick<Protection, 'botMayPush' | 'botMayMerge'>;

/** Only an admin can see whom a classic rule allows. It can't allow what a ruleset forbids. */
function withClassicRule(byRulesets: Access): Access {
  return { botMayMerge: byRulesets.botMayMerge === 'no' ? 'no' : 'unknown' };
}

/** The list is empty on GitHub Enterprise Server versions that don't support rulesets. */
async function readRules(
  host: HostClient,
  { base, size }: Pick<RulesQuery, 'base' | 'size'>,
  call: Call,
): Promise<readonly Rule[] | 'not-in-plan'> {
  const request = { path: `/rules/branches/${encodePath(base)}`, activity: readingRules(base) };
  try {
    return await listPages(host, Rule, { request, size }, call);
  } catch (error) {
    if (isKnownError(error, 'forge-missing')) return [];
    // Anyone who can read a repository can read its rulesets. A 403 therefore means GitHub Free, which has no
    // rulesets for private repositories.
    if (isKnownError(error, 'forge-denied')) return 'not-in-plan';
    throw error;
  }
}

/** A rule applies to the token unless GitHub says that the token can bypass its ruleset. */
async function readAccess(
  host: HostClient,
  rules: readonly Rule[],
  activity: string,
  call: Call,
): Promise<Access> {
  const limiting = rules.filter(({ type }) => ['update', 'pull_request', 'merge_queue'].includes(type));
  const bypasses = await Promise.all(
    limiting.map(async ({ ruleset_id: id }) => {
      if (id == null) return undefined;
      const response = await host.send(
        { path: `/rulesets/${id}`, activity, allowedStatuses: [403, 404] },
        call,
      );
      return Ruleset.safeParse(response.body).data?.current_user_can_bypass;
    }),
  );
  const forPushes = limiting.filter((_, at) => bypasses[at] !== 'always' && bypasses[at] !== 'exempt');
  const forMerges = limiting.filter((_, at) => (bypasses[at] ?? 'never') === 'never');
  const whenAllowed = forMerges.some(requiresApproval) ? 'once-approved' : 'yes';
  return {
    botMayPush: forPushes.length === 0,
    botMayMerge: forMerges.some(({ type }) => type === 'update') ? 'no' : whenAllowed,
  };
}

/** Code owners and required reviewers may cover only some files. A team with no minimum is only asked for a review. */
function requiresApproval({ parameters }: Rule): boolean {
  const { required_approving_review_count: count, required_reviewers: teams } = parameters ?? {};
  const minimums = [count, ...(teams ?? []).map((each) => each.minimum_approvals)];
  return parameters?.require_code_owner_review === true || minimums.some((each) => (each ?? 0) > 0);
}
