// The studio: one's lives, and a new one.
import { ignoreFailure } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { role } from "../api/session.ts";
import { getMyVideos, isReplayMorePublic, type Video } from "../api/videos.ts";
import { fillChannels, LiveSettings, PrivacyChoice } from "../choices.ts";
import { el, find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { keyed } from "../keyed.ts";
import { pageOf, showPager } from "../pager.ts";
import { choiceCards } from "../parts/choice-cards.ts";
import { ReplayPrivacyField } from "../replayprivacy.ts";
import { row } from "../row.ts";
import type { Statuses } from "../studio/brief.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/event.ts";
import "../words/studio.ts";
import { startMyPage, whileSeen } from "./common.ts";

const size = 20;
const every = 5000; // ms

const whenModule = import("../calendar/new-stream.ts");
const [me, { brief, getStatuses }] = await Promise.all([startMyPage(), import("../studio/brief.ts")]);
void import("../studio/ended.ts").then((m) => m.listEndedStreams(find("#ended-streams")));
if (me.crews) void import("../crew/invitations.ts").then((m) => m.showInvitations(me));
void import("../studio/alerts.ts").then((m) => whileSeen(m.alertsInterval, () => m.refreshAlerts(me.role === role.admin)));
for (const { uuid, name } of me.stations ?? []) void import("../station/music-warning.ts").then((m) => find("#alerts").before(m.musicWarning(uuid, name)));
if (me.role === role.admin) await import("../brand/offer.ts").then((m) => m.offerBranding(find("#content")), ignoreFailure);
const page = pageOf(location.search);

let statuses: Statuses = {};
const show = keyed<Video>(find("#lives"), (v) => v.uuid, (v) => {
  const watch = el("a", { class: "button", href: `/w/${v.uuid}` });
  say(watch, "card.watch");
  const timeline = el("a", { class: "button", href: timelineUrl(v.uuid) });
  say(timeline, "nav.timeline");
  const item = row(v, `/studio/${v.uuid}`, timeline, watch);
  if (v.privacy.id !== privacy.public) void warnAboutReplay(v.uuid, find(".row-text", item.node));
  const line = find(".row-text", item.node).appendChild(el("p"));
  const update = (video: Video) => {
    item.update(video);
    const status = statuses[video.uuid];
    line.className = status?.problem || status?.level === "error" ? "outcome bad" : "hint";
    line.textContent = brief(status, video.name);
    line.hidden = line.textContent === "";
  };
  return { node: item.node, update };
});

async function warnAboutReplay(uuid: string, place: HTMLElement): Promise<void> {
  if (!(await isReplayMorePublic(uuid).catch(reportOutage))) return;
  const warning = el("p", { class: "outcome bad" });
  say(warning, "live.replay.warning.short");
  place.append(warning);
}

function showForm(shown: boolean): void {
  find("#create").hidden = !shown;
  find("#create-link").hidden = shown;
}

async function look(): Promise<void> {
  try {
    const [{ total, data }, latest] = await Promise.all([getMyVideos({ start: (page - 1) * size, count: size, isLive: true, includeCollaborations: true }), getStatuses()]);
    statuses = latest;
    find("#create-cancel").hidden = total === 0;
    showForm(total === 0 || !find("#create").hidden);
    // The first page has the newest streams. Within a page, rooms have the same order as for guests.
    show(data.sort((a, b) => a.id - b.id));
    showPager(find("#pager"), page, size, total);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

const form = find<HTMLFormElement>("#create-form");
const joined = me.crews?.filter((crew) => crew.accepted).map((crew) => crew.channel) ?? [];
// A user who has stored nothing probably has the account only to be in a crew.
const own = me.crewAccount && joined.length > 0 ? [] : me.channels;
const channels = me.used === 0 ? [...joined, ...own] : [...own, ...joined];
fillChannels(field<HTMLSelectElement>(form, "channel"), channels);
void import("../rooms/limit.ts").then((m) => m.warnOfLimit(field<HTMLSelectElement>(form, "channel"), channels, me.role === role.admin));
const who = new PrivacyChoice(form, privacy.unlisted, false);
const settings = new LiveSettings(form);
const replayPrivacy = new ReplayPrivacyField(form);
const format = choiceCards("format", "studio.format", [
  { value: "video", title: "studio.format.video", hint: "studio.format.video.hint", checked: true },
  { value: "radio", title: "studio.format.radio", hint: "studio.format.radio.hint" },
]);
find("#create-settings").prepend(format);
const when = new (await whenModule).NewStreamWhen();
format.after(...when.fields.expertFields);
const isRadio = () => find<HTMLInputElement>("#format-radio").checked;
// A station runs unattended, so nobody would press Go live.
format.addEventListener("change", () => {
  when.reset({ permanent: isRadio(), rehearsal: !isRadio() });
  find("#create-when").hidden = isRadio();
});
if (new URLSearchParams(location.search).has("radio")) {
  find("#format-radio").click();
  who.value = privacy.public;
  showForm(true);
}
find("#create-link").addEventListener("click", () => {
  showForm(true);
  field(form, "name").focus();
});
find("#create-cancel").addEventListener("click", () => {
  showForm(false);
  find("#create-link").focus();
});
find("#import-program").hidden = false;
find("#import-program").addEventListener("click", () =>
  import("../talks/import-rooms.ts")
    .then((m) => m.importRooms(channels))
    .catch((e: unknown) => showFailure(find("#failure"), e)),
);
if (me.role === role.admin) {
  // Others learn it from the refusal.
  void import("../api/admin.ts")
    .then((m) => m.getSettings())
    .then((s) => {
      find("#create-none").hidden = s.live.enabled;
      if (!s.replays.allowed) settings.withoutReplays();
    })
    .catch(reportOutage);
}

onSubmit(form, {
  send: async () => {
    const passwords = who.typed();
    const { calendar, start, permanent, rehearsal } = when.fields.read();
    const stream = {
      name: field(form, "name").value.trim(),
      channelId: Number(field<HTMLSelectElement>(form, "channel").value),
      privacy: who.value,
      ...(passwords ? { videoPasswords: passwords } : {}),
      ...settings.value,
      ...replayPrivacy.change,
      permanentLive: permanent,
      rehearsal,
      schedules: start ? [{ startAt: start }] : [],
    };
    const [{ createStation, createStream }, { suggestSource }] = await Promise.all([import("../studio/create.ts"), import("../studio/sources.ts")]);
    if (isRadio()) return location.assign(await createStation(stream));
    const uuid = await createStream(stream, calendar).catch((error) => when.fields.reject(error));
    if (!calendar) suggestSource(uuid); // a browser cannot send unattended
    location.assign(`/studio/${uuid}`);
  },
  explain: (failure) => {
    if (failure.code !== "not_yet") return undefined;
    // Without what the cluster does not support yet, a second attempt succeeds.
    when.reset({ permanent: when.fields.permanent.checked, rehearsal: false });
    field(form, "absence").value = "0";
    return { key: "event.upgrade" };
  },
});
document.addEventListener("shoal:language", () => void look());
whileSeen(every, look);
