/** The servers of the simulated year, with the bot that runs among them. */

import { randomUUID } from 'node:crypto';
import { dayMs } from '../../../../src/core/time.ts';
import { isReadOnly } from '../../../../src/interfaces/dispatcher/command.ts';
import { type Report, reportAnswer, reportUsage } from '../../../../src/interfaces/terminal/result.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';
import { admin } from '../../../support/harness.ts';
import { installWorker, vaultHost } from '../explorer/installation.ts';
import { Jobs } from '../explorer/jobs.ts';
import { answerAsVault, routeRequestsTo } from '../explorer/network.ts';
import { user, valueIn } from '../explorer/servers.ts';
import { hasOpenJournal } from '../explorer/state.ts';
import { clock, passTime } from '../explorer/time.ts';
import { configuration, startBot } from './bot.ts';
import { Channel } from './channel.ts';
import { HomelabCluster } from './cluster.ts';
import { ageInDays, secrets } from './secrets.ts';

export const hourMs = dayMs / 24;

const checks = secrets
  .filter(({ isChecked }) => isChecked)
  .map(({ name, keys }) => ({
    path: name,
    key: Object.keys(keys)[0]!,
    type: 'http',
    url: `http://${name.split('/')[1]}.invalid`,
    user,
  }));

export class Homelab {
  readonly vault = new FakeVault(clock.now);
  readonly leases = new FakeLeases();
  readonly channel = new Channel();
  readonly errors: string[] = [];
  readonly cluster: HomelabCluster;
  readonly worker: ReturnType<typeof installWorker> | undefined;
  readonly jobs: Jobs;
  readonly #healthyNodes = this.vault.seen;
  bot: ReturnType<typeof startBot>;

  constructor(hasWorker: boolean) {
    const { store } = this.vault;
    for (const secret of secrets) {
      const keys = [...Object.keys(secret.keys), ...[secret.unreadKey ?? []].flat()];
      const data = Object.fromEntries(keys.map((key) => [key, randomUUID()]));
      store.write(secret.name, { data, cas: 0, who: 'setup', at: clock.now() - ageInDays(secret) * dayMs });
    }
    // The fake would search a year's writes for each path.
    const writes = new Map<string, number>();
    this.vault.writeCount = (path) => writes.get(path) ?? 0;
    store.onChange(({ path, who }) => who === 'bot' && writes.set(path, (writes.get(path) ?? 0) + 1));
    this.cluster = new HomelabCluster(store);
    this.worker = hasWorker ? installWorker(checks) : undefined;
    this.jobs = new Jobs(this.worker?.env ?? {});
    routeRequestsTo((request) => {
      const { host, origin } = new URL(request.url);
      if (host === vaultHost)
        return this.cluster.isVaultSealed ? { status: 503 } : answerAsVault(store, request);
      const { path, key } = checks.find(({ url }) => url === origin)!;
      const isRight = valueIn(request.headers['authorization']) === this.cluster.servedValues(path)[key];
      return { status: isRight ? 200 : 401 };
    });
    this.bot = startBot(this);
  }

  setVault(state: 'sealed' | 'unsealed'): void {
    const { vault, cluster } = this;
    cluster.isVaultSealed = state === 'sealed';
    vault.fails.clear();
    vault.seen = this.#healthyNodes;
    if (state === 'unsealed') return;
    vault.seen = vault.seen.map((node) => ({ ...node, state, unseal: { given: 0, needed: 3, of: 5 } }));
    for (const method of ['metadata', 'keys', 'versionKeys', 'list', 'patch', 'annotate'] as const)
      vault.fails.set(method, fault('vault-sealed', 'Vault is sealed'));
  }

  async replaceBot(): Promise<void> {
    await this.finish(this.bot.close());
    this.bot = startBot(this);
  }

  /** Runs a command as the owner does in Slack. A `probe` changes nothing, and leaves no message. */
  async run(line: string, mode: 'typed' | 'probe', fields = {}): Promise<Report> {
    const { dispatcher } = this.bot;
    const parsed = dispatcher.parse(line.split(' '), admin, () => true);
    if (parsed.kind === 'answer') return reportUsage(parsed.card, parsed.code);
    const { command } = parsed;
    const answer = await this.finish(
      dispatcher.run({
        command,
        rawArgs: {
          ...parsed.rawArgs,
          ...fields,
          ...(mode === 'probe' && !isReadOnly(command) && { dryRun: true }),
        },
        actor: admin,
        replyTo: { surface: 'slack', channel: configuration.alerts!.channel, answers: line },
        deliveryId: randomUUID(),
        signal: new AbortController().signal,
      }),
    );
    if (mode === 'typed' && answer.card) this.channel.add(answer.card, { answers: line, isPrivate: true });
    return reportAnswer(command, answer);
  }

  /** Lets time pass until the work is done. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).finally(() => {
      isDone = true;
    });
    if (!(await passTime(3 * hourMs, () => isDone))) throw new Error('The work never ended.');
    return work;
  }

  /** Lets time pass until no operation or Job runs. Kubernetes then removes the finished Jobs. */
  async settle(): Promise<void> {
    const end = clock.now() + 3 * hourMs;
    await passTime(2000);
    for (let jobs = 0; hasOpenJournal(this.leases.stored.values()) || jobs < this.jobs.all.size;) {
      if (clock.now() > end) throw new Error('An operation never ended.');
      jobs = this.jobs.all.size;
      await passTime(20_000);
    }
    this.jobs.all.clear();
  }
}
