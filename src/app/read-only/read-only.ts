/** Starts the CLI without a configuration file: read-only, with the user's own kubeconfig and Vault token. */

import type { Network } from '../../adapters/clients/pool.ts';
import { absentVault } from '../../adapters/clients/vault/absent.ts';
import type { OwnToken } from '../../adapters/clients/vault/auth.ts';
import { connectVault, type VaultOptions } from '../../adapters/clients/vault/connect.ts';
import { openSurveyor } from '../../adapters/cluster/survey.ts';
import { ownTopology } from '../../adapters/topology/topology.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import { oneLine } from '../../core/sanitize.ts';
import type { Dispatcher } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import type { CliOptions } from '../../interfaces/terminal/command-line.ts';
import { mountsOf } from '../../setup/config/fleet-layout.ts';
import { url } from '../../setup/config/schema/fields.ts';
import { sharesVault } from '../../setup/store-mounts.ts';
import type { TerminalRunner } from '../assemble.ts';
import type { OwnAccess, StartOptions } from '../connect/adapters.ts';
import { withIgnoredVariables } from '../connect/ignored-variables.ts';
import { findKubeconfig } from '../connect/own-kubeconfig.ts';
import { findAddressVariable, readOwnAddress, readOwnSetting, readOwnToken } from '../connect/vault-cli.ts';
import { findInstallation } from '../features.ts';
import { isForOwnLogin } from '../own-login/supported.ts';
import { withAssumptions } from './answers.ts';
import { discover, needsReads, type OwnVault } from './discover.ts';
import { prepareNetwork } from './network.ts';

export interface ReadOnlyOptions
  extends Pick<StartOptions, 'clock' | 'log' | 'version'>,
    Pick<CliOptions, 'cluster'> {
  readonly env: NodeJS.ProcessEnv;
  readonly folder: string;
  /** The name of the command that will run. */
  readonly command: string;
  readonly signal: AbortSignal;
  /** Replaces the Vault CLI's current token, which may belong to another Vault by now. */
  readonly login?: { readonly token: string | undefined };
}

/** How the CLI runs a command: the options that replace the usual ones, and a wrapper for the dispatcher. */
export interface CliMode
  extends Pick<StartOptions, 'loaded' | 'own' | 'ownLogin' | 'readValueFile' | 'promptForValues'> {
  readonly adapt?: (runner: TerminalRunner) => Dispatcher;
  readonly adaptSurface?: (surface: OperationSurface) => OperationSurface;
}

export async function openReadOnlyMode(
  options: ReadOnlyOptions,
  { hasOwnLogin = false, isBrief = false } = {},
): Promise<CliMode> {
  const { loaded, own, assumed } = await openOwnAccess(options);
  return {
    loaded,
    own,
    adapt: ({ dispatcher }) => ({
      ...dispatcher,
      run: async (request) =>
        withAssumptions(
          await dispatcher.run(request),
          { ...assumed, isBrief },
          isForOwnLogin(request.command.name, request.rawArgs),
          hasOwnLogin,
        ),
    }),
  };
}

type AccessChoices = Pick<OwnAccess, 'mayWrite'> & Pick<OwnVault, 'storeAddress'>;

/** The connection to the cluster closes with the runner that gets `own`. Throws config-invalid and cluster errors. */
export async function openOwnAccess(
  options: ReadOnlyOptions,
  { mayWrite, storeAddress }: AccessChoices = {},
) {
  const { env, cluster, command, signal } = options;
  const address = readAddress(env);
  const writes = mayWrite !== undefined;
  if (address === undefined && (writes || command === 'vault status')) throw noAddress();
  const file = findKubeconfig(options, cluster.kubeconfig);
  if (file === undefined) throw noKubeconfig();
  const access = {
    how: 'kubeconfig',
    file,
    context: cluster.context,
    isPersonal: true,
    env: () => env,
  } as const;
  const surveyor = openSurveyor({ ...options, access, isReadOnly: true, reviewsAccess: writes });
  try {
    const { connection } = surveyor;
    const { describeConnection, ...network } = prepareNetwork(env, connection);
    const context = oneLine(connection.config.getCurrentContext(), 200);
    const stores = await surveyor.stores(needsReads, { signal, requestId: 'discovery' });
    const namespace = readOwnSetting(env, 'NAMESPACE');
    const found = discover(stores, { address, namespace, storeAddress }, context);
    const { token } = options.login ?? { token: address === undefined ? undefined : readOwnToken(env) };
    const openVault = vaultOpener(
      options,
      address,
      { token: () => token, mayWrite },
      { ...network, clusterTime: () => surveyor.clock.now() },
    );
    const assumed = {
      ...found,
      context,
      needsContext:
        cluster.context === undefined &&
        new Set(connection.config.getContexts().map((each) => each.cluster)).size > 1,
      botNamespace: () => findInstallation(options.folder),
      address,
      hasToken: token !== undefined,
      describeConnection,
    };
    return {
      loaded: found.loaded,
      own: {
        connection,
        openVault,
        mayWrite,
        topology: ownTopology(
          surveyor.send,
          { stores: stores.filter((each) => sharesVault(each, found.store)), now: options.clock.now() },
          options.folder,
        ),
      },
      surveyor,
      network,
      token,
      assumed,
    };
  } catch (error) {
    await surveyor.close();
    throw withIgnoredVariables(error, env);
  }
}

/** Threat: someone creates a store that points at their own server. So the address only ever comes from the user. */
function vaultOpener(
  { clock, log }: ReadOnlyOptions,
  address: string | undefined,
  login: Pick<OwnToken, 'token' | 'mayWrite'>,
  network: Network & Pick<VaultOptions, 'clusterTime'>,
): OwnAccess['openVault'] {
  return (section) => {
    const { mount, namespace } = section;
    if (address === undefined) return absentVault(mount, noAddress());
    const auth = { kind: 'own-token', ...login, mounts: mountsOf(section) } as const;
    return connectVault({ address, namespace, mount, auth, ...network, clock, log });
  };
}

function readAddress(env: NodeJS.ProcessEnv): string | undefined {
  const address = readOwnAddress(env);
  if (address === undefined || url.safeParse(address).success) return address;
  throw errorBeforeChange({
    code: 'config-invalid',
    activity: 'reading the address of Vault',
    problem: `${findAddressVariable(env)} must be an http:// or https:// URL without a password`,
    next: 'Correct or unset the variable.',
  });
}

function noAddress(): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-login',
    activity: 'connecting to Vault',
    problem: 'VAULT_ADDR isn’t set',
    next: 'Set VAULT_ADDR, and log in with the Vault CLI.',
  });
}

function noKubeconfig(): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'finding your cluster',
    problem: 'there is no kubeconfig, and no chatelaine.yaml in this directory',
    next: 'Pass --kubeconfig FILE or --config FILE. To try the bot without a cluster, run `chatelaine playground`.',
  });
}
