import { Namespace } from '../../src/core/names.ts';
import { fluxDeployments } from '../../src/integrations/flux/deployments.ts';
import type { FluxStatus } from '../../src/integrations/flux/status.ts';
import type { ApplyOutcome, CommitToApply, Deployer, NamespacedObject } from '../../src/ports/deployer.ts';

/** A Flux that says what a test wants it to say; not installed unless told. */
export class FakeFlux implements Deployer {
  readonly name = 'Flux';
  sight: FluxStatus = { state: 'not-installed' };
  outcome: ApplyOutcome | undefined;
  readonly asked: { readonly wanted: CommitToApply; readonly mark: string }[] = [];

  async deployments() {
    return fluxDeployments(this.sight);
  }

  reviewedSources(objects: readonly NamespacedObject[]) {
    return objects.length === 0 ? [] : [Namespace.parse('flux-system')];
  }

  async apply(wanted: CommitToApply, mark: string): Promise<ApplyOutcome> {
    this.asked.push({ wanted, mark });
    return this.outcome ?? { state: 'applied', commit: wanted.commit };
  }
}
