/** Compares the images of a workload's pods before and after a restart, which may pull a new release of a tag. */

import type { Pod } from '../../../core/ports/pods.ts';
import type { ImageChange } from '../../../core/reasons/pods.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { PodBaseline } from '../state.ts';

type Images = NonNullable<PodBaseline['images']>;

/** Nodes may have pulled a tag at different times, so a container can have several. */
export function imagesOf(pods: readonly Pod[]): Images {
  const images = pods
    .filter(({ phase }) => phase === 'active')
    .flatMap(({ containers }) => containers)
    .flatMap(({ name, imageDigest }) =>
      imageDigest === undefined ? [] : { container: name, digest: imageDigest },
    );
  return [...uniqueBy(images, ({ container, digest }) => `${container} ${digest}`)];
}

/** Any container counts, because a migration or a proxy can break the app too. One without a digest can't be compared. */
export function findImageChanges(
  pods: readonly Pod[],
  before: PodBaseline | undefined,
): readonly ImageChange[] {
  return imagesOf(pods).flatMap(({ container, digest }) => {
    const earlier =
      before?.images?.filter((each) => each.container === container).map((each) => each.digest) ?? [];
    const [from] = earlier;
    return from === undefined || earlier.includes(digest) ? [] : { container, from, to: digest };
  });
}
