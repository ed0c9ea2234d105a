/** What people do on the Git host. The deployer hears of each new commit, as by a webhook. */

import pLimit from 'p-limit';
import { parse, stringify } from 'yaml';
import { accounts } from '../../../../../playground/git-host/seed.ts';
import type { GitHostStandIn } from '../../../../../playground/git-host/stand-in.ts';
import type { PullRequest } from '../../../../../playground/git-host/state.ts';
import { refreshByHand } from '../../../../../playground/kubernetes/argo-cd/user-actions.ts';
import { requestReconcile } from '../../../../../playground/kubernetes/flux/reconcile.ts';
import type { KubernetesStandIn } from '../../../../../playground/kubernetes/stand-in.ts';

export type Files = ReadonlyMap<string, string>;

export class Git {
  /** The files of the base branch. */
  files: Files;
  /** The numbers of the pull requests that were reverted. */
  readonly reverted = new Set<number>();
  readonly #host: GitHostStandIn;
  readonly #kubernetes: KubernetesStandIn;
  readonly #inTurn = pLimit(1);

  constructor(host: GitHostStandIn, kubernetes: KubernetesStandIn, files: Files) {
    [this.#host, this.#kubernetes, this.files] = [host, kubernetes, files];
  }

  /** Newest first. */
  pullsOf(namespace: string): readonly PullRequest[] {
    return this.#host.pulls().filter(({ title }) => title.includes(`${namespace}/`));
  }

  get #admin() {
    return this.#host.as(accounts.admin);
  }

  approve({ number }: PullRequest): void {
    this.#admin.review(number, 'approve');
  }

  comment({ number }: PullRequest, text: string): void {
    this.#admin.comment(number, text);
  }

  close({ number }: PullRequest): void {
    this.#admin.close(number);
  }

  /** The owner merges, because a merge by someone else would count as their approval. */
  async merge(namespace: string, { number }: PullRequest): Promise<void> {
    await this.#commit(namespace, () => this.#host.as(namespace).merge(number, 'squash'));
  }

  /** Takes every reference to a Secret out of a workload's file. */
  async removeReferences(namespace: string, path: string): Promise<void> {
    const workload = parse(this.files.get(path));
    const { containers } = workload.spec.template.spec;
    workload.spec.template.spec = { containers: containers.map(({ name, image }) => ({ name, image })) };
    await this.#commit(namespace, () => this.#admin.push('main', { [path]: stringify(workload) }, 'Edit'));
  }

  async revert(namespace: string, { merged, number }: PullRequest): Promise<void> {
    const [before, after] = await Promise.all(
      [merged?.onto, merged?.commit].map((each) => this.#filesAt(each)),
    );
    const changed = [...before.keys(), ...after.keys()].filter(
      (path) => before.get(path) !== after.get(path),
    );
    const files = Object.fromEntries(changed.map((path) => [path, before.get(path) ?? null]));
    await this.#commit(namespace, () => this.#admin.push('main', files, 'Revert'));
    this.reverted.add(number);
  }

  /** The namespace's owner pushes a change of its ExternalSecret to the pull request. */
  async edit(namespace: string, { branch }: PullRequest, change: (text: string) => string): Promise<void> {
    const [path, text] = externalSecretIn(await this.#filesAt(branch), namespace) ?? [];
    if (text !== undefined) await this.#host.as(namespace).push(branch, { [path]: change(text) }, 'Edit');
  }

  async #filesAt(revision = 'main'): Promise<Files> {
    return (await this.#host.tree(revision)).files;
  }

  #commit(namespace: string, commit: () => Promise<unknown>): Promise<void> {
    return this.#inTurn(async () => {
      await commit();
      this.files = await this.#filesAt();
      const cluster = this.#kubernetes;
      for (const source of cluster.objects('GitRepository')) requestReconcile(cluster, source);
      for (const each of cluster.objects('Application'))
        if (each.metadata.name === 'root' || each.spec.destination.namespace === namespace)
          refreshByHand(cluster, each);
    });
  }
}

/** The path and the text of the namespace's ExternalSecret. */
export function externalSecretIn(files: Files, namespace: string): readonly [string, string] | undefined {
  return [...files].find(([path, text]) => path.includes(namespace) && text.includes('kind: ExternalSecret'));
}

/** Adds a key like the last one that the ExternalSecret has. */
export function withKey(text: string, key: string): string {
  const manifest = parse(text);
  const { data, target } = manifest.spec;
  data?.push({ secretKey: key, remoteRef: { ...data.at(-1).remoteRef, property: key } });
  if (target?.template) target.template.data[key] = `{{ .${key} }}`;
  return stringify(manifest);
}
