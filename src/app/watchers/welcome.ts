/** Greets each new admin with the doctor's result, in a direct message. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { doctor } from '../../../commands/vault/doctor/doctor.ts';
import type { Call } from '../../core/async/call.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Actor } from '../../core/names/names.ts';
import type { Surface } from '../../core/ports/surface.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { RecordKind } from '../../engine/records/records.ts';
import type { TaskContext } from '../../features/tasks.ts';
import type { Dispatcher } from '../../interfaces/dispatcher/dispatcher-interface.ts';

export interface WelcomeOptions extends Pick<TaskContext, 'records' | 'clock' | 'log'> {
  readonly users: readonly string[];
  readonly checkMember: (user: string) => Promise<Actor>;
  /** Whether the bot has finished starting. Until then, the doctor would report passing problems. */
  readonly isReady: () => boolean;
  readonly dispatcher: Pick<Dispatcher, 'run'>;
  readonly surface: Surface;
}

/** The Slack users who have been greeted. */
export const welcomedUsers: RecordKind<string[]> = {
  name: 'welcome',
  schema: z.array(z.string().max(30)),
  replacesUnsigned: true,
};

/** A bot that still isn't ready after this long has a problem, which the doctor should explain. */
const maxStartMs = 60_000;

/** A greeting that fails is tried again when the next leader starts. */
export function welcomeAdmins(options: WelcomeOptions, isLeader: () => boolean): Loop {
  const { clock } = options;
  const latest = clock.monotonic() + maxStartMs;
  const waiting = [...options.users];
  return everyWhileLeading(options, {
    name: 'greeting the admins',
    everyMs: 2_000,
    timeoutMs: 90_000,
    isLeader: () => waiting.length > 0 && isLeader() && (options.isReady() || clock.monotonic() > latest),
    async work(call) {
      const records = options.records.of(welcomedUsers);
      const stored = await records.get(call);
      const greeted = stored?.record ?? [];
      const user = waiting.shift();
      if (user === undefined || greeted.includes(user) || stored?.rejected?.problem === 'unreadable') return;
      await greet(options, user, call);
      await records.save(stored, [...greeted, user], call);
    },
  });
}

/** Runs the doctor as that user, so that the usual checks of membership and permission apply. */
async function greet(
  { checkMember, dispatcher, surface }: WelcomeOptions,
  user: string,
  call: Call,
): Promise<void> {
  const actor = await checkMember(user);
  const replyTo = { surface: 'slack', user };
  const request = { command: doctor, rawArgs: {}, actor, replyTo, deliveryId: randomUUID() };
  const { card } = await dispatcher.run({ ...request, signal: call.signal });
  if (card !== undefined) await surface.show(replyTo, welcomeCard(card), call, `welcome-${user}`);
}

function welcomeCard(result: Card): Card {
  return {
    ...result,
    title: ['Chatelaine is running. ', result.title].flat(),
    actions: [
      { label: 'List secrets', command: botCommand('secret list') },
      { label: 'Check again', command: botCommand('vault doctor') },
    ],
  };
}
