/** Parses the playground's command-line options. */

import { parseArgs } from 'node:util';
import { accounts } from './git-host/seed.ts';
import { type PullAct, pullActs } from './git-host/website.ts';
import type { SimulatedDeployer } from './kubernetes/deployers.ts';

/** A message to send in Slack, or an action to perform on the Git host. */
type Line =
  { readonly kind: 'say'; readonly text: string } | { readonly kind: 'git'; readonly line: GitLine };

export interface PlaygroundOptions {
  readonly port: number;
  /** The messages and actions to run, in order. If there are none, the page is served. */
  readonly lines: readonly Line[];
  /** The Slack user who sends the messages. */
  readonly as: string;
  readonly transcript?: string;
  /** Runs real servers instead of mocks, except for Slack. */
  readonly real: boolean;
  /** Configures a single user, robin, whose merge counts as approval. */
  readonly alone: boolean;
  /** The number of clusters. If there are several, the bot's own is `production`. */
  readonly clusters: number;
  readonly deployer: SimulatedDeployer;
  readonly help: boolean;
}

/** Parses the playground's options. Throws a TypeError that describes an invalid option. */
export function readOptions(argv: readonly string[]): PlaygroundOptions {
  const { values, tokens } = parseArgs({
    args: [...argv],
    tokens: true,
    options: {
      port: { type: 'string', default: '4400' },
      say: { type: 'string', multiple: true, default: [] },
      git: { type: 'string', multiple: true, default: [] },
      as: { type: 'string', default: 'robin' },
      transcript: { type: 'string' },
      real: { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
      clusters: { type: 'string', default: '1' },
      deployer: { type: 'string', default: 'flux' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const port = Number(values.port);
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new TypeError('--port is a number from 0 to 65535');
  const lines = tokens.flatMap((token) => (token.kind === 'option' ? lineOf(token.name, token.value) : []));
  const { as, help, real, alone, transcript } = values;
  const clusters = readClusters(values.clusters, real);
  const deployer = readDeployer(values.deployer, { real, clusters });
  return { clusters, deployer, port, lines, as, help, real, alone, transcript };
}

function readClusters(text: string, real: boolean): number {
  if (!/^(?:[1-9]|10)$/.test(text)) throw new TypeError('--clusters must be a number from 1 to 10');
  if (real && text !== '1') throw new TypeError('--clusters can’t be used with --real');
  return Number(text);
}

const deployers: readonly SimulatedDeployer[] = ['flux', 'argocd'];

function readDeployer(
  text: string,
  { real, clusters }: Pick<PlaygroundOptions, 'real' | 'clusters'>,
): SimulatedDeployer {
  const deployer = deployers.find((each) => each === text);
  if (deployer === undefined) throw new TypeError(`--deployer must be flux or argocd, not “${text}”`);
  if (deployer !== 'flux' && (real || clusters > 1)) {
    throw new TypeError(`--deployer ${deployer} can’t be used with ${real ? '--real' : '--clusters'}`);
  }
  return deployer;
}

/** Converts one --say or --git option to a line. Other options yield no line. */
function lineOf(option: string, text = ''): readonly Line[] {
  if (option === 'say') return [{ kind: 'say', text }];
  return option === 'git' ? [{ kind: 'git', line: readGitLine(text) }] : [];
}

/** A Git host action given on the command line, such as `approve`, `merge #3 as sam` or `show`. */
export interface GitLine {
  readonly act: PullAct | 'show';
  /** The pull request number. Default: the newest open pull request. */
  readonly number?: number;
  readonly login: string;
}

const acts: readonly GitLine['act'][] = ['show', ...pullActs];

/** Parses an action. Throws a TypeError that explains the syntax. */
export function readGitLine(text: string): GitLine {
  const [, word, number, login = accounts.admin] =
    /^(\w+)(?:\s+#?(\d+))?(?:\s+as\s+@?([\w-]+))?$/.exec(text.trim()) ?? [];
  const act = acts.find((each) => each === word);
  const known: readonly string[] = Object.values(accounts);
  if (act === undefined || !known.includes(login)) {
    throw new TypeError(
      `--git takes ${acts.join(', ')}, then which (#3) and as whom (as ${known.join(', ')}), not “${text}”`,
    );
  }
  return { act, login, number: number === undefined ? undefined : Number(number) };
}
