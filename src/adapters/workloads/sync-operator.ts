/** Recognises the Deployments of External Secrets. */

import type { WorkloadSummary } from './workload.ts';

const operatorImage = /(?:^|\/)external-secrets(?:-rhel\d+)?(?:[:@]|$)/;

const operatorLabel = /(?:^|,)app\.kubernetes\.io\/name=external-secrets(?:-webhook)?(?:,|$)/;

/** The controller, the webhook and the cert-controller share one image. The chart adds the part to the last two's names. */
export function operatorPartOf({
  workload,
  images = [],
  selector = '',
}: WorkloadSummary): 'controller' | 'webhook' | undefined {
  if (workload.kind !== 'Deployment') return undefined;
  if (!images.some((image) => operatorImage.test(image)) && !operatorLabel.test(selector)) return undefined;
  const names = `${workload.name},${selector}`;
  if (/cert-?controller/.test(names)) return undefined;
  return names.includes('webhook') ? 'webhook' : 'controller';
}
