/** Generates docs/metrics.md. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { createMetrics } from '../src/metrics.ts';

interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly labelNames: readonly string[];
}

interface Rule {
  readonly alert: string;
  readonly labels: { readonly severity: string };
  readonly annotations: {
    readonly summary: string;
    readonly description: string;
    readonly runbook_url: string;
  };
}

function metricTable(): string {
  const { registry } = createMetrics({ commands: [], kinds: [] });
  // The types of prom-client omit `labelNames`, although the metrics have it.
  const metrics = registry.getMetricsAsArray() as unknown as readonly Metric[];
  const rows = metrics.map(({ name, type, help, labelNames }) => {
    const labels = labelNames.length === 0 ? '' : `{${labelNames.join(', ')}}`;
    return `| \`${name}${labels}\` | ${type} | ${help} |`;
  });
  return ['| Metric | Type | Description |', '|---|---|---|', ...rows].join('\n');
}

function alertTable(): string {
  const file = join(import.meta.dirname, '..', 'manifests', 'chart', 'files', 'alerts.yaml');
  const rules = parse(readFileSync(file, 'utf8')) as readonly Rule[];
  const rows = rules.map(({ alert, labels, annotations }) => {
    const runbook = annotations.runbook_url;
    const summary = annotations.summary
      .replace('{{ $labels.replica }}', 'POD')
      .replace(/\{\{ \$labels\.\w+ \}\}/, 'NAME');
    return `| \`${alert}\` | ${labels.severity} | ${summary.replace(': {{ $value }}', '')} | [${runbook}](runbooks/${runbook}) |`;
  });
  return ['| Alert | Severity | Summary | Runbook |', '|---|---|---|---|', ...rows].join('\n');
}

export function metricsPage(): string {
  return `# Metrics

If you set \`web.metrics\`, every bot pod serves Prometheus metrics at \`/metrics\` on a separate port (8083).
[The Helm chart](../manifests/chart/README.md#prometheus-and-grafana) controls access to the metrics, and provides a ServiceMonitor, the
alert rules below and a Grafana dashboard.

Labels never contain the name of a secret, path, namespace or person. Metrics are served from memory, so a scrape sends no requests to
Vault or any other service.

${metricTable()}

**Leader only:** only the leader pod reports a value for these metrics. Aggregate them with \`max\`, as in \`max(chatelaine_frozen)\`, not with
\`sum\`. Metrics that depend on the \`alerts\`, \`git\` or \`recovery\` section are absent if that section isn't configured.

| Label | Values |
|---|---|
| \`command\` | The command name, such as \`secret rotate\` |
| \`kind\` | The operation type, as in the log: \`rotate\`, \`set\`, \`set-by-hand\`, \`sync\`, \`renew\`, \`propose\`, \`apply\` (the steps after a merge), \`snapshot\`, \`access\` (\`/secret lease\`) |
| \`outcome\` | \`success\`, \`warning\`, \`failure\`, or \`info\` for informational responses and pending pull requests |
| \`code\` | The error code, as in the log |
| \`replica\` | The Vault node's name in \`vault.replicas\`, or \`vault\` if there is only one node |
| \`cluster_name\` | The cluster's name in \`clusters\`. The label isn't called \`cluster\`, because many Prometheus setups add that label themselves. |
| \`vault\` | The Vault's name in \`vaults\` |

With [several clusters or Vaults](clusters.md), \`chatelaine_vault_serving\`, \`chatelaine_vault_replica_sealed\` and the snapshot metrics describe the
main Vault. \`chatelaine_externalsecrets_failing\` and \`chatelaine_secrets_overdue\` are totals over everything that the bot can currently reach.
\`chatelaine_ready\` and \`/readyz\` depend only on the bot's own cluster.

CLI commands are not counted.

## Alerts
The bot reports these problems in Slack before the alert rules fire. Use these rules to page someone through Alertmanager, and to get alerts
when the bot can't reach Slack.

${alertTable()}

---
This page is generated from \`src/metrics.ts\` and \`manifests/chart/files/alerts.yaml\` by \`npm run docs\`.
`;
}
