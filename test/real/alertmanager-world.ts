/** Runs bot processes and the CLI against the playground's mocks, with alerts that go to an Alertmanager. */

import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import { freePort } from '../../playground/free-port.ts';
import { startWorld, type WorldOptions } from '../../playground/world.ts';
import type { Bundle } from '../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../support/start-bot.ts';
import { until } from './servers/until.ts';

export interface HomelabOptions extends Pick<WorldOptions, 'configuration'> {
  /** By default, the configuration has no Slack ID, and the CLI is the only admin. */
  readonly hasSlack?: boolean;
  readonly alerts?: object;
}

export async function startHomelab(
  { program, env: cache }: Pick<Bundle, 'program' | 'env'>,
  url: string | readonly string[],
  { hasSlack = false, alerts, configuration: more }: HomelabOptions = {},
) {
  const world = await startWorld({ rateLimits: false });
  const given = world.configuration;
  const withoutSlack = {
    slack: undefined,
    groups: undefined,
    recovery: undefined,
    vault: { ...given.vault, people: undefined },
    grants: [{ to: ['terminal', 'agent'], may: ['admin'], namespaces: ['*'] }],
    git: { ...given.git, people: undefined, approval: 'anybody', pollSeconds: 1 },
  };
  const configuration = {
    ...given,
    ...(!hasSlack && withoutSlack),
    operations: { leaseSeconds: 10 },
    alerts: {
      ...(hasSlack && given.alerts),
      alertmanager: { url },
      calmSeconds: 3,
      failingSeconds: 4,
      ...alerts,
    },
    ...more,
  };
  const env = { ...world.env, ...cache };
  const bots: BotProcess[] = [];
  return {
    ...world,
    configuration,
    /** Resolves when the pod would pass its readiness probe. */
    async startBot() {
      const [port, metrics] = [await freePort(), await freePort()];
      const web = { port, metrics: { port: metrics } };
      const bot = await startBotProcess({ configuration: { ...configuration, web }, env, program });
      bots.push(bot);
      const check = (): void => {
        if (bot.child.exitCode !== null) throw new Error(bot.output());
      };
      await until(async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok, {
        what: 'the bot',
        check,
      });
      return { ...bot, metrics: async () => (await fetch(`http://127.0.0.1:${metrics}/metrics`)).text() };
    },
    async cli(line: string): Promise<{ readonly code: number | null; readonly text: string }> {
      const file = `${world.config}.cli.yaml`;
      await writeFile(file, stringify(configuration));
      const options = { env: { ...env, PATH: process.env['PATH'], CHATELAINE_CONFIG: file } };
      return new Promise((resolve) => {
        const child = execFile(process.execPath, [program, ...line.split(' ')], options, (_, out, errors) =>
          resolve({ code: child.exitCode, text: out + errors }),
        );
        child.stdin?.end();
      });
    },
    sealAll: () => world.vault.replicas.map(({ name }) => world.vault.seal(name)),
    unsealAll: () => world.vault.replicas.map(({ name }) => world.vault.unseal(name)),
    async close() {
      await Promise.all(bots.map((each) => each.kill()));
      await world.close();
    },
  };
}
