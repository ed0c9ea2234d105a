/** Generates docs/metrics.md. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { createMetrics } from '../src/app/metrics/metrics.ts';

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

If you set \`web.metrics\` in the [configuration](configuration.md), every Chatelaine bot pod serves Prometheus metrics at \`/metrics\` on a dedicated port
(8083 by default). [The Helm chart](../manifests/chart/README.md#prometheus-and-grafana) controls access to this port. The chart also provides a ServiceMonitor,
a Grafana dashboard and the [alert rules](#alerts) on this page.

Labels never contain the name of a secret, path, namespace or person. Metrics are served from memory, so a scrape sends no requests to
Vault or any other service.

## Available metrics
Commands that are run with the CLI aren't counted. Aggregate the metrics marked "Leader only" with \`max\` rather than \`sum\`.

${metricTable()}

Some metrics are only reported if the configuration has the corresponding section: \`alerts\` for monitoring Vault and ExternalSecrets, \`git\` for pull
requests, or \`recovery\` for snapshots.

## Labels
| Label | Values |
|---|---|
| \`command\` | The command name, such as \`secret rotate\` |
| \`kind\` | The type of operation, as it appears in the bot's log. See [Operation kinds](#operation-kinds). |
| \`outcome\` | \`success\`, \`warning\`, \`failure\` or \`info\`. The value \`info\` means that the bot only replied with information, or that a pull request is still pending. |
| \`code\` | The error code, as it appears in the bot's log |
| \`replica\` | The name of the Vault node, from the \`vault.replicas\` setting. If there is only one node, the value is \`vault\`. |
| \`cluster_name\` | The name of the Kubernetes cluster, from the \`clusters\` setting. The label isn't called \`cluster\`, because many Prometheus setups add that label themselves. |
| \`vault\` | The name of the Vault server, from the \`vaults\` setting |

### Operation kinds
| \`kind\` | Operation |
|---|---|
| \`rotate\` | Replacing a secret value with a newly generated value |
| \`rotate-many\` | Rotating several secrets in one request |
| \`rotate-role\` | Rotating the password of a static database role in Vault |
| \`rotate-user\` | Replacing the credentials issued by a dynamic database role in Vault |
| \`switch-login\` | Rotating database credentials for an app that alternates between two database users |
| \`rotate-credential\` | Rotating a key or a database password at its issuer |
| \`revoke\` | Revoking a replaced credential for \`/secret revoke\` |
| \`set\` | Writing a value that a user provides |
| \`set-by-hand\` | Waiting for a user to write a value with their own Vault login, and then rolling out that value |
| \`first-values\` | Providing a new app's first values, including any wait for a user's Vault command |
| \`restore\` | Going back to an earlier version with \`/secret undo\` |
| \`rollback\` | Automatically undoing a rotation that broke an app. That rotation counts as a failure. |
| \`sync\` | Syncing ExternalSecrets and restarting the workloads that need it |
| \`staged\` | Rotating or syncing a secret that has a different value in each cluster, one cluster at a time |
| \`renew\` | Renewing a certificate |
| \`propose\` | Opening a pull request |
| \`apply\` | Completing a change after its pull request is merged |
| \`snapshot\` | Taking a Vault snapshot |
| \`access\` | Handling a request for temporary credentials (\`/secret lease\`) |

## Several clusters or Vaults
If the bot manages [several clusters or Vault servers](clusters.md):

- \`chatelaine_vault_serving\`, \`chatelaine_vault_replica_sealed\` and the snapshot metrics describe only the server in the \`vault\` section of the configuration.
  For additional servers, use the \`chatelaine_other_vault_*\` metrics.
- \`chatelaine_externalsecrets_failing\` and \`chatelaine_secrets_overdue\` are totals across all the clusters and Vault servers that the bot can currently reach.
- An outage in another cluster doesn't affect \`chatelaine_ready\` or the \`/readyz\` endpoint. They depend only on Slack, and on the cluster that the bot runs in.

## Alerts
The Helm chart provides the following Prometheus alert rules. The bot normally reports a problem in Slack before the corresponding rule fires.
Use the rules to page someone through Alertmanager, and to be alerted even when the bot can't reach Slack.

In the summaries, POD stands for the name of a Vault node, and NAME stands for the name of a Vault server or cluster.

${alertTable()}

---
This page is generated from \`src/app/metrics/metrics.ts\` and \`manifests/chart/files/alerts.yaml\` by \`npm run docs\`.
`;
}
