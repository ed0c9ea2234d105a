/** Runs a real RabbitMQ with its management API. */

import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes } from './processes.ts';
import { until } from './until.ts';

export const firstUser = { name: 'first', password: 'from-the-first-start' } as const;

export interface Rabbitmq {
  /** The management API. */
  readonly url: string;
  readonly amqpPort: number;
  /** Creates a user, as the first administrator. */
  addUser(name: string, password: string, tags: string): Promise<void>;
  /** Returns the user's tags, or undefined if the login fails. */
  logIn(name: string, password: string): Promise<readonly string[] | undefined>;
}

export async function startRabbitmq(processes: Processes, host = '127.0.0.1'): Promise<Rabbitmq> {
  const folder = join(processes.folder, 'rabbitmq');
  await mkdir(folder);
  const [port, nodePort, mapperPort] = [await freePort(), await freePort(), await freePort()];
  const amqpPort = await freePort();
  const settings = [
    `listeners.tcp.1 = ${host}:${amqpPort}`,
    `management.tcp.ip = ${host}`,
    `management.tcp.port = ${port}`,
    'distribution.listener.interface = 127.0.0.1',
    `default_user = ${firstUser.name}`,
    `default_pass = ${firstUser.password}`,
    'log.file = false',
    'log.console = true',
  ];
  await writeFile(join(folder, 'rabbitmq.conf'), `${settings.join('\n')}\n`);
  await writeFile(join(folder, 'plugins'), '[rabbitmq_management].\n');
  const program = await programPath('rabbitmq-server');
  const env = {
    PATH: `${dirname(program)}:${process.env['PATH']}`,
    HOME: folder,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(mapperPort),
    RABBITMQ_DIST_PORT: String(nodePort),
    RABBITMQ_NODENAME: 'test@localhost',
    RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
    RABBITMQ_MNESIA_BASE: folder,
    RABBITMQ_LOG_BASE: folder,
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+S 1 +sbwt none +sbwtdcpu none +sbwtdio none',
    // The script then becomes the server, instead of leaving it behind when it is killed.
    RABBITMQ_ALLOW_INPUT: 'true',
  };
  // RabbitMQ would start Erlang's port mapper as a daemon, which outlives the test.
  processes.start({ name: 'epmd', program: join(dirname(program), 'epmd'), args: [], env });
  const { check } = processes.start({ name: 'rabbitmq', program, args: ['-noinput'], env });
  const url = `http://${host}:${port}`;
  const headersOf = (name: string, password: string) => ({
    authorization: `Basic ${btoa(`${name}:${password}`)}`,
  });
  const logIn: Rabbitmq['logIn'] = async (name, password) => {
    const response = await fetch(`${url}/api/whoami`, { headers: headersOf(name, password) });
    return ((await response.json()) as { tags?: readonly string[] }).tags;
  };
  await until(() => logIn(firstUser.name, firstUser.password), {
    what: 'RabbitMQ to answer',
    deadlineMs: 120_000,
    check,
  });
  return {
    url,
    amqpPort,
    logIn,
    async addUser(name, password, tags) {
      const body = JSON.stringify({ password, tags });
      const { status } = await fetch(`${url}/api/users/${name}`, {
        method: 'PUT',
        headers: headersOf(firstUser.name, firstUser.password),
        body,
      });
      if (status >= 300) throw new Error(`adding the RabbitMQ user ${name}: ${status}`);
    },
  };
}
