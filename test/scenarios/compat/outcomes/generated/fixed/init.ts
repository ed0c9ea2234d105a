/* The steps that run `init` with an answers file, in a clone of the homelab's repository. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseDocument, stringify } from 'yaml';
import { app } from '../../../../../../playground/slack/seed.ts';
import type { World } from '../../../../../../playground/world.ts';
import { type Laptop, openLaptop } from '../../../../../unit/features/init/run-init.ts';
import type { Build } from '../builds.ts';
import { changedFiles, type Outcome, type Stage, type Step } from '../observe.ts';

const required = {
  botToken: { env: 'BOT_TOKEN' },
  appToken: { env: 'APP_TOKEN' },
  administrators: 'ada',
  chart: 'acme',
};

const answerFiles = {
  'required.yaml': required,
  'vault.yaml': { vaultWrite: true },
  'all.yaml': {
    ...required,
    worker: true,
    pullRequests: true,
    gitHost: 'github',
    git: 'token',
    gitToken: { env: 'GIT_TOKEN' },
    gitAccounts: 'ada',
  },
};

const releaseFile = 'kubernetes/apps/chatelaine/chatelaine/app/helmrelease.yaml';

interface InitOptions {
  readonly answers: keyof typeof answerFiles;
  /** The answers with which the earlier release has set up the repository. Default: it is new. */
  readonly installedWith?: keyof typeof answerFiles;
  /** Fields that the user has then set in the HelmRelease's `spec`, by their dotted path. */
  readonly edits?: Readonly<Record<string, unknown>>;
}

/** Runs `init`, and then `init vault`, which must accept the files. */
export function init(options: InitOptions): Step {
  const { answers, installedWith, edits } = options;
  const parts = [
    `init --yes --answers ${answers}`,
    installedWith && `after the earlier release’s ${installedWith}`,
    edits && `edited with ${JSON.stringify(edits)}`,
  ];
  return {
    line: parts.filter(Boolean).join(', '),
    async perform(stage) {
      const laptop = await cloneFromMock(stage.world);
      try {
        return await runInClone(stage, laptop, options);
      } finally {
        await laptop.remove();
      }
    },
  };
}

async function runInClone(
  { world, build, earlier }: Stage,
  laptop: Laptop,
  options: InitOptions,
): Promise<Outcome> {
  const { answers, installedWith, edits = {} } = options;
  const original = await laptop.files();
  for (const [name, values] of Object.entries(answerFiles))
    await laptop.write(`../${name}`, stringify(values));
  if (installedWith !== undefined) {
    const { exitCode, output } = await run(earlier, world, laptop, ['--answers', `../${installedWith}`]);
    if (exitCode !== 0) throw new Error(`the earlier release’s init failed: ${output}`);
    const release = parseDocument((await laptop.files()).get(releaseFile) ?? '');
    for (const [path, value] of Object.entries(edits)) release.setIn(['spec', ...path.split('.')], value);
    await laptop.write(releaseFile, release.toString());
  }
  const { exitCode, output } = await run(build, world, laptop, ['--answers', `../${answers}`]);
  const vault = await run(build, world, laptop, ['vault', '--answers', '../vault.yaml'], {
    VAULT_ADDR: world.vault.url,
    VAULT_TOKEN: world.vault.rootToken,
  });
  // A new installation gets the chart of the release that wrote it.
  const { version } = installedWith === undefined ? build : earlier;
  const masked = (files: ReadonlyMap<string, string>) =>
    new Map([...files].map(([name, content]) => [name, content.replaceAll(version, 'VERSION')]));
  return {
    exitCode,
    result: { initVault: { exitCode: vault.exitCode, policies: await policiesIn(world) } },
    manifests: changedFiles(masked(original), masked(await laptop.files())),
    log: [output, vault.output],
  };
}

/** The rules of the bot's policy and the worker's policies. */
function policiesIn({ vault }: World): Promise<readonly object[]> {
  return Promise.all(
    ['chatelaine', 'chatelaine-restore', 'chatelaine-restore-login.checks'].map(async (name) => {
      const headers = { 'x-vault-token': vault.rootToken };
      const response = await fetch(`${vault.url}/v1/sys/policies/acl/${name}`, { headers });
      if (response.status === 404) return { name, rules: [] };
      const { data } = (await response.json()) as { readonly data: { readonly policy: string } };
      return { name, rules: data.policy.replaceAll(/\s+/g, ' ').match(/path ".*? }(?= path| ?$)/g) ?? [] };
    }),
  );
}

/** `init` checks the Git token at the URL that the clone and Flux use, so both must name the mock. */
function cloneFromMock(world: World): Promise<Laptop> {
  const { gitHost, kubernetes } = world;
  const url = `${gitHost.url}/${gitHost.repository}`;
  for (const source of kubernetes.objects('GitRepository'))
    kubernetes.put({ ...source, spec: { ...source.spec, url, suspend: true } });
  return openLaptop(world, { remote: url });
}

async function run(
  build: Build,
  { slack, gitHost }: World,
  { clone, kubeconfig }: Laptop,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<{ readonly exitCode: number; readonly output: string }> {
  const child = spawn(process.execPath, [build.program, 'init', ...args, '--yes'], {
    cwd: clone,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: 300_000,
    env: {
      ...build.env,
      ...env,
      HOME: dirname(clone),
      TMPDIR: dirname(clone),
      KUBECONFIG: kubeconfig,
      SLACK_API_URL: slack.apiUrl,
      BOT_TOKEN: app.botToken,
      APP_TOKEN: app.appToken,
      GIT_TOKEN: gitHost.botToken,
    },
  });
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  if (child.killed) throw new Error(`init timed out: ${output}${errors}`);
  return { exitCode: child.exitCode ?? 1, output: output + errors };
}
