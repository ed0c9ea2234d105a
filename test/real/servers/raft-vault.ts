/** Runs a real three-node OpenBao or HashiCorp Vault cluster with Raft storage. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fetch } from 'undici';
import { z } from 'zod';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes, Running } from './processes.ts';
import { startService } from './service.ts';
import { until } from './until.ts';
import { healthOf, type Vault } from './vault.ts';

/** One Vault node, named as its pod would be. */
export interface Replica {
  readonly name: string;
  readonly address: string;
  /** The node's log file. It includes the audit records while the node is active. */
  readonly log: string;
}

/**
 * A production-like OpenBao: three nodes with Raft and a Shamir seal. `address` is a service that forwards to the
 * active node, like the chart's `vault-active`.
 */
export interface RaftVault extends Vault {
  readonly replicas: readonly [Replica, Replica, Replica];
  /** Like the chart's default `vault` Service: each connection goes to a random running node, even a sealed one. */
  readonly anyNodeAddress: string;
  /** The unseal keys. Unsealing a node takes `threshold` of them. */
  readonly shares: readonly string[];
  readonly threshold: number;
  /** Returns the active node, waiting until there is one. */
  active(): Promise<Replica>;
  /** The nodes that report themselves as unsealed standbys. */
  standbys(): Promise<readonly Replica[]>;
  /**
   * Seals the active node through the API. A standby may reject that request, so it is restarted, which is also
   * how standbys become sealed in practice.
   */
  seal(replica: Replica): Promise<void>;
  /**
   * Submits unseal keys one at a time. With fewer than the threshold, the node stays sealed and reports its progress.
   */
  unseal(replica: Replica, shares?: readonly string[]): Promise<void>;
  /** Kills the process, by default as if its machine had failed. Resolves when it has exited. */
  kill(replica: Replica, signal?: NodeJS.Signals): Promise<void>;
  pidOf(replica: Replica): number;
  /** Starts a node again with the same data and port. It starts sealed. Resolves when it responds. */
  start(replica: Replica): Promise<void>;
  restart(replica: Replica): Promise<void>;
  /** Stops the service in front of the nodes. The nodes themselves are stopped through `Processes`. */
  close(): Promise<void>;
}

type Cli = 'bao' | 'vault';

const sharesInAll = 5;
const threshold = 3;
const names = ['vault-0', 'vault-1', 'vault-2'] as const;

const Initialised = z.object({ root_token: z.string(), keys_base64: z.array(z.string()).catch([]) });

export interface RaftOptions {
  /** More configuration for the node with this index. */
  readonly configure?: (index: number) => string;
  /** Set if the configuration has a `seal`, so that there are no unseal keys. */
  readonly autoUnseals?: boolean;
}

interface Node extends Replica {
  readonly folder: string;
  readonly port: number;
  readonly cluster: number;
  server?: Running;
}

/** Starts three nodes, initialises the first, joins the others and unseals them all. */
export async function startRaftVault(
  processes: Processes,
  configuration: string,
  cli: Cli = 'bao',
  { configure, autoUnseals = false }: RaftOptions = {},
): Promise<RaftVault> {
  const program = await programPath(cli);
  const nodes = await makeNodes(processes, configure);
  const [first, second, third] = nodes;
  const start = (node: Node): Promise<void> => startNode(processes, { program, configuration }, node);
  await Promise.all(nodes.map(start));
  const body = autoUnseals
    ? { recovery_shares: sharesInAll, recovery_threshold: threshold }
    : { secret_shares: sharesInAll, secret_threshold: threshold };
  const { root_token: rootToken, keys_base64: shares } = Initialised.parse(
    await send(first, 'PUT', 'sys/init', { body }),
  );
  const nodeOf = ({ name }: Replica): Node => nodes.find((node) => node.name === name) ?? first;
  const enough = shares.slice(0, threshold);
  await unseal(first, enough);
  await untilHealth(first, 200);
  await promoteAtOnce(first, rootToken);
  for (const node of [second, third]) {
    await send(node, 'PUT', 'sys/storage/raft/join', { body: { leader_api_addr: first.address } });
    await unseal(node, enough);
    await untilHealth(node, 429);
  }
  await untilVoters(first, rootToken);
  const withHealth = async (wanted: number): Promise<readonly Node[]> => {
    const states = await Promise.all(nodes.map((node) => healthOf(node.address).catch(() => 0)));
    return nodes.filter((_, index) => states[index] === wanted);
  };
  const service = await startService(async () => (await withHealth(200))[0]?.address);
  const anyNode = await startService(async () => {
    const running = (await Promise.all([200, 429, 503].map(withHealth))).flat();
    return running[Math.floor(Math.random() * running.length)]?.address;
  });
  const kill = async (node: Node): Promise<void> => node.server?.stop();
  const restart = async (node: Node): Promise<void> => {
    await kill(node);
    await start(node);
  };
  return {
    address: service.address,
    anyNodeAddress: anyNode.address,
    rootToken,
    log: first.log,
    program,
    replicas: nodes,
    shares,
    threshold,
    active: () => until(async () => (await withHealth(200))[0], { what: 'a replica to be active' }),
    standbys: () => withHealth(429),
    async seal(replica) {
      const node = nodeOf(replica);
      if ((await healthOf(node.address)) !== 200) return restart(node);
      await send(node, 'PUT', 'sys/seal', { token: rootToken });
      await untilHealth(node, 503);
    },
    unseal: (replica, given = enough) => unseal(replica, given),
    kill: async (replica, signal) => nodeOf(replica).server?.stop(signal),
    pidOf(replica) {
      const pid = nodeOf(replica).server?.pid;
      if (pid === undefined) throw new Error(`${replica.name} has no process`);
      return pid;
    },
    start: (replica) => start(nodeOf(replica)),
    restart: (replica) => restart(nodeOf(replica)),
    async close() {
      await Promise.all([service.close(), anyNode.close()]);
    },
  };
}

