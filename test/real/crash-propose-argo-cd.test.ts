import { argoCdServers, whyNotArgoCd } from './argo-cd-world.ts';
import { appsFolder, hostRepository } from './gitops-world.ts';
import { testProposalCrashes } from './proposal-crashes.ts';
import { createApplication } from './servers/argo-cd-application.ts';

testProposalCrashes({
  missing: await whyNotArgoCd(),
  servers: argoCdServers,
  // A closed pull request never reaches the deployer, so the run with Flux covers those cases.
  selects: ({ scenario }) => scenario !== 'closed',
  async seed(cluster) {
    const { adminApi, argoCd, gitea } = cluster;
    const homelab = await hostRepository(cluster, { 'README.md': 'Each app has its own Application.\n' });
    const { url } = homelab.repository;
    await argoCd.addRepository(url, gitea.admin);
    return {
      homelab,
      async deploy(name) {
        const path = `${appsFolder}/${name}/app`;
        const application = await createApplication(adminApi, { name, url, path, destination: 'media' });
        // The repo server may have cached a commit from before the directory was added.
        await application.refresh();
        await application.seen('the first sync', ({ status }) => status.sync.status === 'Synced');
        return () => adminApi.need('DELETE', application.path);
      },
    };
  },
});
