// The watch page's links to the other rooms of an event.
import type { Live } from "../api/lives.ts";
import { el, find } from "../dom.ts";
import { keyed } from "../keyed.ts";
import { text } from "../studio/text.ts";

type Room = NonNullable<Live["rooms"]>[number];

const nav = find("#rooms");
let rooms: Room[] = [];
let current = "";

const draw = keyed<Room>(
  find("ul", nav),
  (room) => room.uuid,
  ({ uuid }) => {
    const [name, badge] = [
      el("span"),
      el("span", { class: "live-dot" }, text("span", "state.live", { class: "unseen" })),
    ];
    const href = `/w/${encodeURIComponent(uuid)}`;
    return {
      node: el("li", {}, el("a", { href, "aria-current": uuid === current && "page" }, name, badge)),
      update: (room) => {
        name.textContent = room.name;
        badge.hidden = !room.live;
      },
    };
  },
);

export function showRooms(live: Live): void {
  // When this room ends, guests still need the links, but the server stops reporting on them.
  const over = live.state === "replay" || live.state === "ended";
  rooms = live.rooms ?? (over ? rooms.map((room) => ({ ...room, live: false })) : []);
  current = live.uuid;
  draw(rooms);
  nav.hidden = rooms.length === 0;
}
