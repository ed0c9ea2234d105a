/** Starts the mock Git host, which imitates GitHub. */

import { generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { noFaults, type StandInOptions, startHttpStandIn } from '../http-stand-in.ts';
import { serveGitHost } from './api.ts';
import { Repository } from './repository.ts';
import { type GitHostSeed, gitHostSeed } from './seed.ts';
import {
  type CommitStatus,
  type GitHostFaults,
  type GitHostState,
  type GitHostToken,
  newRepositoryState,
  type PullRequest,
  type Rule,
  type Webhook,
} from './state.ts';
import { type GitHostUser, userActions } from './user-actions.ts';

interface GitHostStandInOptions extends Omit<StandInOptions, 'faults'> {
  readonly seed?: GitHostSeed;
  readonly now?: () => number;
}

/** A mock GitHub with a single repository. */
export interface GitHostStandIn {
  /** The value for `git.address`. The API is served under `/api/v3`, as on GitHub Enterprise Server. */
  readonly url: string;
  readonly repository: string;
  readonly faults: GitHostFaults;
  /** The bot's token, and the credentials of its GitHub App. */
  readonly botToken: string;
  readonly app: { readonly id: string; readonly installation: string; readonly privateKey: () => string };
  /** Issues a token for any account, for tests. */
  issueToken(token: GitHostToken): string;
  /** Expires all installation tokens of the GitHub App early. */
  expireInstallationTokens(): void;
  /** Returns the actions that this user can perform on the Git host's website. */
  as(login: string): GitHostUser;
  /** Returns all pull requests, newest first. */
  pulls(): readonly PullRequest[];
  branches(): readonly string[];
  /** Returns a commit's statuses, oldest first. */
  statusesOf(commit: string): readonly CommitStatus[];
  /** Returns the `git diff` output for a pull request. This also works after it has been merged. */
  diff(number: number): Promise<string>;
  /** The status checks required for merging. Tests can change the set, as an admin would. */
  readonly required: Set<string>;
  /** The ruleset rules that apply to the base branch. */
  readonly rules: Rule[];
  /** The labels defined in the repository. */
  readonly labels: Set<string>;
  /** The repository's webhooks. The mock never delivers events to them. */
  readonly hooks: Webhook[];
  readonly bypasses: GitHostState['bypasses'];
  /** Returns a branch's commit and all its files, for the simulated Flux. Throws if the branch doesn't exist. */
  tree(ref: string): Promise<{ readonly revision: string; readonly files: ReadonlyMap<string, string> }>;
  /** Calls the listener after each visible change. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  close(): Promise<void>;
}

const appId = '7001';
const installation = '7002';

/** Starts the mock on loopback. Requires `git` on the PATH. */
export async function startGitHost(options: GitHostStandInOptions = {}): Promise<GitHostStandIn> {
  const { seed = gitHostSeed, now = Date.now, ...common } = options;
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-git-host-'));
  const git = new Repository(join(folder, 'cluster.git'), now);
  commitSeed(git, seed);
  const listeners = new Set<() => void>();
  const keys = appKeys();
  const changed = (): void => listeners.forEach((listener) => listener());
  const state: GitHostState = {
    ...newRepositoryState({ repository: seed.repository, git, now, changed }),
    tokens: new Map([[seed.bot.token, { login: seed.bot.login, role: 'write', writes: botWrites() }]]),
    faults: defaultFaults(),
    hooks: [],
    bypasses: new Map(),
    labels: new Set(),
    app: { slug: 'chatelaine', id: appId, installation, publicKey: () => keys().publicKey },
  };
  for (const context of seed.required) state.required.add(context);
  state.rules.push(...(seed.rules ?? []));
  const http = await startHttpStandIn('git-host', (received) => serveGitHost(state, received), {
    ...common,
    faults: state.faults,
  });
  return {
    url: http.url,
    repository: state.repository,
    faults: state.faults,
    botToken: seed.bot.token,
    app: { id: appId, installation, privateKey: () => keys().privateKey },
    required: state.required,
    rules: state.rules,
    labels: state.labels,
    hooks: state.hooks,
    bypasses: state.bypasses,
    issueToken(token) {
      const text = `ghp_playground_${state.next()}`;
      state.tokens.set(text, token);
      return text;
    },
    expireInstallationTokens() {
      for (const token of state.tokens.keys()) if (token.startsWith('ghs_')) state.tokens.delete(token);
    },
    as: (login) => userActions(state, login),
    pulls: () => [...state.pulls.values()].toReversed(),
    branches: () => git.branches(),
    statusesOf: (commit) => state.statuses.get(commit) ?? [],
    async diff(number) {
      const pull = state.pulls.get(number);
      const onto = pull?.merged?.onto ?? git.resolve(pull?.base ?? 'main');
      return pull === undefined || onto === undefined ? '' : git.diff(onto, pull.head);
    },
    async tree(ref) {
      const revision = git.resolve(ref);
      if (revision === undefined) throw new Error(`the Git host has no ${ref}`);
      return { revision, files: git.files(revision) };
    },
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    async close() {
      await http.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Generates the key pair on first use, because that is slow and most tests don't use the GitHub App. */
function appKeys(): () => { readonly publicKey: string; readonly privateKey: string } {
  let made: { readonly publicKey: string; readonly privateKey: string } | undefined;
  return () => {
    made ??= generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    return made;
  };
}

function botWrites(): GitHostToken['writes'] {
  return new Set(['contents', 'pull_requests', 'statuses', 'issues']);
}

function defaultFaults(): GitHostFaults {
  return {
    ...noFaults(),
    archived: false,
    lacks: new Set(),
    limitedUntil: 0,
    tooFast: false,
    freePlan: false,
    ownedByPerson: false,
    loseAnswer: 0,
    mostEntries: 100_000,
    movesApprovals: false,
    staleBranchReads: 0,
    restrictsBranches: false,
    noActivity: false,
  };
}

function commitSeed(git: Repository, { files, author }: GitHostSeed): void {
  const tree = git.makeTree(
    undefined,
    Object.entries(files).map(([path, text]) => ({ path, text })),
  );
  const message = 'Begin the cluster\n';
  const commit = tree === undefined ? undefined : git.makeCommit({ tree, parents: [], message, author });
  if (commit === undefined || !git.moveBranch('main', commit, undefined)) {
    throw new Error('the Git host could not be given its files');
  }
}
