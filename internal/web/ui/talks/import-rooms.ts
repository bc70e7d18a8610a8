// Imports a whole conference: one stream for each room, with its talks.
import { privacy } from "../api/lives.ts";
import type { MyChannel } from "../api/session.ts";
import { type MergedProgram, maxTalks } from "../api/talks.ts";
import { getMyVideos, stateOf, type Video } from "../api/videos.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { el, refill } from "../dom.ts";
import { Mistake } from "../form.ts";
import { language, number, plural, say, t } from "../i18n.ts";
import { createStream, streamDefaults } from "../studio/create.ts";
import { row, text } from "../studio/panel.ts";
import { EventImport } from "./event-import.ts";
import { openImportDialog, type Room } from "./import-dialog.ts";
import { joinRooms } from "./merge.ts";
import { BreakChoices } from "./preview.ts";

/** As many as guests can switch between. */
const maxRooms = 24;

/** Returns the user's streams that can still go live, newest first. */
async function getStreams(): Promise<Video[]> {
  const all: Video[] = [];
  for (;;) {
    const { total, data } = await getMyVideos({
      start: all.length,
      count: 100,
      isLive: true,
      includeCollaborations: true,
    });
    all.push(...data);
    if (data.length === 0 || all.length >= total) return all.filter((video) => stateOf(video) !== "ended");
  }
}

/** A stream's title has 3 to 120 characters. */
function titleOf({ name }: Room): string {
  if (name === "") return t("talkedit.rooms.unnamed");
  if ([...name].length < 3) return t("talkedit.rooms.short", { name });
  return name
    .slice(0, 120)
    .replace(/\p{Surrogate}$/u, "")
    .trim();
}

const sameTitle = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();

interface Choice extends Room {
  input: HTMLInputElement;
  /** Is checked to create a room although a stream with another name has its talks. */
  isNew: HTMLInputElement;
  effect: HTMLElement;
  preview: HTMLElement;
  breakChoices: BreakChoices;
}

/** Joins rooms that would get the same title, so that one cannot overwrite the other's program. */
function choicesOf(rooms: Room[]): Choice[] {
  const choices: Choice[] = [];
  for (const room of rooms) {
    const name = titleOf(room);
    const twin = choices.find((choice) => sameTitle(choice.name, name));
    // Entries without a room are usually side events, unless the file names no room at all.
    const checked = rooms.length === 1 || (room.name !== "" && rooms.length <= maxRooms);
    const input = el("input", { type: "checkbox", checked });
    if (twin) Object.assign(twin, joinRooms([twin, room]));
    else {
      const parts = { input, isNew: el("input", { type: "checkbox" }), effect: el("span"), preview: el("div") };
      choices.push({ ...room, name, ...parts, breakChoices: new BreakChoices() });
    }
  }
  return choices;
}

function card({ name, talks, breaks, input, effect }: Choice): HTMLElement {
  const n = talks.filter(({ id }) => !breaks.includes(id)).length;
  const count = text("span", plural("talkedit.rooms.talks", n), {}, { n: number(n) });
  const hint = el("span", { class: "hint" }, count, " · ", effect);
  return el("label", { class: "option-card" }, input, el("strong", { dir: "auto" }, name), hint);
}

function talksOf({ name, preview }: Choice, index: number): HTMLElement {
  return el("details", { class: "more", open: index === 0 }, el("summary", { dir: "auto" }, name), preview);
}

