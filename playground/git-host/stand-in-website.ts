/** Implements `GitHostWebsite` for the mock Git host. */

import { readDiff } from './read-diff.ts';
import type { GitHostStandIn } from './stand-in.ts';
import type { PullRequest } from './state.ts';
import type { GitHostWebsite, PullAction, PullShown, StatusShown } from './website.ts';

export function standInHost(gitHost: GitHostStandIn): GitHostWebsite {
  return {
    pulls: () => describePulls(gitHost),
    act: (action) => actOnPull(gitHost, action),
    async read({ number, path }) {
      const text = (await gitHost.tree(requireOpenPull(gitHost, number).branch)).files.get(path);
      if (text === undefined) throw new Error(`the branch has no file ${path}`);
      return text;
    },
    async edit({ number, path, login, text }) {
      await gitHost
        .as(login)
        .push(requireOpenPull(gitHost, number).branch, { [path]: text }, `Update ${path}`);
    },
    onChange: (listener) => gitHost.onChange(listener),
  };
}

/** Every pull request, newest first. */
function describePulls(gitHost: GitHostStandIn): Promise<readonly PullShown[]> {
  return Promise.all(gitHost.pulls().map((pull) => describePull(gitHost, pull)));
}

async function describePull(gitHost: GitHostStandIn, pull: PullRequest): Promise<PullShown> {
  const { number, title, body, author, branch, base, head, merged } = pull;
  return {
    number,
    title,
    body,
    url: `https://github.com/${gitHost.repository}/pull/${number}`,
    state: merged === undefined ? pull.state : 'merged',
    author,
    branch,
    base,
    head: head.slice(0, 8),
    labels: [...pull.labels],
    mergedBy: merged?.by,
    statuses: newestStatuses(gitHost, head),
    reviews: pull.reviews.map(({ by, state, commit }) => ({ by, verdict: state, old: commit !== head })),
    comments: pull.comments.map(({ by, body: text }) => ({ by, body: text })),
    files: readDiff(await gitHost.diff(number)),
  };
}

/** Returns the latest status of each context, plus placeholders for required checks that have no status yet. */
function newestStatuses(gitHost: GitHostStandIn, commit: string): readonly StatusShown[] {
  const { required } = gitHost;
  const newest = new Map(gitHost.statusesOf(commit).map((each) => [each.context, each]));
  const contexts = [...new Set([...required, ...newest.keys()])];
  return contexts.map((context) => {
    const { state = 'expected', description = '', by = '' } = newest.get(context) ?? {};
    return { context, state, description, by, required: required.has(context) };
  });
}

function requireOpenPull(gitHost: GitHostStandIn, number: number): PullRequest {
  const pull = gitHost.pulls().find((each) => each.number === number);
  if (pull === undefined) throw new Error(`there is no pull request #${number}`);
  if (pull.state !== 'open') {
    throw new Error(`pull request #${number} is ${pull.merged === undefined ? 'closed' : 'merged'}`);
  }
  return pull;
}

/** Performs an action on a pull request. Throws the Git host's error message if the action is rejected. */
async function actOnPull(gitHost: GitHostStandIn, { act, number, login }: PullAction): Promise<void> {
  const person = gitHost.as(login);
  const merged = gitHost.pulls().find((each) => each.number === number && each.merged !== undefined);
  if (act === 'approve' && merged !== undefined) return person.comment(number, `/approve ${merged.head}`);
  const pull = requireOpenPull(gitHost, number);
  switch (act) {
    case 'approve':
      return person.review(number, 'approve');
    case 'push':
      return pushExtraCommit(gitHost, pull, login);
    case 'merge':
      await person.merge(number, 'squash');
      return;
    case 'close':
      return person.close(number);
  }
}

/** Pushes an unrelated commit, so that earlier approvals no longer apply to the head commit. */
async function pushExtraCommit(
  gitHost: GitHostStandIn,
  { branch }: PullRequest,
  login: string,
): Promise<void> {
  const { files } = await gitHost.tree(branch);
  const path = 'README.md';
  const text = `${files.get(path) ?? ''}\n${login} was here.\n`;
  await gitHost.as(login).push(branch, { [path]: text }, `Push another commit as ${login}`);
}
