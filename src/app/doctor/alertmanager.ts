/** Checks each Alertmanager. It posts and silences nothing, because an alert could wake someone. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { shell } from '../../core/cards/shell-command.ts';
import type { AlertLabels, Alertmanager, FiringAlerts } from '../../core/ports/alertmanager.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import { quote } from '../../core/sanitize.ts';
import { jobLabel, sealLabels } from '../../interfaces/alertmanager/alerts.ts';
import { quoteForShell } from '../../interfaces/terminal/shell-commands.ts';
import { alertLabelsOf } from '../../setup/config/schema/alerts.ts';
import { openAlertmanagers } from '../connect/alertmanager.ts';

const { ok, warning, unknown, fromError } = findingsFor('Alertmanager');

export function createAlertmanagerCheck(options: Parameters<typeof openAlertmanagers>[0]): DoctorCheck {
  const labels = alertLabelsOf(options.loaded.configuration);
  return {
    area: 'Alertmanager',
    inspect: (call) =>
      attempt(call, async () => {
        const all = openAlertmanagers(options).map((each) =>
          attempt(call, () => inspectAlertmanager(each, labels, call)).recover((error) => [
            fromError('error', error),
          ]),
        );
        return (await Promise.all(all)).flat();
      }).recover((error) => [fromError('error', error)]),
  };
}

/** `labels` are those from the configuration. Throws alertmanager-unreachable. */
export async function inspectAlertmanager(
  alertmanager: Alertmanager,
  labels: AlertLabels,
  call: Call,
): Promise<readonly Finding[]> {
  const { url } = alertmanager;
  const { alerts } = await alertmanager.list({ ...labels, ...jobLabel }, call);
  // amtool 0.25 reads each argument as a matcher, whose value may be quoted.
  const words = Object.entries(sealLabels(labels)).map(([name, value]) =>
    quoteForShell(`${name}=${/^[\w.-]+$/.test(value) ? value : JSON.stringify(value)}`),
  );
  return [
    ok('Alertmanager answers', `${url} lists its alerts`),
    ...receiverFindings(alerts, url),
    unknown('whether a seal reaches a person', `the doctor sends no alert to ${url}`, [
      'Check that this prints a receiver that notifies you: ',
      shell`amtool config routes test ${quoteForShell(`--alertmanager.url=${url}`)} ${words.join(' ')}`,
    ]),
  ];
}

/** The Prometheus Operator and kube-prometheus-stack call their empty receiver `null`, and many call theirs `blackhole`. */
const emptyReceiver = /(?:^|\/)(?:null|blackhole)$/;

function receiverFindings(alerts: FiringAlerts['alerts'], url: string): readonly Finding[] {
  const describe = (some: FiringAlerts['alerts']): string => {
    const routes = some.map(
      ({ labels, receivers }) =>
        `${quote(labels['alertname'] ?? '')} goes to ${listSome(receivers.map((each) => quote(each))) || 'no receiver'}`,
    );
    return `at ${url}, ${listSome([...new Set(routes)], 5)}`;
  };
  const dropped = alerts.filter(({ receivers }) => receivers.every((name) => emptyReceiver.test(name)));
  if (dropped.length > 0)
    return [
      warning(
        'Alertmanager likely drops the bot’s alerts',
        describe(dropped),
        'Add a route for them. An AlertmanagerConfig only matches the alerts of its own namespace. See docs/alertmanager.md.',
      ),
    ];
  return alerts.length === 0 ? [] : [ok('the bot’s firing alerts have a receiver', describe(alerts))];
}
