/** Sets up a repository in Gitea that the real Argo CD deploys. The cluster runs no Flux. */

import {
  type ArgoApplication,
  createApplication,
  type NewApplication,
} from '../servers/argo-cd-application.ts';
import type { Changes } from '../servers/bare-repository.ts';
import type { ClusterWith } from '../servers/cluster.ts';
import { whyNot } from '../servers/locate.ts';
import { appsFolder, type HostedRepository, hostRepository } from './gitops-world.ts';

/** The servers that a proposal needs under Argo CD. */
export const argoCdServers = { argoCd: true, gitea: true } as const;
export type ArgoCdCluster = ClusterWith<typeof argoCdServers>;

/** The reason to skip a test that needs `argoCdServers`, or false if they are available. */
export async function whyNotArgoCd(): Promise<string | false> {
  return (await whyNot('argo-cd')) || whyNot('gitea');
}

/** A hosted repository that Argo CD deploys. Pass it to `startGitopsSite` as `homelab`. */
export interface ArgoCdHomelab extends HostedRepository {
  readonly application: ArgoApplication;
}

/** By default, the Application `apps` deploys `appsFolder` to the namespace `media`. */
export interface ArgoCdHomelabOptions extends Partial<Omit<NewApplication, 'url'>> {
  readonly files: Changes;
}

/** Creates the repository and one Application, and waits until it is synced. */
export async function seedArgoCdHomelab(
  cluster: ArgoCdCluster,
  { files, ...wanted }: ArgoCdHomelabOptions,
): Promise<ArgoCdHomelab> {
  const hosted = await hostRepository(cluster, files);
  const { url } = hosted.repository;
  await cluster.argoCd.addRepository(url, cluster.gitea.admin);
  const defaults = { name: 'apps', path: appsFolder, destination: 'media' };
  const application = await createApplication(cluster.adminApi, { ...defaults, ...wanted, url });
  await application.applied(await hosted.bare.resolve('main'));
  return { ...hosted, application };
}
