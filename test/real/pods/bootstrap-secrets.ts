/** The scenario in which a token from a SOPS file leaks, and is replaced through Gitea and Flux. */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { findLeaks } from '../../scenarios/bot/find-leaks.ts';
import { bringByPage, pageLinkIn } from '../bring-value.ts';
import { allOfGit, appsFolder, giveFluxAgeKey, seedHomelab } from '../gitops-world.ts';
import { bot as botAccount } from '../servers/cluster.ts';
import { serviceAddress } from '../servers/control-plane.ts';
import { startFlux } from '../servers/flux.ts';
import { startGitea } from '../servers/gitea.ts';
import { openProcesses } from '../servers/processes.ts';
import { encrypt, makeAgeKey } from '../servers/sops.ts';
import { until } from '../servers/until.ts';
import { workloadManifest } from './app-manifests.ts';
import { isReady, listPods, valueIn } from './pod.ts';
import { scenario } from './scenario.ts';

/** Installs Flux and changes the bot's configuration, so it must run alone. */
export function bootstrapSecrets(): void {
  scenario(
    'a token in a SOPS file is listed, reported and replaced, and its pod gets the new one',
    async ({ bot, apps, chat }) => {
      const { cluster } = bot;
      const { adminApi } = cluster;
      const { namespace } = apps;
      const processes = await openProcesses();
      onTestFinished(() => processes.stop());
      const [flux, gitea, talos] = await Promise.all([
        startFlux(processes, cluster, adminApi),
        startGitea(processes, { host: serviceAddress }),
        makeAgeKey(),
      ]);
      onTestFinished(() => flux.source.close());
      const servers = { adminApi, flux, gitea, folder: processes.folder };
      const { recipient, spec } = await giveFluxAgeKey(servers);
      const [old, fresh] = [randomBytes(20).toString('hex'), `${randomBytes(20).toString('hex')} "$HOME"`];
      const file = join(appsFolder, 'cloudflare/secret.sops.yaml');
      const secret = {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name: 'cloudflare' },
        stringData: { TOKEN: old },
      };
      const files = {
        '.sops.yaml': `creation_rules:
  - path_regex: talos/.*\\.sops\\.ya?ml
    age: ${talos.recipient}
  - path_regex: (bootstrap|kubernetes)/.*\\.sops\\.ya?ml
    encrypted_regex: ^(data|stringData)$
    age: ${recipient}
`,
        [file]: await encrypt(processes.folder, recipient, JSON.stringify(secret)),
        [join(appsFolder, 'cloudflare/deployment.yaml')]: JSON.stringify(
          workloadManifest(namespace, { name: 'cloudflare', probe: true }),
        ),
      };
      const homelab = await seedHomelab(servers, { files, spec: { ...spec, targetNamespace: namespace } });
      await bot.connectGitHost(gitea.bot.token, {
        host: 'gitea',
        address: gitea.address,
        repository: homelab.repository.path,
        people: { [chat.user]: [gitea.admin.name], U0REVIEWER: [gitea.reviewer.name] },
        pollSeconds: 1,
      });
      const running = async () =>
        Promise.all((await listPods(cluster, namespace)).filter(isReady).map(valueIn));
      await until(async () => (await running()).includes(old), { what: 'the first pod', deadlineMs: 90_000 });

      const name = `${namespace}/cloudflare`;
      expect((await chat.ask(`/secret list ${namespace}`)).text).toContain(file);
      await chat.ask(`/secret leaked ${name} --confirm`);
      await chat.message('the report', ({ text }) => text.includes('Leak report'));
      expect((await chat.ask(`/secret todo ${namespace}`)).text).toMatch(
        /secret\.sops\.yaml.*Used by Deployment/,
      );

      await chat.send(`/secret rotate ${name}`);
      const url = new URL(
        pageLinkIn((await chat.message('the link', ({ text }) => text.includes('/value/'))).text),
      );
      // The cluster has no Ingress.
      url.hostname = (await listPods(cluster, botAccount.namespace))[0].status.podIP;
      expect((await bringByPage(url.href, fresh)).given).toContain('added to the pull request');
      await homelab.reviewer.review(1, 'approve');
      await chat.message('the approval', ({ text }) => text.includes('ready to merge'));
      await until(() => homelab.owner.merge(1, 'squash').then(() => true), { what: 'Gitea to merge' });
      const result = await chat.message(
        'the result',
        ({ text, state }) => text.includes('merged by') && !['working', 'waiting'].includes(state),
      );
      expect(result.state, result.text).toBe('success');
      expect(await running()).toEqual([fresh]);

      expect((await chat.ask(`/secret leaked ${name} --replaced --confirm`)).state).toBe('success');
      const places = [
        { at: 'Slack', text: JSON.stringify(bot.sentToSlack) + chat.transcript() },
        ...(await allOfGit(servers, homelab)),
      ];
      expect(findLeaks([{ name: 'the token', value: fresh }], places)).toEqual([]);
    },
  );
}
