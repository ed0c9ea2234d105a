/** The API for features that depend on this one. */

export {
  findUnreadPaths,
  type ListOccasion,
  listMount,
  maySeePath,
  type UnreadPath,
  type UnreadSource,
  type UnreadSurvey,
} from './find.ts';
export { lastReadersOf, type PathMemory } from './last-readers.ts';
export { countSharedWords, resembles } from './same-app.ts';
