// The desk of one live (/studio/UUID): how it goes, what goes into the encoder, and how it ends.
import { failed } from "../api/call.ts";
import { getLive, privacy } from "../api/lives.ts";
import { role } from "../api/session.ts";
import { endBroadcast, getStudio, type Studio } from "../api/studio.ts";
import { changeLive } from "../api/videos.ts";
import { LiveSettings, privacyWords } from "../choices.ts";
import { confirmed } from "../confirm.ts";
import { Encoder } from "../desk/encoder.ts";
import { Health } from "../desk/health.ts";
import type { Preview } from "../desk/preview.ts";
import { el, find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { explain, showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { bytes, count, hush, say, span, t, time, type Args, type Key } from "../i18n.ts";
import { ReplayPrivacyField } from "../replayprivacy.ts";
import type { SharePanel } from "../sharing/panel.ts";
import "../words/studio.ts";
import { nameTab, part, showCutOff, startMyPage, whileSeen } from "./common.ts";

const every = 1500; // ms

const me = await startMyPage();
find("#content").hidden = true; // until there is something in it
const ref = part(2);
const announce = find("#announce");
const encoder = new Encoder(ref);
// The page is usable for RTMP before these arrive.
const protocols = import("../studio/protocols.ts").then(({ Protocols }) => new Protocols());
const panels = import("../studio/panels.ts").then(({ Panels }) => new Panels(me.role === role.admin));
const goLive = import("../studio/golive.ts").then(({ GoLive }) => new GoLive(ref, look));
const eventFields = import("../studio/eventfields.ts").then(({ EventFields }) => new EventFields(find<HTMLFormElement>("#settings-form")));
const health = new Health((words, args) => tell(words, args));
const replayPrivacy = new ReplayPrivacyField(find<HTMLFormElement>("#settings-form"));
let preview: Promise<Preview> | undefined;
let studio: Studio | undefined;
let settingsOf = "";
/** How often the replay of a broadcast that has just ended is still asked for. */
let replayTries = 0;

function tell(words: Key, args?: Args): void {
  hush(announce); // the same words a second time are said, too
  requestAnimationFrame(() => say(announce, words, args));
}

/** Returns false when there is no stream to poll any more. */
async function look(): Promise<boolean> {
  if (studio?.state === "replay") return false;
  try {
    const now = await getStudio(ref);
    const before = studio as Studio | undefined; // End may have finished meanwhile
    if (before?.state === "replay") return false;
    studio = now;
    if (now.noQuorum) showCutOff();
    find("#lost").hidden = true;
    showFailure(find("#failure"), undefined);
    if (!before) begin(now);
    else if (before.state !== now.state) tell(`state.${now.state}`);
    await findReplay(before, now);
    show(now);
    return true;
  } catch (e) {
    const gone = failed(e, 404);
    const replay = gone ? await becameReplay() : undefined;
    if (replay) return false;
    // What was shown stays, unless it is none of this person's business.
    const short = studio !== undefined && !failed(e, 401) && !failed(e, 403) && !failed(e, 404);
    find("#lost").hidden = !short;
    if (!short) {
      find("#content").hidden = true;
      showFailure(find("#failure"), e, () => void look());
    }
    return replay !== false;
  }
}

/** A permanent live that has ended here leaves a replay elsewhere, a moment later. */
async function findReplay(before: Studio | undefined, now: Studio): Promise<void> {
  if (now.state !== "ended" && now.state !== "waiting") {
    replayTries = 20;
    return;
  }
  if (before?.live.nextRef) now.live.nextRef = before.live.nextRef;
  else if (before && now.permanent && now.saveReplay && replayTries-- > 0) {
    const found = await getLive(ref).catch(() => undefined);
    if (found?.nextRef) now.live.nextRef = found.nextRef;
  }
}

/** A short-lived live that has ended is a video like others: its replay. */
async function becameReplay(): Promise<boolean | undefined> {
  const live = await getLive(ref).catch((e: unknown) => (failed(e, 404) ? null : undefined));
  if (live === undefined) return undefined; // unknown
  if (live?.state !== "replay") return false;
  if (!studio) {
    location.replace(`/my/videos/${encodeURIComponent(live.uuid)}`);
    return true;
  }
  if (studio.state !== "replay") tell("state.replay");
  studio = { ...studio, live, state: "replay", findings: [], recording: { ...studio.recording, on: false } };
  find("#lost").hidden = true;
  show(studio);
  return true;
}

function begin({ live }: Studio): void {
  find("#content").hidden = false;
  const uuid = encodeURIComponent(live.uuid);
  find<HTMLAnchorElement>("#watch").href = `/w/${uuid}`;
  find<HTMLAnchorElement>("#edit").href = `/my/videos/${uuid}`;
}

let sharing: Promise<SharePanel> | undefined;
let sharedAs = "";

/** The links depend on the privacy, and the HLS URL on whether the stream has become its replay. */
function showSharing({ live, state }: Studio): void {
  const now = `${live.privacy} ${state === "replay"}`;
  if (now === sharedAs) return;
  sharedAs = now;
  sharing ??= import("../sharing/panel.ts").then((m) => new m.SharePanel(live.uuid));
  sharing.then((panel) => panel.refresh()).catch(() => say(find("#code-hint"), "failure.offline"));
}

function show(s: Studio): void {
  const { live, state } = s;
  find("#name").textContent = live.name;
  nameTab(live.name);
  const badge = find("#state");
  badge.className = `badge ${s.rehearsalRunning ? "warn" : state}`;
  badge.dataset["state"] = s.rehearsalRunning ? "rehearsal" : state;
  say(badge, live.onBreak ? "state.break" : s.rehearsalRunning ? "state.rehearsal" : `state.${state}`);
  const since = find("#since");
  if (s.session && (state === "live" || state === "interrupted")) say(since, "live.running", { time: figures(s.session.seconds) });
  else if (live.scheduledAt) say(since, "card.starts", { time: time(new Date(live.scheduledAt)) });
  else if (s.rehearsalRunning) hush(since);
  else if (s.since && state === "ended") say(since, "card.ended", { time: time(new Date(s.since)) });
  else if (state === "waiting" && !s.rehearsing) say(since, "live.waiting");
  else hush(since);
  count(find("#viewers"), "viewers", s.viewers);
  find("#viewers").hidden = state !== "live" && s.viewers === 0;
  find("#end").hidden = state !== "live" && state !== "interrupted";
  showNext(s);
  showSharing(s);
  encoder.show(s);
  void protocols.then((p) => p.show(s));
  void panels.then((p) => p.show(s));
  void goLive.then((g) => g.show(s));
  void eventFields.then((f) => f.show(s));
  health.show(s.rehearsalRunning ? { ...s, state: "live" } : s);
  showRecording(s);
  showSettings(s);
  showReplayPrivacy(s);
  void showPreview(s);
}

/** After the end: where the replay is. */
function showNext({ state, live }: Studio): void {
  const place = find("#next");
  const to = state === "replay" ? live.uuid : state === "ended" || state === "waiting" ? (live.nextRef ?? "") : "";
  place.hidden = to === "";
  refill(place, [to, state], () => {
    const words = el("span");
    say(words, state === "waiting" ? "next.previous" : "next.over");
    const link = el("a", { href: `/w/${encodeURIComponent(to)}` });
    say(link, "next.link");
    return [words, document.createTextNode(" "), link];
  });
}

async function showPreview(s: Studio): Promise<void> {
  const on = s.state === "live" || s.state === "interrupted";
  const rehearsal = s.rehearsalRunning === true;
  // The player would promise that playback resumes by itself.
  const rejected = s.findings?.some((f) => f.severity === "error" && f.code.startsWith("rejected_"));
  const shown = !rejected && (on || rehearsal || preview !== undefined);
  find("#preview-none").hidden = shown;
  find("#player").hidden = !shown;
  find("#preview").classList.toggle("rehearsal", rehearsal);
  if (on || rehearsal) preview ??= import("../desk/preview.ts").then((m) => new m.Preview(find("#player"), ref));
  (await preview)?.show(s.live, on ? (s.session?.start ?? "") : "", rehearsal);
}

function showRecording({ recording: r, saveReplay, state }: Studio): void {
  const words = find("#recording-state");
  const kept = r.on && saveReplay && !r.rewindOnly;
  words.className = kept ? "recording" : "";
  if (kept) say(words, "live.recording.on", { time: span(r.seconds), size: bytes(r.bytes) });
  else if (state === "replay") say(words, "live.recording.done");
  else say(words, saveReplay && !r.rewindOnly ? "live.recording.wait" : "live.recording.off");
  const error = find("#recording-error");
  error.hidden = r.error === "";
  if (r.error === "") return;
  if (/disk|space|full|ENOSPC/i.test(r.error)) say(error, "live.recording.full");
  else say(error, "live.recording.error", { detail: r.error });
}

function showSettings(s: Studio): void {
  const form = find<HTMLFormElement>("#settings-form");
  const set = { permanentLive: s.permanent, saveReplay: s.saveReplay, takeover: s.takeover };
  const now = JSON.stringify(set);
  if (now !== settingsOf && !form.contains(document.activeElement)) {
    settingsOf = now;
    settings = new LiveSettings(form, set);
  }
  const over = s.state === "replay";
  const running = s.state === "live" || s.state === "interrupted";
  const locked = find("#settings-locked");
  locked.hidden = !s.declared && !running;
  say(locked, s.declared ? "live.declared" : "live.settings.running");
  find("#settings").hidden = over;
  for (const field of form.querySelectorAll<HTMLFieldSetElement>("fieldset")) {
    // While it runs, only these fieldsets can be changed.
    field.disabled = s.declared || (running && field.querySelector("[name=takeover], [name=absence]") === null);
  }
  find("[type=submit]", form).hidden = s.declared;
}

function showReplayPrivacy(s: Studio): void {
  replayPrivacy.show(s);
  find("#replay-warning").hidden = !s.replayMorePublic || s.state === "replay";
  say(find("#replay-warning p"), "live.replay.warning", { stream: t(privacyWords[s.live.privacy ?? privacy.public]), replay: t(privacyWords[s.replayPrivacy]) });
}

find("#replay-warning button").addEventListener("click", async () => {
  try {
    await changeLive(ref, { replayFollowsStream: true });
    replayPrivacy.markSaved();
    find("#name").focus(); // the button is about to be hidden
    tell("form.saved");
    await look();
  } catch (e) {
    showFailure(find("#failure"), e);
  }
});

let settings: LiveSettings | undefined;
onSubmit(find<HTMLFormElement>("#settings-form"), {
  send: async () => {
    if (!settings || !studio) return;
    const { takeover } = settings.value;
    const running = studio.state === "live" || studio.state === "interrupted";
    const event = await eventFields;
    await changeLive(ref, { ...(running ? { takeover } : settings.value), ...replayPrivacy.change, ...event.change });
    event.markSaved();
    replayPrivacy.markSaved();
    await look();
  },
  done: "form.saved",
});

find("#end").addEventListener("click", async () => {
  const permanent = studio?.permanent;
  const text = !permanent ? "live.end.text" : studio?.rehearsal ? "live.end.text.rehearsal" : "live.end.text.permanent";
  if (!(await confirmed({ title: "live.end.title", text, yes: "live.end" }))) return;
  try {
    await endBroadcast(ref);
    if (permanent || !(await becameReplay())) await look();
  } catch (e) {
    const { key, args } = explain(e);
    tell(key, args);
    showFailure(find("#failure"), e);
  }
});
document.addEventListener("shoal:language", () => studio && show(studio));
whileSeen(every, look);
