/** Plans a pull request that converts a static role's secret to a user pair. */

import { assertReaderEditable } from '../../../changes/checks/edit-checks.ts';
import { fallBackOn } from '../../../core/errors.ts';
import { formatObjectName, manifestName, RoleName, VaultPath } from '../../../core/names/names.ts';
import { activeUserField } from '../../../core/ports/secret-sync.ts';
import type { StaticRole } from '../../../core/ports/vault.ts';
import { listInProse } from '../../../core/text.ts';
import { readActiveUserKey } from '../../../keys/metadata/user-pairs.ts';
import type { UserPairRequest, UserPairUser } from '../../../repository/manifests.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';
import type { AdoptionRequest } from './adoption.ts';
import { userRefused } from './database-user.ts';
import { readBase } from './repository.ts';
import { stateForChange } from './state.ts';

/**
 * Plans the conversion without changing anything. With a user pair, the app alternates between two database users
 * instead of using one. Throws unless a Vault admin has already created the static roles for both.
 */
export async function planUserPairAdoption(
  context: ProposalContext,
  { secret, reason }: Pick<AdoptionRequest, 'secret' | 'reason'>,
): Promise<ProposeState> {
  const gitops = requireProposalServices(context.gitops);
  const { permissions, actor } = context;
  const { name, target: reader, paths } = secret;
  const [role, another] = secret.staticRoles;
  if (role === undefined || another !== undefined) {
    throw userRefused(name, {
      problem:
        another === undefined
          ? 'its password is not managed by the Vault database engine'
          : 'it already reads two database passwords',
      next: 'See docs/databases.md for the prerequisites.',
    });
  }
  const target = manifestName(reader);
  const path = paths[0] ?? VaultPath.parse(formatObjectName(target));
  permissions.require(actor, 'propose', { namespace: target.namespace, path });
  assertReaderEditable(reader, `adding a second login to ${name}`);
  const users = await findUsers(context, name, { role, path });
  const { commit, snapshot } = await readBase(context, gitops, target);
  const plan = await gitops.manifests.convertToUserPair(snapshot, { target, path, role: role.name, users });
  const facts = { change: 'overlap', target, category: 'application', plan, path, reason } as const;
  return stateForChange(context, facts, commit);
}

/**
 * Looks up the two database users, from the static roles `ROLE-a` and `ROLE-b`. Throws manifest-refused if Vault
 * isn't set up for them, listing what an admin must create.
 */
async function findUsers(
  { vault, call }: Pick<ProposalContext, 'vault' | 'call'>,
  target: string,
  { role, path }: { readonly role: StaticRole; readonly path: VaultPath },
): Promise<UserPairRequest['users']> {
  const missing: string[] = [];
  const findOrNote = async <T>(what: string, asked: Promise<T>): Promise<T | undefined> => {
    const found = await asked.catch(fallBackOn(['vault-missing'], undefined));
    if (found === undefined) missing.push(what);
    return found;
  };
  const find = async (key: string): Promise<UserPairUser> => {
    const name = RoleName.parse(`${role.name}-${key}`);
    const found = await findOrNote(`role ${name}`, vault.staticRole({ ...role, name }, call));
    return { key, role: name, name: found?.user ?? '' };
  };
  const users = [await find('a'), await find('b')] as const;
  const marker = `the metadata field \`${activeUserField}\` on ${vault.mount}/${path}`;
  const metadata = await findOrNote(marker, vault.metadata(path, call));
  if (metadata !== undefined && !users.some(({ key }) => key === readActiveUserKey(metadata)))
    missing.push(marker);
  if (missing.length === 0) return users;
  throw userRefused(target, {
    problem: `the Vault setup is incomplete. Chatelaine couldn’t find ${listInProse(missing)}`,
    next: 'Ask a Vault admin to create both users and record which one is active, then try again. The commands are in docs/databases.md.',
  });
}
