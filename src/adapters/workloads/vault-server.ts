/** Recognises the pods of a Vault or OpenBao server. */

import type { WorkloadKind } from '../../core/ports/workloads.ts';
import type { PodSpec } from './pod-spec.ts';

const serverImage = /(?:^|\/)(?:vault(?:-enterprise)?|openbao(?:-hsm)?)(?:-ubi)?(?:[:@]|$)/;

/** Jobs, init containers and agents use the same image as a client. */
export function isVaultServer(kind: WorkloadKind, { containers }: PodSpec): boolean {
  return (
    kind !== 'CronJob' &&
    containers.some(
      ({ image, command, args }) => serverImage.test(image) && command !== true && args !== true,
    )
  );
}
