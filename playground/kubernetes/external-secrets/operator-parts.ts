/** The dependencies shared by the controllers of the simulated External Secrets Operator. */

import type { VaultForSync } from '../../vault/for-sync.ts';
import type { ControllerParts } from '../controller.ts';
import { EventRecorder } from './events.ts';

export interface OperatorParts extends ControllerParts {
  readonly vault: VaultForSync;
  readonly events: EventRecorder;
}
