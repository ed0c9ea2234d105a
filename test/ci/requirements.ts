/**
 * `npm run test:requirements -- [--stage STAGE]… [SERVER…]`: checks that this machine can run those stages, before
 * `.ci/run` starts them. The servers are those for `npm run servers`.
 */

import { parseArgs } from 'node:util';
import { whyNoAlertmanager } from '../real/servers/alertmanager.ts';
import { requireGo } from '../real/servers/go.ts';
import { onPath, whyNot } from '../real/servers/locate.ts';
import { whyNoMariadb } from '../real/servers/mariadb.ts';
import { whyNoPods } from '../real/servers/pods/requirements.ts';
import { whyNoPostgres } from '../real/servers/postgres.ts';
import { smokeServers, type Target } from '../real/servers/targets.ts';
import { foundOf, isComplete, wantedTargets } from '../real/servers/wanted.ts';
import { findChromium, noChromium } from '../scenarios/e2e/find-chromium.ts';

/** Returns the reason why some tests would be skipped, or false. */
type Check = () => Promise<string | false> | string | false;

const whyNoChromium: Check = () => findChromium() === undefined && noChromium;

function program(name: string): Check {
  return async () => !(await onPath(name)) && `${name} is not installed`;
}

function checksByStage(servers: readonly Target[]): Readonly<Record<string, readonly Check[]>> {
  const forServers = [
    ...servers.map((target) => () => whyNot(target.name)),
    whyNoPostgres,
    whyNoMariadb,
    whyNoAlertmanager,
    program('jq'),
  ];
  return {
    scenarios: [whyNoChromium, ...['zsh', 'fish', 'ssh-keygen', 'openssl'].map(program)],
    real: forServers,
    pods: [...forServers, whyNoPods],
  };
}

/** Throws if `npm run servers` or the smoke tests would fail for lack of micromamba or Go. */
async function requireInstallers(servers: readonly Target[]): Promise<void> {
  const hasConda = await onPath('micromamba');
  const left: Target[] = [];
  for (const target of servers) {
    if (!isComplete(target, await foundOf(target)) && !(hasConda && target.conda)) left.push(target);
  }
  const unavailable = left.find(({ name, module }) => module === undefined && smokeServers.includes(name));
  if (unavailable) {
    throw new Error(
      `The tests on real servers need micromamba, because ${unavailable.name} only comes from conda-forge.\n` +
        'Install micromamba, or name only stages that need no servers, as in `.ci/run check unit scenarios`.',
    );
  }
  if (left.some(({ module }) => module !== undefined)) await requireGo();
}

try {
  const options = { stage: { type: 'string', multiple: true } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [stages, servers] = [values.stage ?? [], wantedTargets(positionals)];
  if (stages.includes('real') || stages.includes('pods')) await requireInstallers(servers);
  const byStage = checksByStage(servers);
  const checks = new Set(stages.flatMap((stage) => byStage[stage] ?? []));
  const reasons = (await Promise.all([...checks].map(async (check) => check()))).filter(Boolean);
  const list = reasons.map((reason) => `\n  ${reason}`).join('');
  if (list && process.env['FAIL_ON_SKIP'] === '1')
    throw new Error(`This run may not skip tests, but:${list}`);
  if (list) console.error(`Some tests will be skipped:${list}`);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
