/** Runs the part of `init` that chooses a location and plans the files, without any server. */

import { PassThrough } from 'node:stream';
import { fluxDeployments } from '../../../../../src/adapters/flux/deployments.ts';
import type { FluxStatus } from '../../../../../src/adapters/flux/status.ts';
import type { ArgoCdSurvey } from '../../../../../src/core/ports/survey.ts';
import type { Chart } from '../../../../../src/features/init/chart-source.ts';
import { noAnswers } from '../../../../../src/features/init/interview/answers.ts';
import { openPrompt } from '../../../../../src/features/init/interview/prompt.ts';
import { chooseSite, readSiteContext } from '../../../../../src/features/init/site/choose.ts';
import { learnSecretFiles } from '../../../../../src/features/init/site/secret-files.ts';
import { findSiteProblem } from '../../../../../src/features/init/site/verify.ts';
import { emptySurvey } from '../../../../../src/features/init/survey-report.ts';

export const source = { url: 'https://github.com/homelab/cluster', branch: 'main' };

export interface PlanInput {
  readonly files: Readonly<Record<string, string>>;
  readonly flux?: FluxStatus;
  readonly argoCd?: ArgoCdSurvey;
  readonly answers?: Readonly<Record<string, string>>;
  readonly chart?: Chart;
}

const published = { url: 'oci://registry.example.org/charts/chatelaine', version: '1.2.3' };

/** Behaves like `--yes`, so a question without an answer or a default throws. So does a plan that fails its check. */
export async function planSite({ files, flux, argoCd, answers = {}, chart = published }: PlanInput) {
  const checkout = { folder: '/clone', remote: source.url, files: new Map(Object.entries(files)) };
  const deployments = flux && fluxDeployments(flux);
  const context = await readSiteContext(checkout, { ...emptySurvey, server: 'test', deployments, argoCd });
  const said: string[] = [];
  const prompt = openPrompt({
    input: new PassThrough(),
    write: (text) => void said.push(text),
    answers: { ...noAnswers, values: answers },
    yes: true,
    readSecret: () => '',
    signal: new AbortController().signal,
  });
  const { site, installation } = await chooseSite(prompt, context);
  const plan = site.plan({ chart, configuration: { vault: { address: 'http://vault.security.svc:8200' } } });
  const problem = await findSiteProblem(context, site, plan);
  if (problem !== undefined) throw new Error(problem);
  const after = new Map([...checkout.files, ...plan.changes.map(({ path, text }) => [path, text] as const)]);
  const { appDirectory } = learnSecretFiles(context, site.appDirectory);
  return {
    ...plan,
    appDirectory,
    said: said.join(''),
    site,
    installation,
    after,
    changed: plan.changes.map(({ path }) => path).toSorted(),
  };
}
