import { fluxDeployments } from '../../src/adapters/flux/deployments.ts';
import type { FluxStatus } from '../../src/adapters/flux/status.ts';
import { Namespace } from '../../src/core/names/names.ts';
import type {
  ApplyDelay,
  ApplyOutcome,
  CommitToApply,
  Deployer,
  NamespacedObject,
} from '../../src/core/ports/deployer.ts';

/** A fake of the Flux port that returns what the test configures. By default, Flux is not installed. */
export class FakeFlux implements Deployer {
  readonly name = 'Flux';
  sight: FluxStatus = { state: 'not-installed' };
  outcome: ApplyOutcome | undefined;
  /** Reported before the outcome. */
  delay: ApplyDelay | undefined;
  /** The outcome is held back until this resolves. */
  held: Promise<void> | undefined;
  readonly asked: { readonly wanted: CommitToApply; readonly mark: string }[] = [];
  #applied: readonly CommitToApply['commit'][] = [];

  async deployments() {
    return { ...fluxDeployments(this.sight), commitsOf: () => this.#applied };
  }

  reviewedSources(objects: readonly NamespacedObject[]) {
    return objects.length === 0 ? [] : [Namespace.parse('flux-system')];
  }

  async apply(wanted: CommitToApply, mark: string): Promise<ApplyOutcome> {
    this.asked.push({ wanted, mark });
    if (this.delay !== undefined) await wanted.onDelay?.(this.delay);
    await this.held;
    const outcome = this.outcome ?? { state: 'applied', commit: wanted.commit };
    if (outcome.state === 'applied') this.#applied = [outcome.commit];
    return outcome;
  }
}
