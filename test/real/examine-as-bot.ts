import { stringify } from 'yaml';
import { runChecks } from '../../commands/vault/doctor/run-checks.ts';
import { signing, signingKeys } from '../../playground/configuration.ts';
import { openDoctorSession } from '../../src/app/doctor/doctor.ts';
import { type Clock, systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import type { Area, Finding } from '../../src/core/ports/doctor.ts';
import { readConfiguration } from '../../src/setup/config/load.ts';
import type { RealCluster } from './servers/cluster.ts';
import type { BotFiles } from './support.ts';

/** Settings for the configuration. */
export interface Changes {
  readonly vault?: object;
  readonly kubernetes?: object;
  readonly grants?: readonly object[];
  readonly clock?: Clock;
  /** Only the inspectors of this area run. */
  readonly only?: Area;
}

/** Runs `chatelaine doctor` with the bot's credentials and this configuration, and returns the findings. */
export async function examineAsBot(
  { url, vault: { address } }: RealCluster,
  files: BotFiles,
  { vault, kubernetes, grants, clock = systemClock, only }: Changes = {},
): Promise<readonly Finding[]> {
  const text = stringify({
    vault: {
      address,
      replicas: [{ name: 'bao-0', address }],
      auth: { kubernetes: { tokenFile: files.vaultToken } },
      ...vault,
    },
    kubernetes: { server: url, tokenFile: files.kubernetesToken, caFile: files.ca, ...kubernetes },
    recovery: {},
    signing,
    grants: grants ?? [{ to: ['U0ADMIN'], may: ['read', 'rotate', 'inspect'], namespaces: ['*'] }],
  });
  const loaded = readConfiguration(text, 'chatelaine.yaml', { env: signingKeys, readFile: () => '' });
  const examination = await openDoctorSession({ loaded, clock, log: silentLog, version: 'test' }, []);
  try {
    const inspectors = examination.inspectors.filter(({ area }) => only === undefined || area === only);
    return await runChecks(inspectors, {
      signal: AbortSignal.timeout(60_000),
      requestId: 'doctor',
    });
  } finally {
    await examination.close();
  }
}
