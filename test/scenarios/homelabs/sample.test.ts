import { expect, test } from 'vitest';
import { generateHomelabs, namespaceOf } from './generate/generate.ts';
import { parseApp } from './generate/variants.ts';
import { judge, type Rule, rules } from './judge/judge.ts';
import { summarize } from './report.ts';
import type { Story } from './run/play.ts';

/** Larger runs, or users, found faults in these. */
const found = [
  'radarr (template: own names, policy: deletion policy, workload: CronJob, mistake: path typo)',
  'lidarr (restarts: by Reloader, action: write in Vault); sonarr (reads: find, takes: envFrom)',
  'wiki (reads: several paths, mistake: other namespace); paperless (reads: several paths)',
  'wiki (reads: several paths, action: leaked); grafana (mistake: store name)',
  'wiki (reads: extract, template: file with brackets, action: rotate); grafana (template: set, action: rotate)',
  'wiki (reads: several paths, template: templateFrom, action: rotate)',
  'wiki (reads: second store, action: rotate); grafana (reads: second store, action: leaked)',
  'wiki (template: renamed, mistake: renamed key, timing: after, action: leaked, key: WEBHOOK_SECRET)',
  'wiki (reads: extract, mistake: new key, timing: after, action: rotate)',
  'wiki (action: rotate, event: added pod exits once); grafana (reads: extract, takes: subPath, mistake: kv put)',
  'komga (target: suffix, policy: Merge); kometa (target: suffix, takes: projected, mistake: wrong reference)',
  'komga (mistake: wrong reference); kometa (workload: no replicas, mistake: wrong target)',
  'grafana (reads: rewrite with a prefix, workload: Recreate, event: added pod, mistake: kv put, timing: after)',
  'radarr (reads: extract, takes: projected, restarts: by Reloader, mistake: kv put, timing: after)',
  'komga (reads: several paths, template: renamed, takes: over 100 references, mistake: path typo)',
  'lidarr (takes: items, event: added pod exits once, action: rotate, files: read again)',
  'mealie (reads: extract, takes: subPath, restarts: by Reloader, mistake: kv put, timing: after)',
  'wiki (reads: several paths, template: renamed, mistake: path typo, timing: after, action: leaked)',
  'komga (reads: several paths); mealie (reads: several paths, mistake: path typo, timing: after, action: rotate)',
  'wiki (reads: second store, action: leaked, issuer: vendor)',
  'grafana (reads: extract, target: suffix, policy: Orphan, workload: CronJob, neighbour: backup, mistake: new key, timing: after, action: leaked, earlier: set)',
  'komga (reads: extract, template: url, policy: deletion policy, takes: over 100 references, workload: no replicas, mistake: path typo, timing: after)',
];

/** A small sample rarely draws these, which each need several parts together. */
const rare = [
  'wiki (reads: several paths); paperless (reads: several paths)',
  'wiki (container: init, mistake: renamed key, timing: after); grafana (action: write in Vault)',
  'wiki (takes: volume, action: leaked, files: read again, earlier: set); grafana (action: leaked, newValue: bad)',
  'wiki (takes: volume, action: leaked, files: read again, earlier: kv delete, report: the secret); grafana (action: leaked, earlier: set, issuer: vendor)',
  'wiki (action: leaked, key: REDIS_PASSWORD); grafana (action: leaked, job: CronJob)',
  'wiki (takes: envFrom, mistake: wrong target, timing: after, action: leaked); grafana (action: leaked, earlier: open undo)',
  'wiki (template: own names, takes: envFrom, mistake: dropped key, timing: after, action: leaked, key: WEBHOOK_SECRET)',
  'wiki (reads: extract, takes: envFrom, mistake: kv put, loss: ENCRYPTION_KEY, timing: after); grafana (takes: volume, mistake: wrong target)',
];

/** Each of these would lose a value if its command ran. */
const unanswered = [
  'wiki (reads: extract, takes: envFrom, caller: schedule, accident: removed key); grafana (caller: script, accident: one version); paperless (reads: extract, takes: envFrom, caller: agent with its own plan, accident: destroyed key)',
  'radarr (caller: schedule, accident: one version); lidarr (reads: extract, takes: envFrom, caller: script with --confirm, accident: removed and synced key); sonarr (reads: extract, takes: envFrom, caller: script, command: sync and restart, accident: destroyed key)',
  'grafana (reads: extract, takes: envFrom, caller: agent, command: sync, accident: removed key)',
  'wiki (caller: agent, command: rotate both keys, accident: deleted path)',
  'komga (reads: extract, takes: envFrom, caller: script with an earlier plan, command: sync and restart, accident: removed encryption key); kometa (reads: extract, takes: envFrom, caller: Slack with --confirm, command: leaked, accident: removed key); mealie (reads: extract, workload: Recreate, caller: script with --yes, accident: removed key)',
];

const chosen = [...found, ...rare, ...unanswered].map((line, at) => ({
  namespace: namespaceOf(1000 + at),
  apps: line.split(';').map(parseApp),
}));

test('every rule holds for a fixed sample of generated apps', async () => {
  const stories: Story[] = [];
  const failures = await judge(
    [...generateHomelabs(1, 75), ...chosen],
    Object.keys(rules) as Rule[],
    (more) => stories.push(...more),
  );
  expect(failures.map(summarize)).toEqual([]);
  // A bot that changed nothing would pass rule L.
  expect(stories.filter(({ previewed }) => previewed?.written.length > 1)).not.toEqual([]);
  // A bot that posted no alerts would pass rule A.
  const stuck = stories.filter(
    ({ first: { truth } }) =>
      truth.externalSecret === 'ready' &&
      truth.lacks.some(({ isStuck, key }) => isStuck && key !== undefined),
  );
  expect(stuck.filter(({ first }) => first.alerts.length > 0)).not.toEqual([]);
}, 900_000);
