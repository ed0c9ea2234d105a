/** Runs the tests of this folder one file after another, on one cluster. */

import { afterAll } from 'vitest';
import { describeFolder } from '../../support/describe-folder.ts';
import { stopSharedCluster } from './cluster.ts';

afterAll(stopSharedCluster);

describeFolder(import.meta.dirname);
