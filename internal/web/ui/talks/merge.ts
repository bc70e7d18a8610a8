import type { Talk } from "../api/talks.ts";

/** A room's talks, and the IDs of those that are unrecorded because they are breaks. */
export interface Draft {
  talks: Talk[];
  breaks: string[];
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
