// Imports one room's talks from a conference's schedule.
import { maxTalks, type Program, type Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { Mistake } from "../form.ts";
import { t } from "../i18n.ts";
import { row } from "../studio/panel.ts";
import { openImportDialog, type Room } from "./import-dialog.ts";
import { joinRooms, mergeTalks } from "./merge.ts";
import { BreakChoices } from "./preview.ts";

export function importTalks(stream: { name: string }, existing: Program, save: (talks: Talk[]) => Promise<void>): void {
  const room = el("select", { name: "room" });
  const preview = el("div");
  let rooms: Room[] = [];
  let choices = new BreakChoices();
  const draft = () => mergeTalks(existing, rooms[room.selectedIndex] ?? { talks: [], breaks: [] });
  const showPreview = () => preview.replaceChildren(...choices.draw(draft()));
  room.addEventListener("change", showPreview);

  function show(imported: Room[], isNewFile: boolean, chosenTalks: string[]): void {
    const previousRoom = room.selectedIndex;
    if (isNewFile) choices = new BreakChoices();
    choices.follow(chosenTalks);
    rooms = imported.map((room) => ({ ...room, name: room.name || t("talkedit.import.noRoom") }));
    if (rooms.length > 1) rooms.push({ name: t("talkedit.import.allRooms"), ...joinRooms(rooms) });
    room.replaceChildren(...rooms.map(({ name, talks }) => el("option", {}, `${name} (${talks.length})`)));
    const matches = rooms.map(({ name }) => (stream.name.toLowerCase().includes(name.toLowerCase()) ? name.length : 0));
    room.selectedIndex = isNewFile ? matches.indexOf(Math.max(...matches)) : previousRoom;
    showPreview();
  }

  openImportDialog({
    fields: [row("talkedit.import.room", room, "talkedit.import.replaces")],
    preview,
    show,
    save: async () => {
      const talks = choices.apply(draft());
      if (talks.length > maxTalks) throw new Mistake(room, "talkedit.tooMany", { n: String(maxTalks) });
      await save(talks);
    },
  });
}
