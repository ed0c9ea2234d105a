/** Shows each ExternalSecret, database user and workload of a delivery as a step on a card. */

import type { Step, StepState } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { reconcilerOf } from '../../../core/ports/workloads.ts';
import { clauseOf } from '../../../core/reasons/phrase.ts';
import { isPodReason } from '../../../core/reasons/pods.ts';
import { describeReason, describeReasonOf, phraseOf, type Reason } from '../../../core/reasons/reason.ts';
import { labelHolder } from '../../verdict/inventory-cards.ts';
import { otherHolder } from '../inventory.ts';
import {
  type ConsumerProgress,
  type DatabaseUserProgress,
  formatWorkload,
  OtherHolder,
  type ReaderProgress,
} from '../state.ts';

const stepStates: Record<(ReaderProgress | DatabaseUserProgress | ConsumerProgress)['state'], StepState> = {
  waiting: 'waiting',
  working: 'working',
  live: 'done',
  set: 'done',
  ready: 'done',
  unverifiable: 'unverifiable',
  failed: 'failed',
  late: 'failed',
  gone: 'failed',
  skipped: 'skipped',
};

/** Returns one step per ExternalSecret. `version` describes the value that it should get, such as `v8`. */
export function readerSteps(readers: readonly ReaderProgress[], version: string): readonly Step[] {
  return readers.map((reader) => ({
    state: stepStates[reader.state],
    text: readerText(reader, version),
    tookMs: reader.tookMs,
  }));
}

function readerText(reader: ReaderProgress, version: string): string {
  const name = formatObjectName(reader);
  const why = reader.reason === undefined ? '' : `: ${describeReason(reader.reason)}`;
  switch (reader.state) {
    case 'waiting':
      return `sync ${name}`;
    case 'working':
      return `waiting for External Secrets to sync ${name}`;
    case 'live':
      return `${name} has ${version}${reader.regenerates === undefined ? '' : ' and new generated values'}`;
    case 'unverifiable':
      return `${name} is Ready, but ${version} can’t be verified${why}`;
    case 'late':
      return `${name} timed out${why}`;
    default:
      return `${name}${why}`;
  }
}

export function databaseSteps(users: readonly DatabaseUserProgress[]): readonly Step[] {
  return users.map((each) => ({
    state: stepStates[each.state],
    text: databaseText(each),
    tookMs: each.tookMs,
  }));
}

function databaseText({ state, user, server, operator, reason }: DatabaseUserProgress): string {
  switch (state) {
    case 'waiting':
      return `wait for ${operator} to set the password for ${server} user ${user}`;
    case 'working':
      return `waiting for ${operator} to set the password for ${server} user ${user}`;
    case 'set':
      return `${operator} set the password for ${server} user ${user}`;
    case 'gone':
      return `${operator} no longer has a user ${user}`;
    default:
      return `${server} user ${user}: ${describeReasonOf({ reason }) ?? ''}`;
  }
}

export function consumerSteps(consumers: readonly ConsumerProgress[]): readonly Step[] {
  return consumers.map((consumer) => ({
    state: stepStates[consumer.state],
    text: reconcileText(consumer) ?? firstStartText(consumer) ?? consumerText(consumer),
    tookMs: consumer.tookMs,
  }));
}

/**
 * Returns the step text for an object that is reconciled, such as a HelmRelease. Returns undefined for workloads that
 * run pods.
 */
function reconcileText(consumer: ConsumerProgress): string | undefined {
  const deployer = reconcilerOf(consumer.kind)?.deployer;
  if (deployer === undefined) return undefined;
  const name = formatWorkload(consumer);
  switch (consumer.state) {
    case 'waiting':
      return `ask ${deployer} to reconcile ${name}`;
    case 'working':
      return `waiting for ${deployer} to reconcile ${name}`;
    case 'ready':
      return `${deployer} reconciled ${name} with the new value`;
    default:
      return `${name}: ${describeReasonOf(consumer) ?? ''}`;
  }
}

function firstStartText(consumer: ConsumerProgress): string | undefined {
  const { by, state } = consumer;
  const why = describeReasonOf(consumer);
  const name = formatWorkload(consumer);
  if (by !== 'kubelet') return undefined;
  if (state === 'ready') return `${name} is running`;
  if (state === 'skipped') return `${name} is still waiting for its Secret`;
  return why === undefined ? `wait for ${name} to start` : `${name}: ${why}`;
}

function consumerText(consumer: ConsumerProgress): string {
  const name = formatWorkload(consumer);
  const byReloader = consumer.by === 'reloader';
  const why = describeReasonOf(consumer) ?? '';
  const warning = why === '' ? '' : ` (${why})`;
  switch (consumer.state) {
    case 'waiting':
      return byReloader ? `wait for Reloader to restart ${name}` : `restart ${name}${warning}`;
    case 'working':
      return restartingText(consumer, warning);
    case 'ready':
      return `${name} was restarted${byReloader ? ' by Reloader' : ''} and is ready${warning}`;
    case 'skipped':
      return describeSkipped(name, consumer.reason);
    default:
      return `${name}: ${why}`;
  }
}

function restartingText(consumer: ConsumerProgress, warning: string): string {
  const { by, reason } = consumer;
  const name = formatWorkload(consumer);
  if (isPodReason(reason))
    return `${reason.code === 'settling' ? 'restarted' : 'restarting'} ${name}: ${describeReason(reason)}`;
  return by === 'reloader' ? `Reloader is restarting ${name}` : `restarting ${name}${warning}`;
}

function describeSkipped(name: string, reason: Reason | undefined): string {
  const phrase = reason === undefined ? '' : phraseOf(reason);
  if (typeof phrase === 'object' && 'was' in phrase) return `${name} was ${phrase.was}`;
  if (typeof phrase === 'object' && 'verb' in phrase) return `${name} ${phrase.verb}`;
  return `${name}: ${clauseOf(phrase)}`;
}

const otherStates: Record<OtherHolder['state'], StepState> = {
  unverifiable: 'unverifiable',
  stale: 'failed',
  unaffected: 'skipped',
};

export function otherSteps(others: readonly OtherHolder[] = []): readonly Step[] {
  // The card's lines name the Secrets that no workload uses.
  return others
    .filter((each) => otherHolder(each).state !== 'no-workload')
    .map((each) => ({
      state: otherStates[each.state],
      text: labelHolder(otherHolder(each)),
    }));
}
