/** Records the values of Secrets and the rollouts of Deployments, on the mock and on a real cluster. */

import { z } from 'zod';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import type { KubernetesStandIn } from '../../../playground/kubernetes/stand-in.ts';
import type { Evidence } from './evidence.ts';

const Metadata = z.object({ name: z.string(), namespace: z.string(), generation: z.int().optional() });
const Secret = z.object({ metadata: Metadata, data: z.record(z.string(), z.string()).optional() });
const count = z.int().default(0);
const Deployment = z.object({
  metadata: Metadata,
  spec: z.object({ template: z.unknown() }),
  status: z
    .object({ observedGeneration: count, replicas: count, updatedReplicas: count, availableReplicas: count })
    .prefault({}),
});

export class ClusterLog {
  readonly delivered: Evidence['delivered'][number][] = [];
  readonly restarts: {
    readonly at: number;
    readonly workload: string;
    readyAt?: number;
    isReverted?: boolean;
  }[] = [];
  readonly #templates = new Map<string, string>();
  /** The template of each workload's last complete rollout. */
  readonly #rolledOut = new Map<string, string>();

  /** Records a mock cluster from now on. */
  static of(kubernetes: KubernetesStandIn): ClusterLog {
    const log = new ClusterLog();
    const note = (object: KubeObject): void => {
      if (object.kind === 'Secret') log.noteSecret(object);
      if (object.kind === 'Deployment') log.noteDeployment(object);
    };
    for (const object of [...kubernetes.objects('Secret'), ...kubernetes.objects('Deployment')]) note(object);
    kubernetes.onChange(({ type, object }) => {
      if (type !== 'DELETED') note(object);
    });
    return log;
  }

  noteSecret(object: unknown): void {
    const { metadata, data = {} } = Secret.parse(object);
    const secret = `${metadata.namespace}/${metadata.name}`;
    for (const [key, encoded] of Object.entries(data))
      this.delivered.push({ at: Date.now(), secret, key, value: Buffer.from(encoded, 'base64').toString() });
  }

  noteDeployment(object: unknown): void {
    const { metadata, spec, status } = Deployment.parse(object);
    const workload = `${metadata.namespace}/${metadata.name}`;
    const template = JSON.stringify(spec.template);
    this.#noteTemplate(workload, template);
    const isComplete =
      status.observedGeneration === metadata.generation &&
      status.updatedReplicas === status.replicas &&
      status.availableReplicas === status.replicas;
    if (!isComplete) return;
    this.#rolledOut.set(workload, template);
    const latest = this.restarts.findLast((each) => each.workload === workload);
    if (latest !== undefined && latest.isReverted !== true) latest.readyAt ??= Date.now();
  }

  #noteTemplate(workload: string, template: string): void {
    const before = this.#templates.get(workload);
    this.#templates.set(workload, template);
    if (before === undefined || before === template) return;
    const latest = this.restarts.findLast((each) => each.workload === workload);
    if (latest !== undefined && template === this.#rolledOut.get(workload)) latest.isReverted = true;
    else this.restarts.push({ at: Date.now(), workload });
  }
}
