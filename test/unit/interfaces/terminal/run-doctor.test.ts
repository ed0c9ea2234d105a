import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { doctor } from '../../../../commands/vault/doctor/doctor.ts';
import { people } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { doctorArguments, runDoctor } from '../../../../src/app/doctor/doctor.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { exitCodes } from '../../../../src/interfaces/terminal/result.ts';
import { startBotWorld } from '../../../support/bot-world.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';

let world: World;
let folder: string;
beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
  removeFailing(world);
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-doctor-'));
  await Promise.all([
    writeFile(join(folder, 'bot-token'), world.env['SLACK_BOT_TOKEN'] ?? ''),
    writeFile(join(folder, 'app-token'), world.env['SLACK_APP_TOKEN'] ?? ''),
    writeFile(join(folder, 'signing-keys'), world.env['SIGNING_KEYS'] ?? ''),
  ]);
});
afterAll(async () => {
  await world.close();
  await rm(folder, { recursive: true });
});

/** The one ExternalSecret of the homelab that fails. */
function removeFailing({ kubernetes }: Pick<World, 'kubernetes'>): void {
  kubernetes.remove('ExternalSecret', 'home', 'mealie');
}

/** The test world's configuration, with tokens in files and with changes. */
async function configured(changes: object = {}): Promise<string> {
  const { slack, ...rest } = world.configuration as { readonly slack: object };
  const tokens = {
    botToken: { file: join(folder, 'bot-token') },
    appToken: { file: join(folder, 'app-token') },
  };
  const file = join(folder, 'chatelaine.yaml');
  const signing = { keys: { file: join(folder, 'signing-keys') } };
  await writeFile(file, stringify({ ...rest, slack: { ...slack, ...tokens }, signing, ...changes }));
  return file;
}

async function run(config: string, words: readonly string[] = [], output: 'text' | 'json' = 'text') {
  let text = '';
  const context = {
    style: { colours: false, width: 100 },
    output,
    signal: timeoutSignal(60_000),
    write: (more: string) => void (text += more),
  };
  const code = await runDoctor(
    { config, clock: systemClock, log: silentLog, version: 'test' },
    context,
    words,
  );
  return { code, text };
}

test.each<[string, readonly string[] | undefined]>([
  ['doctor', []],
  ['doctor --all', ['--all']],
  ['vault doctor', []],
  ['vault doctor --all', ['--all']],
  ['vault status', undefined],
  ['secret list', undefined],
  ['', undefined],
])('%j', (line, words) => {
  expect(doctorArguments(line.split(' ').filter(Boolean))).toEqual(words);
});

