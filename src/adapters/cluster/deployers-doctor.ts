/** Runs the doctor checks of the deployers that the cluster has. */

import type { Call } from '../../core/async/call.ts';
import { attempt, isRecoverable } from '../../core/async/interruption.ts';
import { type Area, type DoctorCheck, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { type ArgoCheckOptions, inspectArgo } from '../argo-cd/doctor.ts';
import { type FluxCheckOptions, inspectFlux } from '../flux/doctor.ts';

const findings = findingsFor('Kubernetes');

/**
 * Creates the doctor check for Flux and Argo CD. A tool that isn't in use gets no finding, so that nobody reads about
 * a product that they don't run.
 */
export function createDeployersCheck(options: FluxCheckOptions & ArgoCheckOptions): DoctorCheck {
  return {
    area: 'Kubernetes',
    async inspect(call) {
      return attempt(call, async () => {
        const found = await Promise.all([
          inspectFlux(options, call).catch(reportDenial('Flux', call)),
          inspectArgo(options, call).catch(reportDenial('Argo CD', call)),
        ]);
        return found.some((each) => each.length > 0) ? found.flat() : [noDeployer];
      }).recover((error) => [findings.notRun('how changes in Git reach this cluster', error.problem)]);
    },
  };
}

function reportDenial(area: Area, call: Call): (error: unknown) => readonly Finding[] {
  return (error) => {
    if (!isRecoverable(error, call) || error.code !== 'kubernetes-denied') throw error;
    return [findingsFor(area).fromError('unknown', error)];
  };
}

const noDeployer = findings.ok(
  'no GitOps controller was found in this cluster',
  'after a merge, the bot waits until you or your pipeline has applied the change',
);
