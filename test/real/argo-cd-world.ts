/** The servers for tests in which the real Argo CD deploys a repository in Gitea. The cluster runs no Flux. */

import { whyNot } from './servers/locate.ts';

/** The servers that a proposal needs under Argo CD. */
export const argoCdServers = { argoCd: true, gitea: true } as const;

/** The reason to skip a test that needs `argoCdServers`, or false if they are available. */
export async function whyNotArgoCd(): Promise<string | false> {
  return (await whyNot('argo-cd')) || whyNot('gitea');
}
