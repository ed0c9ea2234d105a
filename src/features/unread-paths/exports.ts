/** The API for features that depend on this one. */

export {
  findUnreadPaths,
  type ListOccasion,
  listMount,
  maySeePath,
  seesEveryCluster,
  type UnreadPath,
  type UnreadSource,
  type UnreadSurvey,
} from './find.ts';
export { lastReadersOf, type PathMemory, pathsLastReadBy, rememberReader } from './last-readers.ts';
export { countSharedWords, resembles } from './same-app.ts';