describe('chatelaine doctor', () => {
  test('finds nothing wrong with a healthy homelab, and needs no grant', async () => {
    const grants = [{ to: [people.admin], may: ['read'], namespaces: ['*'] }];
    const { code, text } = await run(
      await configured({ grants, groups: {}, alerts: undefined, recovery: {} }),
    );
    expect(text).toMatch(
      /^✓ No problems found in this installation\n {2}\d checks couldn’t be run automatically/,
    );
    expect(code).toBe(exitCodes.done);
  });

  test('exits with 3 for warnings only, and with 1 for an error', async () => {
    const grants = [{ to: ['*'], may: ['rotate'], namespaces: ['*'] }];
    const doubtful = await run(await configured({ grants, groups: {}, alerts: undefined, recovery: {} }));
    expect(doubtful.text).toMatch(/^▲ This installation has 1 warning\n/);
    expect(doubtful.code).toBe(exitCodes.partial);
    const wrong = await run(await configured({ grants: [], groups: {}, alerts: undefined, recovery: {} }));
    expect(wrong.text).toMatch(/^✗ This installation has 1 error\n/);
    expect(wrong.code).toBe(exitCodes.failed);
  });

  test('warns of an ExternalSecret that fails', async () => {
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace: 'home', name: 'lost' },
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        data: [{ secretKey: 'key', remoteRef: { key: 'kv/data/home/lost', property: 'key' } }],
      },
    });
    const config = await configured();
    const warned = async (): Promise<string> => (await run(config)).text;
    await expect.poll(warned).toContain('for an unknown reason)\n     Details: home/lost');
    world.kubernetes.remove('ExternalSecret', 'home', 'lost');
  });

  test('continues with an invalid configuration, and reports its errors first', async () => {
    const slack = { botToken: { file: join(folder, 'nothing') }, appToken: { env: 'NOT_SET_ANYWHERE' } };
    const { code, text } = await run(await configured({ slack, web: { port: 8080 } }), ['--all']);
    const lines = text.split('\n');
    expect(lines[1]).toMatch(
      /^ {2}✗ Configuration: line \d+: slack\.botToken refers to a file that can’t be read/,
    );
    expect(lines[4]).toMatch(
      /^ {2}✗ Configuration: line \d+: slack\.appToken refers to an environment variable that is empty/,
    );
    expect(text).toContain('✓ Vault: the bot can log in');
    expect(text).toContain('✓ External Secrets: ClusterSecretStore vault is Ready');
    expect(code).toBe(exitCodes.failed);
  });

  test('reports all errors of a configuration that is too incomplete to continue', async () => {
    const { code, text } = await run(await configured({ vault: {}, surprise: 1 }));
    expect(text).toContain('surprise is not a known key');
    expect(text).toContain('vault.address');
    expect(text).toContain('? Configuration (not checked): everything else');
    expect(code).toBe(exitCodes.failed);
  });

  test('reports a missing file and a missing cluster', async () => {
    const none = await run(join(folder, 'no-such.yaml'));
    expect(none.text).toContain('✗ Configuration: file not found');
    expect(none.code).toBe(exitCodes.failed);
    const lost = await run(await configured({ kubernetes: { kubeconfig: '/no/such/file' } }), ['--all']);
    expect(lost.text).toContain('✗ Kubernetes: can’t read the kubeconfig');
    expect(lost.text).toContain('✓ Vault: the bot can log in');
  });

  test('doesn’t wait for anything unreachable', async () => {
    world.vault.faults.down = true;
    world.kubernetes.faults.down = true;
    try {
      const { code, text } = await run(await configured());
      expect(text).toContain('✗ Vault: no Vault node is active');
      expect(text).toContain('✗ Kubernetes: the API server closed the connection without responding');
      expect(text).toContain('Slack (4)');
      expect(code).toBe(exitCodes.failed);
    } finally {
      world.vault.faults.down = false;
      world.kubernetes.faults.down = false;
    }
  });

  test('prints one card as JSON', async () => {
    const { text } = await run(await configured(), [], 'json');
    expect((JSON.parse(text) as Card).state).toBe('success');
  });

  test('says why its schema rejects an argument', async () => {
    // The schema accepts everything that the parser lets through, so no command line causes this.
    const rejected = doctor.args.safeParse({ all: 'maybe' });
    const parse = vi.spyOn(doctor.args, 'safeParse').mockReturnValue(rejected);
    const { code, text } = await run('unread', ['--all']).finally(() => parse.mockRestore());
    expect(text).toContain('Couldn’t check the installation: --all must be yes or no');
    expect(code).toBe(exitCodes.usage);
  });

  test('prints its usage', async () => {
    const help = await run('unread', ['--help']);
    expect(help.text).toContain('/vault doctor [flags]');
    expect(help.text).toMatch(/--all +Also list the checks that passed/);
    expect(help.code).toBe(exitCodes.done);
    const wrong = await run('unread', ['--everything']);
    expect(wrong.text).toContain('unknown flag “--everything”');
    expect(wrong.code).toBe(exitCodes.usage);
  });
});

describe('/vault doctor', () => {
  test('reports the same findings in Slack to users with permission', async () => {
    const bot = await startBotWorld();
    removeFailing(bot);
    try {
      const told = await bot.say('/vault doctor --all');
      expect(told.text).toContain('✅ No problems found in this installation');
      expect(told.text).toContain('Slack: Socket Mode is connected');
      expect(told.good).toBe(true);
      bot.kubernetes.faults.noAdmissionPolicy = true;
      const wrong = await bot.say('/vault doctor');
      expect(wrong.text).toContain(
        '✗ Kubernetes: the admission policy is not enforced for ExternalSecret, Deployment',
      );
      expect(wrong.text).toContain('older than the image, upgrade the chart');
      expect(wrong.text).toContain(
        'helm get manifest chatelaine -n chatelaine | kubectl apply --server-side --force-conflicts --field-manager=helm -f -',
      );
      expect((await bot.say('/vault doctor', people.viewer)).text).toContain(
        'You don’t have permission to check the installation',
      );
    } finally {
      await bot.close();
    }
  });
});
