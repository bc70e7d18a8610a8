import type { Talk } from "../api/talks.ts";

/** A room's talks, and the IDs of those that are unrecorded because they are breaks. */
export interface Draft {
  talks: Talk[];
  breaks: string[];
}

/** Finds the stored talk for each imported one: by ID, by title, or as a break with a new title. */
function matchTalks(existing: Draft, imported: Talk[]): Map<Talk, Talk> {
  // The calendars of frab and pretalx append the speakers to the title.
  const names = (talk: Talk) => [talk.title, `${talk.title} - ${talk.speakers}`];
  const rules: ((old: Talk, talk: Talk) => boolean)[] = [
    (old, talk) => old.id === talk.id,
    (old, talk) => names(old).some((name) => names(talk).includes(name)),
    (old, talk) =>
      existing.breaks.includes(old.id) && !talk.speakers && old.start === talk.start && old.end === talk.end,
  ];
  const matches = new Map<Talk, Talk>();
  const unmatched = new Set(existing.talks);
  for (const fits of rules) {
    for (const talk of imported.filter((talk) => !matches.has(talk))) {
      const old = [...unmatched].find((old) => fits(old, talk));
      if (!old) continue;
      matches.set(talk, old);
      unmatched.delete(old);
    }
  }
  return matches;
}

/**
 * Returns the program that an import results in. A talk that is already there keeps its ID, stays
 * unrecorded, and keeps its abstract if the file has none. An unrecorded talk that the file lacks is kept,
 * because the file may list it under another name. Such a break is removed, unless it is running.
 */
export function mergeTalks(existing: Draft & { now?: Talk | null }, imported: Draft): Draft {
  const matches = matchTalks(existing, imported.talks);
  const breaks: string[] = [];
  const merged = imported.talks.map((talk) => {
    const old = matches.get(talk);
    const seemsBreak = imported.breaks.includes(talk.id);
    // A break's ID differs from that of a talk with its title, so only the organizer can have cleared it.
    if (seemsBreak && old?.id === talk.id && !old.doNotRecord) return { ...old, ...talk, doNotRecord: false };
    if (seemsBreak || (old && existing.breaks.includes(old.id) && !talk.doNotRecord)) breaks.push((old ?? talk).id);
    return old ? { ...old, ...talk, id: old.id, doNotRecord: talk.doNotRecord || old.doNotRecord } : talk;
  });
  const matched = new Set(matches.values());
  const isKept = ({ id, doNotRecord }: Talk) =>
    doNotRecord && (!existing.breaks.includes(id) || id === existing.now?.id);
  const talks = [...merged, ...existing.talks.filter((old) => !matched.has(old) && isKept(old))];
  return { talks: talks.sort((a, b) => Date.parse(a.start) - Date.parse(b.start)), breaks };
}

/** Joins rooms' talks. An entry for several rooms appears once. */
export function joinRooms(rooms: Draft[]): Draft {
  const talks = new Map<string, Talk>();
  for (const { talks: ofRoom, breaks } of rooms) {
    for (const talk of ofRoom) {
      const key = breaks.includes(talk.id) ? `${talk.start} ${talk.title}` : talk.id;
      if (!talks.has(key)) talks.set(key, talk);
    }
  }
  return { talks: [...talks.values()], breaks: rooms.flatMap((room) => room.breaks) };
}
