/** Chooses the first button of the question that Slack asks before a rotation goes against a key's answer. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { enterValueAction, markAction } from '../../../keys/answer/cards.ts';
import type { KvRotationState } from './kv-state.ts';

export function saferAction({
  target,
  path,
  cautions = [],
  others = [],
  isFormatChosen,
}: KvRotationState): PlanStep['instead'] {
  const protecting = cautions.flatMap(({ key, kind }) => (kind === 'data' ? key : []));
  if (protecting.length > 0) return markAction({ target, path, properties: protecting }, 'encryption-key');
  const broken = cautions.flatMap(({ key, kind }) => (kind === 'broke-app' ? key : []));
  // The cause is unknown, so an entered value could break the app too.
  if (broken.length > 0 && !isFormatChosen) {
    const command = botCommand('secret rotate', { target, path, properties: broken });
    return { label: 'Choose another format…', command, opensForm: true };
  }
  const unverified = others.flatMap(({ reason }) =>
    reason?.code === 'password-hash' || reason?.code === 'first-start-password' ? (reason.key ?? []) : [],
  );
  // An entered password needs the label too.
  const enterable = cautions.flatMap(({ key, kind }) =>
    kind === 'superuser-label' || kind === 'broke-app' ? [] : key,
  );
  const properties = [...new Set([...enterable, ...unverified])];
  return properties.length === 0 ? undefined : enterValueAction({ target, path, properties });
}
