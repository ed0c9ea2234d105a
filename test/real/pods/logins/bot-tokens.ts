/** Uses the bot's ServiceAccount token and Vault token directly, on one entry of an issuer. */

import { randomUUID } from 'node:crypto';
import { buildJob } from '../../../../src/adapters/jobs/copy.ts';
import { jobRequestOf } from '../../../../src/adapters/worker/task.ts';
import { issuerCronJob } from '../../../../src/core/ports/issuer-job.ts';
import { failureOfExitCode } from '../../../../src/core/ports/worker-job.ts';
import { openApi } from '../../servers/api.ts';
import { bot } from '../../servers/cluster.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { until } from '../../servers/until.ts';
import { vaultCall } from '../../support.ts';
import { listPods } from '../pod.ts';
import { workerNamespace } from '../worker-output.ts';

export async function openBotTokens(cluster: PodCluster, issuer: string, path: string) {
  const account = `/api/v1/namespaces/${bot.namespace}/serviceaccounts/${bot.name}`;
  const tokenFor = async (spec: object): Promise<string> =>
    (await cluster.adminApi.need('POST', `${account}/token`, { spec })).status.token;
  const api = openApi({ ...cluster, token: await tokenFor({}) });
  const login = { role: 'chatelaine', jwt: await tokenFor({ audiences: ['vault'] }) };
  const { body } = await vaultCall(cluster.vault.address, '')('POST', 'auth/kubernetes/login', login);
  const vault = vaultCall(cluster.vault.address, body.auth.client_token);
  const batch = `/apis/batch/v1/namespaces/${workerNamespace}`;
  const cronJob = await api.need('GET', `${batch}/cronjobs/${issuerCronJob(issuer)}`);
  return {
    close: () => api.close(),
    readStatus: async (): Promise<number> => (await vault('GET', `kv/data/${path}`)).status,
    /** Returns the new version. */
    async write(TOKEN: string): Promise<number> {
      const cas = (await vault('GET', `kv/metadata/${path}`)).body.data.current_version;
      return (await vault('PATCH', `kv/data/${path}`, { options: { cas }, data: { TOKEN } })).body.data
        .version;
    },
    /** Returns `denied`, `ok` or the worker's failure. `edit` changes the Job's JSON. */
    async runJob(action: string, current: number, edit = (job: string) => job): Promise<string> {
      const location = { vault: 'vault', mount: 'kv', path, key: 'TOKEN' };
      const parameters = { ...location, action, current, version: current, confirmed: true };
      const job = buildJob(
        cronJob,
        workerNamespace,
        jobRequestOf(randomUUID(), 'issuer.chatelaine.dev/', parameters),
      );
      const { status } = await api.call('POST', `${batch}/jobs`, JSON.parse(edit(JSON.stringify(job))));
      if (status !== 201) return 'denied';
      const findEnd = async () =>
        (await listPods(cluster, workerNamespace)).find(({ metadata }) =>
          JSON.stringify(metadata).includes(job.metadata.name),
        )?.status.containerStatuses?.[0]?.state.terminated;
      const { exitCode } = await until(findEnd, {
        what: `the action ${action}`,
        deadlineMs: 90_000,
        pollMs: 500,
      });
      return exitCode === 0 ? 'ok' : String(failureOfExitCode(exitCode));
    },
  };
}
