// Imports one room's talks from a conference's schedule.
import { maxTalks, type Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { Mistake } from "../form.ts";
import { t } from "../i18n.ts";
import { row } from "../studio/panel.ts";
import { openImportDialog, type Room } from "./import-dialog.ts";
import { mergeTalks } from "./merge.ts";
import { listByDay } from "./view.ts";

export function importTalks(stream: { name: string }, existing: Talk[], save: (talks: Talk[]) => Promise<void>): void {
  const room = el("select", { name: "room" });
  const preview = el("div");
  let rooms: Room[] = [];
  const chosen = () =>
    mergeTalks(existing, rooms[room.selectedIndex]?.talks ?? []).sort(
      (a, b) => Date.parse(a.start) - Date.parse(b.start),
    );
  const showPreview = () => preview.replaceChildren(...listByDay(chosen().slice(0, maxTalks), null, () => []));
  room.addEventListener("change", showPreview);

  function show(imported: Room[], isNewFile: boolean): void {
    const previousRoom = room.selectedIndex;
    rooms = imported.map(({ name, talks }) => ({ name: name || t("talkedit.import.noRoom"), talks }));
    if (rooms.length > 1) rooms.push({ name: t("talkedit.import.allRooms"), talks: rooms.flatMap((r) => r.talks) });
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
      if (chosen().length > maxTalks) throw new Mistake(room, "talkedit.tooMany", { n: String(maxTalks) });
      await save(chosen());
    },
  });
}
