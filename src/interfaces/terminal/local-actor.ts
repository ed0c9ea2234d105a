/** Identifies the actor for commands that run on this machine. */

import { userInfo } from 'node:os';
import type { Actor } from '../../core/names/names.ts';

/**
 * Returns the actor (the requester) for a command from the CLI or a coding agent. The actor isn't authenticated,
 * because anyone with the configuration and its credentials could do the same without the CLI. The OS user's name is
 * recorded, but has no effect on permissions.
 */
export function localActor(id: 'terminal' | 'agent'): Actor {
  const user = safeUserName();
  return { id, name: id === 'agent' ? `${user} (agent)` : user, surface: 'terminal' };
}

function safeUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return 'terminal';
  }
}
