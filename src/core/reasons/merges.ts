/** Why a merged change didn't take effect. */

import { z } from 'zod';
import { withParameters } from './table.ts';

export const mergeReasons = {
  'change-withdrawn': withParameters(
    { file: z.string(), branch: z.string() },
    ({ file, branch }) =>
      `the change is no longer in ${file} on ${branch}, so Chatelaine stopped waiting for it`,
  ),
  'applied-without-change': withParameters(
    { file: z.string(), commit: z.string() },
    ({ file, commit }) => `the cluster has commit ${commit}, in which the change to ${file} is reverted`,
  ),
  'edited-again': withParameters(
    { file: z.string(), commit: z.string() },
    ({ file, commit }) =>
      `the cluster has commit ${commit}, in which ${file} has changed again. Chatelaine can’t decrypt the file, so check that it still has your edit`,
  ),
};
