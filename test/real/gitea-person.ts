import pLimit from 'p-limit';
import type { Person } from '../scenarios/contract/forge/contract-forge.ts';
import type { ForgeAccount } from './servers/gitea.ts';

const events = { approve: 'APPROVED', 'request-changes': 'REQUEST_CHANGES', comment: 'COMMENT' } as const;

interface GiteaStatus {
  readonly id: number;
  readonly context: string;
  readonly status: string;
  readonly description: string;
  readonly target_url: string;
  readonly creator: { readonly login: string };
}

/** A user's actions on Gitea, in the repository `repos/owner/name`. */
export function personOn(at: string, { name, call, need }: ForgeAccount): Person {
  // Of several simultaneous merges into one branch, Gitea completes one and rejects the others after doing their work.
  const oneAtATime = pLimit(1);
  return {
    login: name,
    async review(number, verdict) {
      const { head } = await need('GET', `${at}/pulls/${number}`);
      const body = { event: events[verdict], body: 'Looked at.', commit_id: head.sha };
      await need('POST', `${at}/pulls/${number}/reviews`, body);
    },
    comment: (number, body) => need('POST', `${at}/issues/${number}/comments`, { body }),
    async editComment(number, body) {
      const last = (await need('GET', `${at}/issues/${number}/comments`)).at(-1);
      await need('PATCH', `${at}/issues/comments/${last.id}`, { body });
    },
    open: async (head, title) => (await need('POST', `${at}/pulls`, { head, base: 'main', title })).number,
    merge: (number, method) =>
      oneAtATime(async () => {
        // Gitea may merge without responding. A retry then fails to find the branch.
        const { merged } = await need('GET', `${at}/pulls/${number}`);
        if (merged !== true) await need('POST', `${at}/pulls/${number}/merge`, { Do: method });
      }),
    async push(branch, files) {
      const changes = await Promise.all(
        Object.entries(files).map(async ([path, text]) => {
          const found = await call('GET', `${at}/contents/${path}?ref=${encodeURIComponent(branch)}`);
          const sha = found.status === 200 ? { sha: found.body.sha as string } : {};
          if (text === null) return { operation: 'delete', path, ...sha };
          const content = Buffer.from(text).toString('base64');
          return { operation: found.status === 200 ? 'update' : 'create', path, content, ...sha };
        }),
      );
      await need('POST', `${at}/contents`, { branch, message: 'Change', files: changes });
    },
    setStatus: (commit, context, state) => need('POST', `${at}/statuses/${commit}`, { context, state }),
    async statusOf(commit, context) {
      const all: readonly GiteaStatus[] = await need('GET', `${at}/commits/${commit}/statuses?limit=50`);
      const [newest] = all.filter((each) => each.context === context).toSorted((a, b) => b.id - a.id);
      if (newest === undefined) return undefined;
      const { status: state, description, target_url: url, creator } = newest;
      return { context, state, description, url, by: creator.login };
    },
  };
}
