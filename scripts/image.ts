/**
 * `npm run image -- [NAME] [--platform PLATFORM]`: builds the container image with the first engine that works. NAME
 * defaults to `chatelaine:VERSION`, and PLATFORM to the engine's own.
 */

import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import packageJson from '../package.json' with { type: 'json' };

interface Engine {
  readonly program: string;
  /** The arguments that print an image's platform. */
  readonly inspect: readonly string[];
}

interface Request {
  readonly name: string;
  readonly platform: string | undefined;
}

const inspectImage = ['image', 'inspect', '--format', '{{.Os}}/{{.Architecture}}'];

const engines: readonly Engine[] = [
  { program: 'docker', inspect: inspectImage },
  { program: 'podman', inspect: inspectImage },
  {
    program: 'buildah',
    inspect: ['inspect', '--type', 'image', '--format', '{{.OCIv1.OS}}/{{.OCIv1.Architecture}}'],
  },
];

const listNodes = 'kubectl get nodes -L kubernetes.io/arch';

const usage = `Usage: npm run image -- [NAME] [--platform PLATFORM]
PLATFORM is one platform, such as linux/amd64 or linux/arm64. To see your nodes' architecture, run: ${listNodes}
For nodes of both kinds, run: docker buildx build --platform linux/amd64,linux/arm64 --pull --tag NAME --push .`;

function fail(exitCode: number, ...lines: readonly string[]): never {
  console.error(lines.join('\n'));
  process.exit(exitCode);
}

function query(program: string, ...args: readonly string[]): SpawnSyncReturns<string> {
  return spawnSync(program, args, { encoding: 'utf8' });
}

function readRequest(): Request {
  const args = process.argv.slice(2).flatMap((each) => each.split(/(?<=^--platform)=/));
  const index = args.indexOf('--platform');
  const given = index < 0 ? undefined : (args.splice(index, 2)[1] ?? '');
  // `uname` has other names for these architectures than an image does.
  const platform = given?.replace('x86_64', 'amd64').replace('aarch64', 'arm64');
  const [name = `chatelaine:${packageJson.version}`, ...others] = args;
  if (name.startsWith('-') || (platform !== undefined && !/^linux\/[a-z\d]+(?:\/v\d)?$/.test(platform)))
    fail(2, usage);
  if (others.length > 0) console.error(`Ignoring these arguments: ${others.join(' ')}`);
  return { name, platform };
}

/** `info` also fails if the engine's daemon isn't running, in which case it couldn't build either. */
function findEngine(): Engine {
  const problems: string[] = [];
  for (const engine of engines) {
    const { status, error, stderr } = query(engine.program, 'info');
    if (status === 0) return engine;
    const isMissing = error !== undefined && 'code' in error && error.code === 'ENOENT';
    const cause = error?.message ?? stderr.trim().slice(0, 500);
    problems.push(`- ${engine.program} ${isMissing ? 'isn’t installed.' : `info failed: ${cause}`}`);
  }
  return fail(
    1,
    'Building the image needs Docker, Podman or Buildah, and none of them works here:',
    ...problems,
    'Install one, or start its daemon or machine, and run this again. Nothing was built.',
  );
}

/** This isn't checked before the build, because Docker before version 23 can use BuildKit without buildx. */
function adviseAfterFailure({ program }: Engine, { platform }: Request): readonly string[] {
  if (program === 'docker' && query(program, 'buildx', 'version').status !== 0)
    return [
      'The Dockerfile needs BuildKit, and Docker’s buildx plugin is missing.',
      'Install the package docker-buildx (Ubuntu, Homebrew), or docker-buildx-plugin if you use Docker’s own packages.',
    ];
  if (program === 'docker' && /^(?:0|false)$/i.test(process.env['DOCKER_BUILDKIT'] ?? ''))
    return ['The Dockerfile needs BuildKit, which is switched off. Unset DOCKER_BUILDKIT.'];
  if (platform === undefined) return [];
  // Every RUN is in a stage for the builder's platform, so only an engine that ignores this needs emulation.
  return [
    `If the error is "exec format error", upgrade ${program}, or install emulation for ${platform} (the package qemu-user-static).`,
  ];
}

function build(engine: Engine, request: Request): void {
  const [{ program }, { name, platform }] = [engine, request];
  console.log(`Building ${name} with ${program} for ${platform ?? 'its default platform'}.`);
  const flags = platform === undefined ? [] : ['--platform', platform];
  const folder = join(import.meta.dirname, '..');
  // A cached base image may have a Node.js that is too old.
  const { status } = spawnSync(program, ['build', '--pull', '--tag', name, ...flags, folder], {
    stdio: 'inherit',
  });
  if (status !== 0) fail(status ?? 1, `Couldn’t build ${name}.`, ...adviseAfterFailure(engine, request));
}

/** Asks the image, because the engine may run on another machine, or have its own default. */
function reportPlatform({ program, inspect }: Engine, { name, platform }: Request): void {
  const built = /^\w+\/\w+$/.exec(query(program, ...inspect, name).stdout.trim())?.[0];
  if (built !== undefined && platform !== undefined && platform.replace(/\/v\d$/, '') !== built)
    fail(
      1,
      `${program} built ${name} for ${built} instead of ${platform}. Upgrade ${program}, and run this again.`,
    );
  console.log(
    `Built ${name} with ${program}${built === undefined ? ', but couldn’t read its platform' : ` for ${built}`}.`,
  );
  if (platform === undefined)
    console.log(
      `If your nodes have another architecture, build again with --platform. To check, run: ${listNodes}`,
    );
}

const request = readRequest();
const engine = findEngine();
build(engine, request);
reportPlatform(engine, request);
