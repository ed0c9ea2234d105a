/** The part of the Kubernetes API that runs Jobs. Each Job runs the real worker. */

import type { KubernetesApi } from '../../../../src/adapters/clients/kubernetes/api.ts';
import type { buildJob } from '../../../../src/adapters/jobs/copy.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { runWorker } from '../../../../src/worker/run.ts';
import { fault } from '../../../support/fake-vault.ts';
import { after, clock } from './time.ts';

const startMs = 1000;

const creationTimestamp = '2026-01-01T00:00:00Z';

type Manifest = ReturnType<typeof buildJob>;

export interface WorkerJob {
  readonly metadata: Manifest['metadata'];
  /** `restore`, `issuer` or `login`. */
  readonly command: string;
  /** As environment variables. */
  readonly parameters: Readonly<Record<string, string>>;
  exitCode?: number;
  message?: string;
  output?: string;
}

export class Jobs {
  readonly all = new Map<string, WorkerJob>();
  onEnd: (job: WorkerJob) => void = () => undefined;
  readonly #env: Readonly<Record<string, string>>;

  constructor(env: Readonly<Record<string, string>>) {
    this.#env = env;
  }

  readonly api = {
    get: async ({ kind, name = '' }, _activity, _call, query) => {
      if (kind === 'CronJob')
        return {
          metadata: { name, uid: name, creationTimestamp },
          spec: { schedule: '0 * * * *', jobTemplate: { spec: {} } },
        };
      const job = this.all.get(kind === 'Pod' ? (query?.['labelSelector']?.split('=')[1] ?? '') : name);
      if (kind === 'Pod') return { items: job === undefined ? [] : [describePod(job)] };
      if (job === undefined) throw missing;
      return describeJob(job);
    },
    createJob: async (_where, body) => describeJob(this.#create(body as Manifest)),
    tryJob: async (_where, body) => {
      throw policyRefusal((body as Manifest).metadata.name);
    },
  } satisfies Partial<KubernetesApi> as unknown as KubernetesApi;

  #create({ metadata, spec }: Manifest): WorkerJob {
    if (this.all.has(metadata.name)) throw fault('kubernetes-conflict');
    const template = spec['template'] as { metadata: { annotations: Record<string, string> } } | undefined;
    const annotations = template?.metadata.annotations ?? {};
    // As in the chart, the annotation `login.chatelaine.dev/version` becomes the variable LOGIN_VERSION.
    const variableOf = (name: string) =>
      name.replace('.chatelaine.dev/', '_').replaceAll('-', '_').toUpperCase();
    const job: WorkerJob = {
      metadata,
      // A Job without parameters is the self-test of its CronJob.
      command:
        Object.keys(annotations)[0]?.split('.')[0] ??
        (metadata.name.startsWith('login') ? 'login' : 'restore'),
      parameters: Object.fromEntries(
        Object.entries(annotations).map(([name, text]) => [variableOf(name), text]),
      ),
    };
    this.all.set(metadata.name, job);
    after(startMs, () => void this.#run(job));
    return job;
  }

  async #run(job: WorkerJob): Promise<void> {
    job.exitCode = await runWorker({
      args: [job.command],
      env: { ...this.#env, ...job.parameters },
      print: (line) => Object.assign(job, { output: line }),
      report: (message) => Object.assign(job, { message }),
      clock,
    });
    this.onEnd(job);
  }
}

const missing = fault('kubernetes-missing');

function policyRefusal(job: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-refused-by-policy',
    activity: 'testing the admission policy',
    problem: 'the policy refused the Job',
    state: 'Nothing was changed.',
    next: 'Copy the CronJob’s Job.',
    candidates: [`chatelaine-${job.split('-')[0]}-job-only`],
  });
}

function describeJob({ metadata, exitCode }: WorkerJob) {
  const conditions = [{ type: exitCode === 0 ? 'Complete' : 'Failed', status: 'True' }];
  return {
    metadata: { ...metadata, uid: metadata.name, creationTimestamp },
    status: exitCode === undefined ? {} : { conditions, failed: exitCode === 0 ? 0 : 1 },
  };
}

function describePod({ exitCode, message = '' }: WorkerJob) {
  const containerStatuses = [{ name: 'worker', state: { terminated: { exitCode, message } } }];
  const phase = exitCode === 0 ? 'Succeeded' : 'Failed';
  return {
    metadata: { name: 'worker', creationTimestamp },
    spec: { containers: [{ name: 'worker' }] },
    status: exitCode === undefined ? { phase: 'Running' } : { phase, containerStatuses },
  };
}
