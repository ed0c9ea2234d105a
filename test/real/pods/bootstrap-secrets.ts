/** The scenario in which a token from a SOPS file leaks and is replaced, and a bad one is undone, through Gitea and Flux. */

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

const script = 'case "$TOKEN" in bad-*) crash;; esac; serve; idle';

/** Installs Flux and changes the bot's configuration, so it must run alone. */
export function bootstrapSecrets(): void {
  scenario(
    'a token in a SOPS file is listed, reported and replaced, and a bad one is undone',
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
      const deployment = workloadManifest(namespace, { name: 'cloudflare', probe: true, script });
      const files = {
        '.sops.yaml': `creation_rules:
  - path_regex: talos/.*\\.sops\\.ya?ml
    age: ${talos.recipient}
  - path_regex: (bootstrap|kubernetes)/.*\\.sops\\.ya?ml
    encrypted_regex: ^(data|stringData)$
    age: ${recipient}
`,
        [file]: await encrypt(processes.folder, recipient, JSON.stringify(secret)),
        // Flux would substitute the variables of the app's script too.
        [join(appsFolder, 'cloudflare/deployment.yaml')]: JSON.stringify({
          ...deployment,
          metadata: {
            ...deployment.metadata,
            annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' },
          },
        }),
      };
      const homelab = await seedHomelab(servers, {
        files,
        spec: { ...spec, targetNamespace: namespace, postBuild: { substitute: { DOMAIN: 'example.org' } } },
      });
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

      const enter = async (value: string): Promise<string> => {
        const asked = await chat.send(`/secret rotate ${name}`);
        const url = new URL(
          pageLinkIn((await asked.until('the link', ({ text }) => text.includes('/value/'))).text),
        );
        // The cluster has no Ingress.
        url.hostname = (await listPods(cluster, botAccount.namespace))[0].status.podIP;
        return (await bringByPage(url.href, value)).given;
      };
      const merge = async (number: number) => {
        const isOwn = (text: string): boolean => text.includes(`[Open pull request #${number}]`);
        await chat.message('the pull request', ({ text }) => isOwn(text));
        await homelab.reviewer.review(number, 'approve');
        await chat.message('the approval', ({ text }) => isOwn(text) && text.includes('ready to merge'));
        await until(() => homelab.owner.merge(number, 'squash').then(() => true), { what: 'Gitea to merge' });
        return chat.message(
          'the result',
          ({ text, state }) =>
            isOwn(text) && text.includes('merged by') && !['working', 'waiting'].includes(state),
        );
      };
      const piped = await bot.runScript(`secret set ${name} TOKEN --from-file -`, 'r7$$Qz\n');
      expect(piped.stdout).toContain('dollar sign');
      expect(await enter('r7$$Qz')).toContain('dollar sign');
      expect(await enter(fresh)).toContain('added to the pull request');
      const result = await merge(1);
      expect(result.state, result.text).toBe('success');
      expect(await running()).toEqual([fresh]);
      expect((await chat.ask(`/secret leaked ${name} --replaced --confirm`)).state).toBe('success');

      await enter(`bad-${randomBytes(8).toString('hex')}`);
      const failure = await merge(2);
      expect(failure.state, failure.text).toBe('failure');
      await chat.press(failure, 'Undo');
      const undone = await merge(3);
      expect(undone.state, undone.text).toBe('success');
      expect(await running()).toEqual([fresh]);
      const places = [
        { at: 'Slack', text: JSON.stringify(bot.sentToSlack) + chat.transcript() },
        ...(await allOfGit(servers, homelab)),
      ];
      expect(findLeaks([{ name: 'the token', value: fresh }], places)).toEqual([]);
    },
  );
}
