import { expect, test } from 'vitest';
import type { VaultPath } from '../../../src/core/names/names.ts';
import type { RepositoryReader } from '../../../src/repository/manifests.ts';
import { gitHostFault } from '../../support/fake-git-host.ts';
import { manifests, repositoryOf } from '../features/pull-requests/manifests/repository.ts';

const files = {
  'a/key.yaml': 'spec: {data: [{remoteRef: {key: media/plex}}]}\n',
  'a/find.yaml': 'spec: {dataFrom: [{find: {path: kv/data/media}}]}\n',
  'a/agent.yaml': 'annotations: {agent: "{{ with secret `kv/data/media/plex` }}"}\n',
  'a/template.yaml': '{{ if .x }}\nkey: {{ .Values.folder }}/plex\n',
  'b/longer.yaml': 'spec: {key: media/plex-2, text: kv/media/plex/deeper}\n',
  'b/unrelated.yaml': '{{ if .x }}\nkey: complex\n',
  'b/words.yaml': 'name: plex\n',
  'c d/key.yaml': 'key: media/plex\n',
  'c/large.yaml': '',
  'c/binary.yaml': '',
};

test('counts every file that refers to a path, and every unreadable file that might', async () => {
  const all = repositoryOf(files);
  const repository: RepositoryReader = {
    listFolder: async (path) => (path === 'c d' ? undefined : all.listFolder(path)),
    async readFile(path) {
      if (path === 'c/large.yaml') throw gitHostFault('forge-unexpected');
      return path === 'c/binary.yaml' ? undefined : all.readFile(path);
    },
  };
  expect(await manifests().references(repository, 'media/plex' as VaultPath)).toEqual({
    files: ['a/agent.yaml', 'a/find.yaml', 'a/key.yaml'],
    unreadable: ['a/template.yaml', 'c d', 'c/binary.yaml', 'c/large.yaml'],
    isComplete: true,
  });
});
