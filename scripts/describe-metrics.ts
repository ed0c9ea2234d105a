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
  return ['| Metric | Type | What it says |', '|---|---|---|', ...rows].join('\n');
}

function alertTable(): string {
  const file = join(import.meta.dirname, '..', 'manifests', 'chart', 'files', 'alerts.yaml');
  const rules = parse(readFileSync(file, 'utf8')) as readonly Rule[];
  const rows = rules.map(({ alert, labels, annotations }) => {
    const runbook = annotations.runbook_url;
    const summary = annotations.summary.replace('{{ $labels.replica }}', 'A replica of Vault');
    return `| \`${alert}\` | ${labels.severity} | ${summary.replace(': {{ $value }}', '')} | [${runbook}](runbooks/${runbook}) |`;
  });
  return ['| Alert | Severity | What it says | What to do |', '|---|---|---|---|', ...rows].join('\n');
}

export function metricsPage(): string {
  return `# Metrics

With \`web.metrics\` in the configuration every replica serves \`/metrics\` for Prometheus, on a port of its own (8083).
[The chart](../manifests/chart/README.md#prometheus-and-grafana) has the rest: who may read them, a ServiceMonitor, the alerts below and a
dashboard for Grafana.

No label has the name of a secret, a path, a namespace or a person. A scrape reads memory: it asks neither Vault nor anybody else.

${metricTable()}

**Leader only:** one replica watches, and the others have no value. So ask for \`max(chatelaine_frozen)\`, never for a sum. What \`alerts\`, \`git\`
or \`recovery\` would have watched is missing where the configuration lacks that section.

| Label | Its values |
|---|---|
| \`command\` | what people type, such as \`secret rotate\` |
| \`kind\` | of an operation, as in the log: \`rotate\`, \`set\`, \`set-by-hand\`, \`sync\`, \`renew\`, \`propose\`, \`apply\` (what follows a merge), \`snapshot\`, \`access\` (\`/secret lease\`) |
| \`outcome\` | \`success\`, \`warning\`, \`failure\`; \`info\` for answers, and for proposals that wait |
| \`code\` | of an error, as in the log |
| \`replica\` | its name in \`vault.replicas\`; \`vault\` where there is only one |

Commands in a terminal are not counted.

## Alerts
The bot tells all of this in Slack as well, and sooner. These are for whoever is called by Alertmanager, and for the day on which
the bot can't reach Slack.

${alertTable()}

---
This page is made from \`src/metrics.ts\` and \`manifests/chart/files/alerts.yaml\` by \`npm run docs\`.
`;
}
