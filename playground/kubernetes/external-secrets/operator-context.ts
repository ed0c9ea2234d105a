/** The dependencies shared by the controllers of the simulated External Secrets Operator. */

import type { VaultForSync } from '../../vault/for-sync.ts';
import type { ControllerContext } from '../controller.ts';
import { EventRecorder } from './events.ts';

export interface OperatorContext extends ControllerContext {
  readonly vault: VaultForSync;
  readonly events: EventRecorder;
}
