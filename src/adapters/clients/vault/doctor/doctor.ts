/** Runs the doctor checks for Vault. */

import type { Call } from '../../../../core/async/call.ts';
import { shell } from '../../../../core/cards/shell-command.ts';
import { beyondLimit, type DoctorCheck, type Finding, findingsFor } from '../../../../core/ports/doctor.ts';
import type { Replica, Vault } from '../../../../core/ports/vault.ts';
import { revokeToken, type VaultAuth } from '../auth.ts';
import { actorHeaders } from '../bot-client.ts';
import type { Kv } from '../read.ts';
import { sendRequest, type VaultConnection } from '../request.ts';
import { inspectAuth } from './auth.ts';
import { checkCertificate, inspectFault } from './health.ts';
import { inspectPolicy, type VaultReads } from './policy.ts';
import { checkRelease } from './release.ts';
import { checkReplicas, inspectClocks, inspectMembers } from './replicas.ts';
import { inspectPaths } from './secrets.ts';
import { inspectService } from './service.ts';

const findings = findingsFor('Vault');

export interface VaultDoctorOptions {
  readonly connection: VaultConnection;
  /** The URL that the bot sends its requests to. */
  readonly address: string;
  /** The Vault's name, unless it is the main one. */
  readonly name?: string | undefined;
  readonly auth: VaultAuth;
  readonly vault: Vault;
  readonly reads: (call: Call) => Promise<VaultReads>;
}

/**
 * Checks Vault from the bot's point of view. It logs in separately and revokes that token afterwards, because the
 * token in use may predate a breaking change to the role.
 */
export function createVaultDoctorCheck(options: VaultDoctorOptions): DoctorCheck {
  const { connection, auth, address, vault } = options;
  return {
    area: 'Vault',
    async inspect(call) {
      const states = await vault.replicas(call);
      const service = await inspectService(address, states, connection, call.signal);
      const clocks = await inspectClocks(states, connection, call.signal);
      const login = await inspectAuth(connection, auth, call.signal);
      const { issued } = login;
      const health = issued === undefined ? await inspectFault(vault, states, call) : [];
      const rest =
        issued === undefined
          ? [findings.unknown('the bot’s Vault permissions', 'the check requires a successful login')]
          : await inspectWithToken(options, issued.token, states, call);
      return [
        ...checkReplicas(states),
        ...health,
        ...checkCertificate(vault.expiringCertificate()),
        ...checkRelease(states),
        ...service,
        ...clocks,
        ...login.findings,
        ...rest,
        ...manualChecks(auth),
      ];
    },
  };
}

/** The maximum number of paths, and of roles, whose capabilities are checked. They all go in one request. */
const maxPathsToInspect = 200;

async function inspectWithToken(
  options: VaultDoctorOptions,
  token: string,
  replicas: readonly Replica[],
  call: Call,
): Promise<readonly Finding[]> {
  const { connection, vault, auth } = options;
  const headers = { ...actorHeaders(call), 'x-vault-token': token };
  const kv: Kv = {
    mount: vault.mount,
    clock: connection.clock,
    send: (info, request, { signal }) =>
      sendRequest(connection, info, { ...request, headers: { ...request.headers, ...headers } }, signal),
  };
  try {
    const all = await options.reads(call);
    const paths = all.paths.slice(0, maxPathsToInspect);
    const reads = { paths, staticRoles: all.staticRoles.slice(0, maxPathsToInspect) };
    const [members, policy, secrets] = await Promise.all([
      inspectMembers({ kv, name: options.name }, replicas, call),
      inspectPolicy(kv, reads, call),
      inspectPaths(kv, all, call),
    ]);
    return [
      ...members,
      ...policy,
      ...beyondLimit('Vault', 'paths in the policy check', all.paths.length, maxPathsToInspect),
      ...secrets,
    ];
  } finally {
    if (auth.kind === 'kubernetes') await revokeToken(connection, headers);
  }
}

/** Lists the checks that the bot deliberately lacks permission to run, with the commands for a Vault admin. */
export function manualChecks(auth: VaultAuth): readonly Finding[] {
  return [
    findings.unknown(
      'whether the policy limits metadata changes to custom_metadata',
      'Vault doesn’t report a token’s allowed parameters',
      [
        'Ask a Vault admin to run ',
        shell`bao policy read chatelaine`,
        ' and compare it with manifests/vault/chatelaine.hcl.',
      ],
    ),
    findings.unknown(
      'whether the audit log records the requester',
      'reading the audit settings requires sudo',
      [
        'Ask a Vault admin to run ',
        shell`bao read sys/config/auditing/request-headers`,
        ', which should list X-Chatelaine-Actor and X-Chatelaine-Request, and ',
        shell`bao audit list`,
        ', which should list a device. To add them, see manifests/vault/setup.sh and server.hcl.',
      ],
    ),
    ...(auth.kind === 'kubernetes'
      ? [
          findings.unknown(
            'whether a more privileged role is bound to the same ServiceAccount',
            `the bot doesn’t have permission to read auth/${auth.mount}/role`,
            [
              'Ask a Vault admin to run ',
              shell`bao list auth/${auth.mount}/role`,
              ', then ',
              shell`bao read auth/${auth.mount}/role/NAME`,
              ' for each role. No other role should be bound to chatelaine or *.',
            ],
          ),
        ]
      : []),
  ];
}
