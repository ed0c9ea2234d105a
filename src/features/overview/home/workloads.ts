/** The home page's cards about failing workloads. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card } from '../../../core/cards/card.ts';
import { type Actor, formatObjectName } from '../../../core/names/names.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import {
  coverageLines,
  distinctWorkloads,
  joinSurveys,
} from '../../../workflows/review/failing-workloads.ts';
import type { HomeMount } from './mounts.ts';

const maxNamed = 5;

/** Leaves out pod names and restart counts, which would make the page change constantly. */
export async function workloadCards(actor: Actor, mounts: readonly HomeMount[]): Promise<readonly Card[]> {
  const visible = new Set(mounts.flatMap(({ view }) => secretsIn(view, actor).all().map(formatObjectName)));
  const survey = joinSurveys(await Promise.all(mounts.map((mount) => mount.survey())), ({ reader }) =>
    visible.has(formatObjectName(reader)),
  );
  const failing = distinctWorkloads(survey.failing);
  const coverage = coverageLines(survey);
  const [first] = failing;
  if (first === undefined)
    return coverage.length === 0
      ? []
      : [{ state: 'info', title: 'Not all workloads were checked', lines: coverage }];
  const names = failing.map(({ workload }) => formatWorkload(workload));
  const uses = failing
    .slice(0, maxNamed)
    .map(
      ({ workload, reader }) => `${formatWorkload(workload)} uses the secret ${formatObjectName(reader)}.`,
    );
  return [
    {
      state: 'failure',
      title: `${nameOrCount(names, 'workload')} ${plural(names.length, 'is', 'are')} failing`,
      lines: [...uses, ...coverage],
      actions: [
        failing.length === 1
          ? {
              label: 'Status',
              command: botCommand('secret status', { target: formatObjectName(first.reader) }),
            }
          : { label: 'List failing secrets', command: botCommand('secret list', { failing: true }) },
      ],
    },
  ];
}
