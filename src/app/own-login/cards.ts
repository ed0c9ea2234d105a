/** The wording of `--own-login` without a configuration file. */

import type { Action, Card, CommandReply, KeyAssumption, Text } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { isSameVault } from '../../core/names/vault-address.ts';
import type { PlanStep } from '../../core/plan.ts';
import { errorFacts } from '../../core/result/facts.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { refusedCard } from '../../interfaces/dispatcher/error-cards.ts';
import { unchangedLine } from '../../interfaces/dispatcher/plan/cards.ts';
import { quoteForShell } from '../../interfaces/terminal/shell-commands.ts';
import { type Assumptions, describeLimits, describeVault, nameOfStore } from '../read-only/answers.ts';
import type { WayBack } from './check-plan.ts';
import { recordsLeak } from './supported.ts';

export type TypedRequest = Pick<DispatchRequest, 'command' | 'rawArgs'>;

export interface CheckedPlan {
  readonly steps: readonly PlanStep[];
  readonly wayBack: WayBack | undefined;
  readonly isGuided: boolean;
  readonly keepsNewValue: boolean;
  /** Set if the Vault token may expire before the plan has run (ISO 8601). */
  readonly tokenExpires: string | undefined;
}

export function describeAccess(assumed: Assumptions): readonly string[] {
  return [
    `Using your own login for the context ${assumed.context} and ${describeVault(assumed)}.`,
    ...describeLimits(assumed),
  ];
}

/** Says where a plan runs. `isAsked` is set if a person answers for the Vault and the plan. */
export function withAccess(card: Card, assumed: Assumptions, isAsked: boolean): Card {
  if (!isAsked)
    return withMoreLines(card, [
      ...describeAccess(assumed),
      'Chatelaine can’t see other clusters, or a bot elsewhere that shares this Vault.',
    ]);
  const { context, address = '', store } = assumed;
  const alias = isSameVault(address, store.server) ? '' : ` (${nameOfStore(store)} in the cluster)`;
  const fields = [
    ...(card.fields ?? []),
    { label: 'Context', value: `${context} (other clusters aren’t checked)` },
    { label: 'Vault', value: `${nameOfStore({ ...store, server: address })}${alias}, with your own login` },
  ];
  return withMoreLines({ ...card, fields }, describeLimits(assumed));
}

/** Adds the lines that only apply to this mode. */
export function describeOwnPlan(
  request: TypedRequest,
  { steps, wayBack, tokenExpires, ...mode }: CheckedPlan,
): readonly Text[] {
  const { rereads, every = 'never' } = request.rawArgs;
  const restored = steps.find(({ action }) => action === 'restore')?.restoredVersion;
  const lines: readonly (Text | false)[] = [
    request.command.name !== 'secret new' && wayBack !== undefined && describeWayBack(request, wayBack, mode),
    restored !== undefined && `To copy v${restored}, Chatelaine reads its values with your token.`,
    rereads === false &&
      request.command.name === 'secret policy' &&
      'With --no-rereads, the workloads that mount the value are restarted after a change.',
    every !== 'never' && 'Reminders require a running bot. To install it, run `chatelaine init`.',
    tokenExpires !== undefined && [
      'Your Vault token expires at ',
      { time: tokenExpires },
      ', which may be before this has finished.',
    ],
  ];
  return lines.filter((line) => line !== false);
}

function describeWayBack(
  { command }: TypedRequest,
  { version, isPermitted }: WayBack,
  { isGuided, keepsNewValue }: Pick<CheckedPlan, 'isGuided' | 'keepsNewValue'>,
): string {
  if (keepsNewValue) return 'With --no-rollback, the new value stays even if it breaks an app.';
  if (command.name === 'secret set' && isPermitted)
    return isGuided
      ? `A wrong value can take the app down. Chatelaine then offers the last working value, unless that has leaked or was revoked.`
      : 'A wrong value can take the app down, and stays until you undo the change yourself.';
  return isPermitted
    ? `If the new value breaks a healthy app, Chatelaine reads v${version} with your token, and restores it unless it has leaked. To prevent that, add --no-rollback.`
    : `If the new value breaks an app, Chatelaine can’t restore v${version}, because your token lacks \`read\` or \`update\` on this path.`;
}

export function withMoreLines(card: Card, lines: readonly Text[]): Card {
  return { ...card, lines: [...(card.lines ?? []), ...lines] };
}

/** Puts the person's task before the plan's other notes. */
export function withAssumptionFirst(card: Card, assumption: KeyAssumption | undefined): Card {
  return { ...card, lines: [...(assumption?.lines ?? []), ...(card.lines ?? [])] };
}

export function guidedPlan({ rawArgs }: TypedRequest, card: Card): Card {
  return {
    ...card,
    title: `Plan for ${String(rawArgs['target'] ?? 'the leak')}`,
    lines: card.lines?.filter((line) => line !== unchangedLine),
  };
}

/** A plan's steps are its fields, which would otherwise follow its warnings. */
export function withStepsFirst({ fields = [], ...card }: Card): readonly Card[] {
  const { state, title } = card;
  if (fields.length === 0) return [card];
  const hasNotes = [card.lines, card.actions, card.details, card.links].some((each) => each?.length);
  return hasNotes
    ? [
        { state, title, fields },
        { ...card, title: 'Before you continue' },
      ]
    : [{ ...card, fields }];
}

