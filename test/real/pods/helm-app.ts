/** The scenario in which an app moves in from a Secret that its Helm chart has generated. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { runCopy } from '../copy-secret.ts';
import { runHelm } from '../servers/chart.ts';
import { serviceAddress } from '../servers/control-plane.ts';
import { applyManifests, type Manifest } from '../servers/manifests.ts';
import { imageWith } from '../servers/pods/images.ts';
import { startPostgres, whyNoPostgres } from '../servers/postgres.ts';
import { openProcesses } from '../servers/processes.ts';
import { startService } from '../servers/service.ts';
import { until } from '../servers/until.ts';
import { externalSecretManifest, workloadManifest } from './app-manifests.ts';
import { alertSeat, openChat } from './chat.ts';
import { isReady, listPods, valueIn } from './pod.ts';
import { scenario } from './scenario.ts';

const name = 'board';

const newName = 'board-vault';

const generatedSecret = `{{ if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata: { name: ${name} }
stringData:
  TOKEN: {{ randAlphaNum 32 | quote }}
{{ end }}
`;

async function writeChart(folder: string, workload: Manifest): Promise<void> {
  await mkdir(join(folder, 'templates'), { recursive: true });
  await writeFile(join(folder, 'Chart.yaml'), `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`);
  await writeFile(join(folder, 'templates', 'secret.yaml'), generatedSecret);
  await writeFile(join(folder, 'templates', 'app.yaml'), JSON.stringify(workload));
}

export function movingHelmApp(): void {
  scenario('a Helm app moves in under another Secret’s name, and keeps its rows', async (scene) => {
    const { bot, apps, chat, skip } = scene;
    const missing = whyNoPostgres();
    if (missing) skip(missing);
    const { cluster } = bot;
    const { namespace } = apps;
    const processes = await openProcesses();
    const postgres = await startPostgres(processes);
    const service = await startService(async () => `tcp://${postgres.address}`, serviceAddress);
    try {
      // Each pod adds a row, and serves the number of rows.
      const psql = `PGPASSWORD=$TOKEN psql postgresql://${name}@${new URL(service.address).host}/postgres`;
      const addRow = `until ${psql} -c "insert into notes values ('$HOSTNAME')"; do sleep 1; done`;
      const script = `${addRow}; TOKEN=$(${psql} -At -c "select count(*) from notes"); serve; idle`;
      const image = await imageWith(join(postgres.programs, 'psql'));
      const container = {
        envFrom: [{ secretRef: { name: `{{ .Values.existingSecret | default \`${name}\` }}` } }],
      };
      const chart = join(processes.folder, 'board-chart');
      await writeChart(chart, workloadManifest(namespace, { name, image, script, probe: true, container }));
      const release = [name, chart, '--namespace', namespace, '--kubeconfig', cluster.adminFile];
      const secrets = `/api/v1/namespaces/${namespace}/secrets`;
      const readyPod = (other?: string) =>
        until(
          async () =>
            (await listPods(cluster, namespace, name)).find(
              (pod) => isReady(pod) && pod.metadata.name !== other,
            ),
          { what: `a pod of ${name} to log in`, deadlineMs: 180_000 },
        );

      await runHelm(['install', ...release], {});
      const { data } = (await cluster.adminApi.call('GET', `${secrets}/${name}`)).body;
      const password = Buffer.from(data.TOKEN, 'base64').toString();
      await postgres.sql(
        `create role ${name} login password '${password}'; create table notes (pod text); grant all on notes to ${name}`,
      );
      const old = await readyPod();
      expect(await valueIn(old)).toBe('1');

      const id = `${namespace}/${newName}`;
      await applyManifests(cluster.adminApi, [externalSecretManifest(namespace, newName)]);
      await openChat(bot.slack, alertSeat).message(`the offer for ${id}`, ({ text }) => text.includes(id));
      await chat.send(`/secret new ${id} --copy --from-secret ${name}`);
      const shown = await chat.message('the line', ({ text }) => text.includes(`--for ${id}`));
      expect(await runCopy(cluster, shown.text)).toMatchObject({ status: 0 });
      const result = await chat.message(
        `a result for ${id}`,
        ({ entry, state }) => entry.ts === shown.entry.ts && state !== shown.state && state !== 'working',
      );
      expect(result.state, result.text).not.toBe('failure');

      await runHelm(['upgrade', ...release], { existingSecret: newName });
      expect((await cluster.adminApi.call('GET', `${secrets}/${name}`)).status).toBe(404);
      expect(await valueIn(await readyPod(old.metadata.name))).toBe('2');
      expect(JSON.stringify(bot.sentToSlack) + chat.transcript()).not.toContain(password);
    } finally {
      await service.close();
      await processes.stop();
    }
  });
}
