/* The current bot writes and obeys a release's confirmation that several clusters share a database. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { releases } from './support/releases.ts';
import { openSharedDatabase, replaceMetadata, sampleSharedDatabase } from './support/shared-database.ts';

describe.each(releases.filter((each) => each.has('stored/shared-databases')))('release $name', (release) => {
  const { keys } = release.read('about');
  const { path, command, custom } = release.read('stored/shared-databases');

  test('the same command writes the same metadata', async () => {
    expect((await sampleSharedDatabase(keys, command)).custom).toMatchObject(custom);
  });

  test('the password is rotated with the frozen confirmation, and not without it', async () => {
    const installation = await openSharedDatabase(keys);
    onTestFinished(() => installation.close());
    const { vault } = installation.world;
    async function versionsAddedWith(metadata: object): Promise<number> {
      await replaceMetadata(installation, metadata);
      const before = vault.versions(path).length;
      await installation.run(`/secret rotate ${path} db-password`);
      return vault.versions(path).length - before;
    }
    expect(await versionsAddedWith({ ...custom, 'chatelaine-shared-databases': undefined })).toBe(0);
    expect(await versionsAddedWith(custom)).toBe(1);
  });
});
