/** Identifies the actor for commands that run on this machine. */

import { userInfo } from 'node:os';
import type { Actor } from '../core/names.ts';

/** Whoever has the configuration and its credentials can do this anyway. The name is for the record. */
export function localActor(id: 'terminal' | 'agent'): Actor {
  const user = safeUserName();
  return { id, name: id === 'agent' ? `agent of ${user}` : user, surface: 'terminal' };
}

function safeUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return 'terminal';
  }
}
