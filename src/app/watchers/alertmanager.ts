/** Sends the incidents of all watchers, and the notices, to each Alertmanager. */

import type { KnownProduct } from '../../core/cards/commands.ts';
import type { Alertmanager } from '../../core/ports/alertmanager.ts';
import type { BackgroundTask, TaskContext, Watcher } from '../../features/tasks.ts';
import type { Notices } from '../../interfaces/alertmanager/notices.ts';
import { AlertSender } from '../../interfaces/alertmanager/sender.ts';
import { annotationsOf } from '../../interfaces/alertmanager/text.ts';
import { formatCommand } from '../../process.ts';
import { alertLabelsOf, failingMsOf } from '../../setup/config/schema/alerts.ts';
import { joinReports } from '../../workflows/health/incident-report.ts';
import { adaptCard } from '../with-vault-cli.ts';

interface Context extends TaskContext {
  readonly alertmanagers: readonly Alertmanager[];
  readonly notices: Notices;
  readonly productOf: KnownProduct;
}

export function sendToAlertmanagers(context: Context, tasks: readonly BackgroundTask[]): readonly Watcher[] {
  const { alerts } = context.configuration;
  const watchers = tasks.filter((each) => 'loops' in each);
  const senders = context.alertmanagers.map(
    (each) =>
      new AlertSender(each, {
        ...context,
        labels: alertLabelsOf(context.configuration),
        failingMs: failingMsOf(alerts),
        reports: () => joinReports(watchers.flatMap((watcher) => watcher.reports?.() ?? [])),
        render: (card, isOver) => annotationsOf(adaptCard(context.productOf, card), formatCommand, isOver),
      }),
  );
  const count = (): number => senders.filter((each) => each.problems().length === 0).length;
  return [...senders, { loops: () => [], readings: () => ({ workingAlertmanagers: count() }) }];
}
