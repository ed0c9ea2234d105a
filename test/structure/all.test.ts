/** Runs the tests of this folder in one worker, so that the source is parsed once. */

import { describeFolder } from '../support/describe-folder.ts';

describeFolder(import.meta.dirname);
