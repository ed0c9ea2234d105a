/** Harmless changes with which the admission policy is tested on Argo CD objects. */

/** Argo CD only displays `info`, so these changes would do no harm even outside a dry run. */
const info = [{ name: 'chatelaine', value: 'admission policy test' }];

export const harmlessArgoChanges = {
  Application: { spec: { info } },
  ApplicationSet: { spec: { template: { spec: { info } } } },
} as const;