/** Starts three empty, uninitialised nodes. They are stopped through `Processes`. */
export async function startEmptyRaft(
  processes: Processes,
  configuration: string,
  cli: Cli = 'bao',
): Promise<readonly [Replica, Replica, Replica]> {
  const program = await programPath(cli);
  const nodes = await makeNodes(processes);
  await Promise.all(nodes.map((node) => startNode(processes, { program, configuration }, node)));
  return nodes;
}

async function startNode(
  processes: Processes,
  { program, configuration }: { readonly program: string; readonly configuration: string },
  node: Node,
): Promise<void> {
  const args = ['server', `-config=${configuration}`, `-config=${join(node.folder, 'server.hcl')}`];
  node.server = processes.start({ name: node.name, program, args });
  await until(async () => (await healthOf(node.address)) > 0, {
    what: `${node.name} to answer`,
    check: node.server.check,
  });
}

async function makeNodes(
  processes: Processes,
  configure?: RaftOptions['configure'],
): Promise<readonly [Node, Node, Node]> {
  const make = async (index: number): Promise<Node> => {
    const [port, cluster] = [await freePort(), await freePort()];
    const name = names[index] ?? names[0];
    const folder = join(processes.folder, `${name}-data`);
    await mkdir(join(folder, 'raft'), { recursive: true });
    const node: Node = {
      name,
      address: `http://127.0.0.1:${port}`,
      log: join(processes.folder, `${name}.log`),
      folder,
      port,
      cluster,
    };
    await writeFile(join(folder, 'server.hcl'), configurationOf(node) + (configure?.(index) ?? ''));
    return node;
  };
  return Promise.all([make(0), make(1), make(2)]);
}

/** The settings that manifests/ leaves to the Helm chart: the data directory and the node's addresses. */
function configurationOf({ name, address, folder, port, cluster }: Node): string {
  return `
storage "raft" {
  path    = "${join(folder, 'raft')}"
  node_id = "${name}"
  # As the documentation advises for production: a lost leader is noticed within a second or two.
  performance_multiplier = 1
  # How often it looks whether a new replica may have a vote: every ten seconds unless told.
  autopilot_update_interval    = "200ms"
  autopilot_reconcile_interval = "500ms"
}
listener "tcp" {
  address         = "127.0.0.1:${port}"
  cluster_address = "127.0.0.1:${cluster}"
  tls_disable     = true
}
api_addr     = "${address}"
cluster_addr = "https://127.0.0.1:${cluster}"
`;
}

async function unseal(replica: Replica, shares: readonly string[]): Promise<void> {
  for (const key of shares) await send(replica, 'PUT', 'sys/unseal', { body: { key } });
}

/**
 * Shortens the ten seconds that a new node must be healthy before it becomes a voter. Until then, no node could take
 * over from the active one.
 */
async function promoteAtOnce(first: Replica, token: string): Promise<void> {
  const body = { server_stabilization_time: '1s' };
  await send(first, 'POST', 'sys/storage/raft/autopilot/configuration', { token, body });
}

const RaftConfiguration = z.object({
  data: z.object({ config: z.object({ servers: z.array(z.object({ voter: z.boolean() })) }) }),
});

async function untilVoters(first: Replica, token: string): Promise<void> {
  const allVote = async (): Promise<boolean> => {
    const answer = await send(first, 'GET', 'sys/storage/raft/configuration', { token });
    const { servers } = RaftConfiguration.parse(answer).data.config;
    return servers.length === names.length && servers.every(({ voter }) => voter);
  };
  await until(allVote, { what: 'all replicas to have a vote' });
}

async function untilHealth({ name, address }: Replica, wanted: number): Promise<void> {
  await until(async () => (await healthOf(address)) === wanted, { what: `${name} to answer ${wanted}` });
}

interface Sent {
  readonly body?: object;
  readonly token?: string;
}

async function send({ name, address }: Replica, method: string, path: string, sent: Sent): Promise<unknown> {
  const answer = await fetch(`${address}/v1/${path}`, {
    method,
    headers: sent.token === undefined ? {} : { 'x-vault-token': sent.token },
    ...(sent.body === undefined ? {} : { body: JSON.stringify(sent.body) }),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path} of ${name}: ${answer.status} ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
