/** Registers every command. */

import type { Command } from '../src/interfaces/dispatcher/command.ts';
import { accept } from './secret/accept.ts';
import { activity } from './secret/activity/activity.ts';
import { adopt } from './secret/adopt.ts';
import { classify } from './secret/classify/classify.ts';
import { dismiss } from './secret/dismiss/dismiss.ts';
import { freeze } from './secret/freeze/freeze.ts';
import { get } from './secret/get.ts';
import { history } from './secret/history.ts';
import { leaked } from './secret/leaked/leaked.ts';
import { lease } from './secret/lease.ts';
import { list } from './secret/list/list.ts';
import { newSecret } from './secret/new/new.ts';
import { policy } from './secret/policy/policy.ts';
import { remove } from './secret/remove/remove.ts';
import { revoke } from './secret/revoke.ts';
import { revoked } from './secret/revoked/revoked.ts';
import { rotate } from './secret/rotate.ts';
import { set } from './secret/set.ts';
import { status as secretStatus } from './secret/status/status.ts';
import { sync } from './secret/sync.ts';
import { thaw } from './secret/thaw/thaw.ts';
import { todo } from './secret/todo.ts';
import { undo } from './secret/undo.ts';
import { uses } from './secret/uses/uses.ts';
import { confirm } from './vault/confirm.ts';
import { doctor } from './vault/doctor/doctor.ts';
import { readiness } from './vault/readiness/readiness.ts';
import { snapshot } from './vault/snapshot.ts';
import { status as vaultStatus } from './vault/status/status.ts';
import { unseal } from './vault/unseal/unseal.ts';

/** The help lists the commands in this order. To add a command, add its file and a line here. */
export const commands: readonly Command[] = [
  rotate,
  leaked,
  set,
  undo,
  newSecret,
  adopt,
  remove,
  list,
  secretStatus,
  get,
  history,
  activity,
  uses,
  sync,
  policy,
  classify,
  todo,
  revoke,
  revoked,
  dismiss,
  accept,
  lease,
  freeze,
  thaw,
  vaultStatus,
  unseal,
  snapshot,
  readiness,
  confirm,
  doctor,
];
