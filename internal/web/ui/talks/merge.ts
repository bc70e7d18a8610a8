import type { Talk } from "../api/talks.ts";

/**
 * Returns the program that an import results in. A talk that is already there, by ID or else by title,
 * keeps its ID, stays unrecorded, and keeps its abstract if the file has none. An unrecorded talk that
 * the file lacks is kept, because the file may list it under another name.
 */
export function mergeTalks(existing: Talk[], imported: Talk[]): Talk[] {
  const unmatched = new Set(existing.filter((old) => !imported.some((talk) => talk.id === old.id)));
  // The calendars of frab and pretalx append the speakers to the title.
  const names = (talk: Talk) => [talk.title, `${talk.title} - ${talk.speakers}`];
  const merged = imported.map((talk) => {
    const old =
      existing.find((t) => t.id === talk.id) ??
      [...unmatched].find((t) => names(t).some((name) => names(talk).includes(name)));
    if (!old) return talk;
    unmatched.delete(old);
    return { ...old, ...talk, id: old.id, doNotRecord: talk.doNotRecord || old.doNotRecord };
  });
  return [...merged, ...[...unmatched].filter((talk) => talk.doNotRecord)];
}
