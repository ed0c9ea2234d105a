/** The services that proposals need, which exist only if Git is configured. */

import { say, suggest } from '../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { PlainObjectName, VaultPath } from '../../core/names/names.ts';
import type { Encrypter } from '../../core/ports/encrypter.ts';
import type { ViewName, Viewpoint } from '../../core/ports/fleet.ts';
import type { GitHost, LoginsByPerson } from '../../core/ports/git-host.ts';
import type { Ports, RequestContext } from '../../engine/operation.ts';
import type { Manifests } from '../../repository/manifests.ts';
import type { SopsFiles } from '../bootstrap/files.ts';
import type { DeletedPaths } from './deleted-paths.ts';
import type { Proposals } from './proposal.ts';

export interface ProposalServices extends Viewpoint {
  readonly manifests: Manifests;
  readonly encrypter: Encrypter;
  readonly sopsFiles: SopsFiles;
  readonly proposals: Proposals;
  /** Paths of removed secrets, which can still be restored. */
  readonly deletedPaths: DeletedPaths;
  readonly people: LoginsByPerson;
  /** The Slack user IDs of each configured group. */
  readonly groups?: Readonly<Record<string, readonly string[]>>;
  /** Who has to approve a proposal before anything is written to Vault, or deleted there. */
  readonly approval: 'second-person' | 'anybody';
  /** Pull request labels, in addition to the bot's own. */
  readonly labels: readonly string[];
  /** Days until a proposal that nobody merged is closed. */
  readonly expiryDays: number;
  /** Days for which a removed secret can be restored, before a person is reminded to destroy it. */
  readonly graceDays: number;
  /** Returns the configured or default Vault path for a secret's values. */
  pathFor(target: PlainObjectName): VaultPath;
  /** Whether a new secret's path follows those of its neighbours, because none is configured. */
  readonly learnsPaths?: boolean;
  /** The bot's name and version, such as `Chatelaine 0.1.0`. */
  readonly generatedBy: string;
  /** The secret store that the configuration names for new ExternalSecrets. */
  readonly store?: { readonly kind: string; readonly name: string };
  /** Returns the services with the settings of another cluster and mount. */
  inView(view: ViewName): ProposalServices;
}

/** The services that also work without a Git host. */
export type ManifestServices = Pick<
  ProposalServices,
  'manifests' | 'pathFor' | 'learnsPaths' | 'store' | 'view' | 'fleet'
>;

/** Returns the services with the settings for the cluster and mount in `view`, which must still be configured. */
export function servicesInView(
  gitops: ProposalServices | undefined,
  view: ViewName | undefined,
): ProposalServices | undefined {
  return view === undefined ? gitops : gitops?.inView(view);
}

export interface ProposalContext extends RequestContext {
  readonly gitops?: ProposalServices;
}

/** Throws config-invalid if the configuration names no Git host. */
export function requireProposalServices(gitops: ProposalServices | undefined): ProposalServices {
  if (gitops !== undefined) return gitops;
  throw gitNotConfigured();
}

function gitNotConfigured(): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'proposing a change in Git',
    problem: 'the configuration has no git section',
    next: say`To set up pull requests, run \`chatelaine init\` again in your repository, and deploy its changes. Then check them with ${suggest('vault doctor')}.`,
  });
}

/** Throws config-invalid if the configuration names no Git host. */
export function requireGitHost({ gitHost }: Pick<Ports, 'gitHost'>): GitHost {
  if (gitHost !== undefined) return gitHost;
  throw gitNotConfigured();
}