export async function importRooms(channels: MyChannel[]): Promise<void> {
  let streams = await getStreams();
  let choices: Choice[] = [];
  const list = el("fieldset", { id: "import-rooms", class: "choices", tabindex: "-1" });
  const channel = el("select", { name: "channel" });
  const preview = el("div");
  const renamed = el("div", { id: "import-renamed", class: "form", hidden: true });
  /** The streams that this import has created or found under another name, by the room's name. */
  const assigned = new Map<string, string>();
  const event = new EventImport({
    channel: () => channels[channel.selectedIndex]?.name ?? "",
    rooms: () =>
      choices.map((room) => ({
        name: room.name,
        stream: streamOf(room) ?? assigned.get(room.name) ?? "",
        findStream: !room.isNew.checked,
        skip: !room.input.checked,
        talks: room.talks,
        breaks: room.breaks,
        breakChoices: room.breakChoices.list(),
      })),
    showPreview: (merged) => {
      for (const [i, room] of choices.entries())
        room.breakChoices.draw(room.preview, room, room.input.checked ? merged?.[i] : undefined);
      if (merged) showRenamed(merged);
    },
  });
  const fields = [
    event.nameRow,
    list,
    renamed,
    row("video.channel", channel),
    event.questions,
    event.consent.element,
    row("talkedit.rooms.who", el("select", { name: "privacy" }), "privacy.public.hint"),
    row("video.passwords", el("textarea", { name: "passwords", rows: "2" }), "video.passwords.hint"),
  ];
  const breakChoices = () => choices.map((room) => room.breakChoices);
  const suggestName = (name: string) => event.suggestName(name);
  const form = openImportDialog({ fields, suggestName, preview, breakChoices, show, save });
  const who = new PrivacyChoice(form, privacy.public, false);
  fillChannels(channel, channels);
  channel.addEventListener("change", showEffects);
  list.addEventListener("change", () => event.refresh());
  renamed.addEventListener("change", showEffects);

  function streamOf(room: Room): string | undefined {
    const handle = channels[channel.selectedIndex]?.name;
    return streams.find((s) => s.channel.name === handle && sameTitle(s.name, room.name))?.uuid;
  }

  function showEffects(): void {
    assigned.clear();
    for (const room of choices) say(room.effect, streamOf(room) ? "talkedit.rooms.replace" : "talkedit.rooms.create");
    event.refresh();
  }

  /** Shows the rooms whose talks the server has found in a stream with another name. */
  function showRenamed(merged: MergedProgram["rooms"]): void {
    const offered = choices.filter((room, i) => {
      const found = streamOf(room) ? undefined : streams.find(({ uuid }) => uuid === merged[i]?.stream);
      if (found) say(room.effect, "talkedit.rooms.renamed", { name: found.name });
      return found || room.isNew.checked;
    });
    renamed.hidden = offered.length === 0;
    refill(renamed, [offered.map(({ name }) => name), language()], () =>
      offered.map(({ name, isNew }) =>
        el("label", { class: "check" }, isNew, text("span", "talkedit.rooms.createAnyway", {}, { name })),
      ),
    );
  }

  function show(rooms: Room[], isNewFile: boolean, chosenTalks: string[]): void {
    const previous = isNewFile ? [] : choices;
    if (isNewFile) refill(renamed, null, () => []);
    choices = choicesOf(rooms).map((choice) => {
      const { input, isNew, breakChoices } = previous.find(({ name }) => name === choice.name) ?? choice;
      breakChoices.follow(chosenTalks);
      return { ...choice, input, isNew, breakChoices };
    });
    list.replaceChildren(text("legend", "talkedit.rooms"), ...choices.map(card));
    preview.replaceChildren(...choices.map(talksOf));
    showEffects();
  }

  function create({ name, talks }: Room): Promise<string> {
    const startAt = talks[0]?.start ?? "";
    const videoPasswords = who.typed();
    return createStream({
      ...streamDefaults,
      name,
      channelId: Number(channel.value),
      privacy: who.value,
      ...(videoPasswords && { videoPasswords }),
      permanentLive: true,
      schedules: Date.parse(startAt) > Date.now() ? [{ startAt }] : [],
    });
  }

  async function save(): Promise<void> {
    const chosen = choices.filter(({ input }) => input.checked);
    if (chosen.length === 0 || chosen.length > maxRooms)
      throw new Mistake(list, "talkedit.rooms.choose", { n: number(maxRooms) });
    const crowded = chosen.find(({ talks }) => talks.length > maxTalks);
    if (crowded) throw new Mistake(crowded.input, "talkedit.tooMany", { n: number(maxTalks) });
    // An attempt that failed may have created some of the rooms.
    streams = await getStreams();
    await event.save(async ({ rooms }) => {
      for (const room of chosen.filter((room) => !streamOf(room)))
        assigned.set(room.name, rooms[choices.indexOf(room)]?.stream ?? (await create(room)));
    });
    location.assign("/studio");
  }
}
