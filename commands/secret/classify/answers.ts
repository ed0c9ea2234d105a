/** Words the one answer for a key in the list of `secret classify`. */

import { classHeadings } from '../../../src/features/init/discovery/wording.ts';
import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { describeKeyReason } from '../../../src/keys/answer/reason.ts';
import type { Location } from '../../../src/keys/metadata/locations.ts';
import type { KeyOverview } from './overview.ts';

const labels: Readonly<Record<KeyAnswer['how'], string>> = {
  generate: 'needs only a restart',
  'change-at-server': 'can be changed at its server',
  enter: 'change by hand',
  keep: 'never rotate',
  setting: 'not secret',
  ask: 'unknown',
};

const answersByLocation: Readonly<Record<Location, KeyAnswer['how']>> = {
  'vault-only': 'generate',
  shared: 'enter',
  external: 'enter',
  'encryption-key': 'keep',
  'not-secret': 'setting',
};

export function describeAnswer({ answer, location, class: name }: KeyOverview): string {
  if (answer === undefined) return classHeadings[name].toLowerCase();
  const { key, how, reason } = answer;
  const why = describeKeyReason({ key, ...reason });
  if (how === 'ask' && location !== undefined) return why;
  const label = `${labelOf(answer)}${name === 'check' ? ' (can be tested)' : ''}`;
  return reason.kind === 'data' ? `${label}. ${why}` : label;
}

function labelOf({ how, suggestion, origin, appearance }: KeyAnswer): string {
  if (how === 'ask' && suggestion !== undefined && appearance.kind !== 'maybe-own')
    return `${labels[answersByLocation[suggestion]]}?`;
  return how === 'enter' && origin?.issuer !== undefined
    ? `${labels[how]}, with a value from ${origin.issuer}`
    : labels[how];
}