const entered = 'you enter the new value yourself';

const effectsOfAnswers: Readonly<Record<string, string>> = {
  'vault-only': 'Chatelaine may generate one',
  shared: entered,
  external: entered,
  'encryption-key': 'Chatelaine won’t replace it',
};

/** Says where an answer about a key leads. A terminal has more room for that than a button. */
export function withEffect(action: Action): Action {
  const effect = effectsOfAnswers[String(action.command.args['location'])];
  return effect === undefined ? action : { ...action, label: `${action.label} (${effect})` };
}

export function withSourceHint(offer: Card): Card {
  const hint = 'To choose differently for a key, add --source KEY=generate or --source KEY=enter.';
  return withMoreLines({ ...offer, actions: [] }, [hint]);
}

export function revocationCards({ operationCard, vendorKeys = [] }: CommandReply): readonly Card[] {
  return operationCard?.state === 'success' ? vendorKeys.map(revocationCard) : [];
}

function revocationCard({ keys, revokeAt }: KeyAssumption): Card {
  return {
    state: 'waiting',
    title: `Check that the app works with the new ${keys.join(', ')}, then revoke the old one`,
    lines: [
      `Chatelaine hasn’t tested the new value, and won’t remind you. Revoke the old one at ${revokeAt}`,
    ],
  };
}

/** Follows the title and the first line of a failure. */
export function restOfResult(result: Card): Card {
  return { ...result, title: 'What to do next', lines: result.lines?.slice(1) };
}

export const noUndoOffered: Card = {
  state: 'warning',
  title: 'The old value has leaked, was revoked or has expired, so set a working one instead of going back',
};

export function sameVaultQuestion({ address, context, store }: Assumptions): string {
  return `The cluster (${context}) reads from ${nameOfStore(store)}. Is that the same Vault as ${address}, for example through an Ingress or a port-forward?`;
}

export function vaultNotConfirmed(
  { address, context, store, needsContext }: Assumptions,
  wasAsked = false,
): ChatelaineError {
  const flags = [
    '--store-address',
    withoutLogin(store.server),
    ...(needsContext ? ['--context', context] : []),
  ];
  const why = needsContext ? ' (both, because your kubeconfig has several clusters)' : '';
  const confirmation = wasAsked
    ? 'run the command again, and answer yes'
    : `add ${flags.map(quoteForShell).join(' ')}${why}`;
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'checking the address of Vault',
    problem: `nothing shows that ${address} is the Vault that the context ${context} reads as ${nameOfStore(store)}`,
    next: `If they are different Vaults, correct VAULT_ADDR or --context. If they are the same, ${confirmation}.`,
  });
}

function withoutLogin(server: string): string {
  const { origin, pathname } = new URL(server);
  return pathname === '/' ? origin : `${origin}${pathname}`;
}

export function refusedAnswer(request: TypedRequest, error: ChatelaineError): CommandReply {
  const { requestId: _id, ...card } = refusedCard(request, error, '');
  return { card, facts: () => errorFacts(error) };
}

/** For the time before a change starts. */
export function stoppedEarly(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'running the command',
    problem: 'the command was interrupted',
    state: 'The change had not started.',
    next: 'To start over, run the command again.',
  });
}

/** The engine's own message promises that a bot pod will finish the work. */
export function interruptedAnswer({ command, rawArgs }: TypedRequest, hasWritten: boolean): CommandReply {
  const target = String(rawArgs['target']);
  const [status, sync, undo] = [
    suggest('secret status', { target }),
    suggest('secret sync', { target }),
    suggest('secret undo', { target }),
  ];
  const advice = !command.writes
    ? { state: 'The change may have been saved.', next: 'To make sure, run the command again.' }
    : {
        state:
          'Vault may have a new version that the apps don’t have yet. Nothing continues in the background, and nothing is undone automatically.',
        next: say`To see the state, run ${status}. To finish the change, run ${sync}. If it broke an app, and the old value hasn’t leaked, run ${undo}.`,
      };
  const error = hasWritten
    ? new ChatelaineError({
        code: 'stopping',
        activity: 'running the command',
        problem: 'the command was interrupted after the change had started',
        ...advice,
        outcomeUnknown: true,
      })
    : stoppedEarly();
  return { card: errorCard(error), facts: () => errorFacts(error) };
}

/** Comes before anything that can fail or wait. */
export const revokeFirst: Card = {
  state: 'warning',
  title: 'If a vendor issued the key, revoke it there now',
};

/** For a report that failed or was declined. */
export const unrecordedLeakAdvice =
  'Until the leak is recorded, don’t run `undo`, and add --no-rollback to `rotate` and `set`.';

export function withLeakAdvice({ command, rawArgs }: TypedRequest, answer: CommandReply): CommandReply {
  const { card, isLeakRecorded } = answer;
  if (card === undefined || isLeakRecorded || !recordsLeak(command.name, rawArgs)) return answer;
  return { ...answer, card: withMoreLines(card, [unrecordedLeakAdvice]) };
}
