/** The commands with which people approve and use temporary access, with their own Vault logins. */

import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { RoleName } from '../../core/names/names.ts';
import { type AccessState, formatRole } from './state.ts';

type AccessTicket = Pick<AccessState, 'role' | 'person' | 'ticket'>;

/**
 * Returns the ID for `chatelaine lease`, such as `database/readonly/kim/7f3a9c2e`. It spells out the request, so the
 * approver sees what they approve, and the CLI doesn't have to trust the bot or reach the cluster.
 */
export function formatTicket({ role, person, ticket }: AccessTicket): string {
  return `${formatRole(role)}/${person}/${ticket}`;
}

/** Threat: a forged ID injects shell code, or leads to another Vault path. Every part must be a valid name. */
export function parseTicket(id: string): AccessTicket | undefined {
  const [mount, name, person, ticket, ...more] = id.split('/').map((part) => RoleName.safeParse(part).data);
  return mount && name && person && ticket && more.length === 0
    ? { role: { mount, name }, person, ticket }
    : undefined;
}

/** The command for the approver. It sets the login's duration, then registers the secret ID. */
export function approveCommand({ role, person, ticket }: AccessTicket, length: string): ShellCommand {
  const path = `auth/lease/${formatRole(role)}/role/${person}`;
  return shell`bao write ${path}/token-ttl token_ttl=${length} && bao write ${path}/custom-secret-id secret_id=${ticket}`;
}

/**
 * Returns the command with which the requester logs in and fetches the credentials. It exports the token in the
 * requester's shell, so that they can end the access early with `bao token revoke -self`.
 */
export function fetchCommand({ role, person, ticket }: AccessTicket): ShellCommand {
  const path = `auth/lease/${formatRole(role)}`;
  return shell`token=$(bao write -field=token ${path}/login secret_id=${ticket} role_id=$(bao read -field=role_id ${path}/role/${person}/role-id)) && export BAO_TOKEN=$token && bao read ${role.mount}/creds/${role.name}`;
}
