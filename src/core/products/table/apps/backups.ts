/** The table's rows for backup tools. */

import type { Product } from '../../product.ts';

function backup(name: string, image: RegExp): Product {
  return { name, keys: { data: 'PASSWORD' }, refused: [{ name: /^(?:REPO_)?PASSWORD$/, image }] };
}

export const backups: readonly Product[] = [
  backup('restic', /restic/),
  backup('rustic', /rustic/),
  backup('Borg', /borg/),
  backup('Kopia', /kopia/),
  backup('Duplicacy', /duplicacy/),
  backup('Duplicati', /duplicati/),
  { name: 'VolSync', keys: { data: 'PASSWORD' } },
  // A crypt remote has `password` and `password2`. Other remotes call their login `pass`.
  { name: 'rclone', refused: [{ name: /^(?:REPO_)?PASSWORD$|^PASSWORD2$/, image: /rclone/ }] },
];
