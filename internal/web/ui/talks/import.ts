// Imports one room's talks from a conference's schedule.
import { maxTalks } from "../api/talks.ts";
import { el } from "../dom.ts";
import { Mistake } from "../form.ts";
import { t } from "../i18n.ts";
import { row } from "../studio/panel.ts";
import { EventImport, type FileRoom } from "./event-import.ts";
import { openImportDialog, type Room } from "./import-dialog.ts";
import { joinRooms } from "./merge.ts";
import { BreakChoices } from "./preview.ts";

/** @param stream has the handle of its channel */
export function importTalks(
  stream: { uuid: string; name: string; channel: string },
  onSaved: () => Promise<void>,
): void {
  const room = el("select", { name: "room" });
  const preview = el("div");
  let fileRooms: Room[] = [];
  let rooms: Room[] = [];
  let choices = new BreakChoices();
  const chosen = () => rooms[room.selectedIndex] ?? { name: "", talks: [], breaks: [] };
  const event = new EventImport({
    channel: () => stream.channel,
    rooms: () => [{ ...chosen(), stream: stream.uuid, breakChoices: choices.list() }, ...otherRooms()],
    showPreview: (merged) => choices.draw(preview, chosen(), merged?.[0]),
  });
  room.addEventListener("change", () => event.refresh());

  /** The rest of the file shows where a refused talk has gone. Nothing is left if all rooms are joined. */
  function otherRooms(): FileRoom[] {
    if (room.selectedIndex >= fileRooms.length) return [];
    return fileRooms.filter((_, i) => i !== room.selectedIndex).map((other) => ({ ...other, skip: true }));
  }

  function show(imported: Room[], isNewFile: boolean, chosenTalks: string[]): void {
    const previousRoom = room.selectedIndex;
    fileRooms = imported;
    if (isNewFile) choices = new BreakChoices();
    choices.follow(chosenTalks);
    rooms = imported.map((room) => ({ ...room, name: room.name || t("talkedit.import.noRoom") }));
    if (rooms.length > 1) rooms.push({ name: t("talkedit.import.allRooms"), ...joinRooms(rooms) });
    room.replaceChildren(...rooms.map(({ name, talks }) => el("option", {}, `${name} (${talks.length})`)));
    const matches = rooms.map(({ name }) => (stream.name.toLowerCase().includes(name.toLowerCase()) ? name.length : 0));
    room.selectedIndex = isNewFile ? matches.indexOf(Math.max(...matches)) : previousRoom;
    event.refresh();
  }

  openImportDialog({
    fields: [
      event.nameRow,
      row("talkedit.import.room", room, "talkedit.import.replaces"),
      event.questions,
      event.consent.element,
    ],
    suggestName: (name) => event.suggestName(name),
    preview,
    breakChoices: () => [choices],
    show,
    save: async () => {
      if (chosen().talks.length > maxTalks) throw new Mistake(room, "talkedit.tooMany", { n: String(maxTalks) });
      await event.save();
      await onSaved();
    },
  });
}
