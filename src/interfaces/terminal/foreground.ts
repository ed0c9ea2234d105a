/** Tells whether the terminal is this process's to change. A background job that changes it is stopped by SIGTTOU. */

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/** Node has no `tcgetpgrp`. Returns false if it can't tell. */
export function isInForeground(): boolean {
  if (process.platform === 'win32') return true;
  if (!existsSync('/proc/self/stat'))
    return String(spawnSync('/bin/ps', ['-o', 'stat=', '-p', String(process.pid)]).stdout).includes('+');
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [, , , ownGroup, , , foregroundGroup] = stat.slice(stat.lastIndexOf(')')).split(' ');
  return ownGroup === foregroundGroup;
}
