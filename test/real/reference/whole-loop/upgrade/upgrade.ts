/** Upgrades the previous release while it is in use, with only the steps of the changelog and docs/upgrading.md. */

import { expect } from 'vitest';
import type { App } from '../../../pods/apps.ts';
import { ask, chatOf, expectGreen, expectGreenRotation } from '../../slack.ts';
import { botFolder, expectHealthy, pushBot, pushValues, untilRunning } from '../install.ts';
import { mergePullRequest, openPullRequest } from '../new-secrets.ts';
import { appFiles, type GitApp } from '../repository.ts';
import { editYaml, type Loop, push, pushApps, writeAnswers } from '../setup.ts';
import { addGrant, addPaths, expectTeamRotation, readAdvisedPaths } from './grant.ts';
import { closeLeak, openLeak } from './leak.ts';
import { expectNight, rereadingApp, schedule, setNight } from './schedule.ts';
import { repairScript, startScript } from './script.ts';

const apps = {
  /** The team rotates it by hand. */
  recipes: {},
  /** The team schedules these two. */
  calendar: {},
  feeds: rereadingApp,
  /** Its value leaks. */
  mail: {},
  /** The script rotates it. */
  gallery: { annotations: { 'reloader.stakater.com/auto': 'true' } },
} as const satisfies Record<string, GitApp>;

type Apps = Readonly<Record<keyof typeof apps, App>>;

/** The bot must not be installed. */
export async function upgrade(loop: Loop): Promise<void> {
  const deployed = await deployApps(loop);
  const { recipes, calendar, feeds, mail, gallery } = deployed;
  await installPrevious(loop);
  await Promise.all(Object.values(deployed).map((app) => app.untilServing()));

  await expectGreenRotation(loop);
  await expectTeamRotation(loop, recipes);
  await schedule(loop, [calendar, feeds]);
  await openLeak(loop, mail);
  await startScript(loop, gallery);
  const request = await openPullRequest(loop, 'diary');
  const [rotation] =
    /v\d+: \S+, @sam rotated.*?\)/.exec(await ask(loop, `/secret history ${recipes.id}`)) ?? expect.fail();

  // Of the steps before the upgrade, the grant's paths are left for the new doctor to print.
  await expectGreen(loop, `/secret policy ${feeds.id} --rereads`);

  const before = await readState(Object.values(deployed));
  await changeVersion(loop);
  expect(await readState(Object.values(deployed))).toEqual(before);
  expect(await ask(loop, `/secret history ${recipes.id}`)).toContain(rotation);

  const paths = await readAdvisedPaths(loop, recipes);
  await repairScript(loop, gallery);
  const classified = await chatOf(loop).ask('/secret classify');
  expect(classified.state, classified.text).not.toBe('failure');
  await closeLeak(loop, mail);
  await mergePullRequest(loop, request);

  await expectNight(loop, { restarted: calendar, rereading: feeds }, async () => {
    const untilApplied = await pushValues(loop, 'List the paths of the team', (file) => {
      addPaths(file, paths);
      setNight(file, 'now');
    });
    await untilApplied();
  });
  await expectTeamRotation(loop, recipes);
  await expectGreenRotation(loop);
  await expectHealthy(loop);
}

async function deployApps(loop: Loop): Promise<Apps> {
  const entries = Object.entries(apps);
  const declared = await Promise.all(entries.map(async ([name]) => [name, await loop.apps.declare(name)]));
  await pushApps(loop, {
    ...Object.fromEntries(entries.map(([name, app]) => [name, appFiles(name, { ...app, release: false })])),
    // Helm must not give up while the pull request is open.
    diary: appFiles('diary', { externalSecret: false, release: { timeout: '30m' } }),
  });
  return Object.fromEntries(declared);
}

async function installPrevious(loop: Loop): Promise<void> {
  const { previous } = loop.releases;
  await writeAnswers(loop, previous);
  await loop.person.type(`'${process.execPath}' '${loop.previousProgram}' init --yes --answers answers.yaml`);
  await editYaml(loop, `${botFolder}/helmrelease.yaml`, (file) => {
    addGrant(file);
    setNight(file, 'later');
  });
  await pushBot(loop, previous);
}

async function changeVersion(loop: Loop): Promise<void> {
  const { current } = loop.releases;
  await editYaml(loop, `${botFolder}/gitrepository.yaml`, (file) =>
    file.setIn(['spec', 'ref', 'commit'], current.chartRevision),
  );
  await editYaml(loop, `${botFolder}/helmrelease.yaml`, (file) =>
    file.setIn(['spec', 'values', 'image', 'tag'], current.image.split(':').at(-1)),
  );
  await push(loop, 'Upgrade Chatelaine');
  await untilRunning(loop, current);
}

/** What the upgrade must leave alone: each app's versions in Vault, and the pods that use them. */
function readState(all: readonly App[]): Promise<readonly object[]> {
  return Promise.all(
    all.map(async (app) => ({
      id: app.id,
      versions: await Promise.all([1, 2, 3].map((version) => app.valueInVault(version))),
      running: await app.runningValues(),
      pods: (await app.pods()).map(({ metadata }) => metadata.name),
    })),
  );
}
