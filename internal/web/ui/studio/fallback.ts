// The panel that chooses what plays while a stream's source is absent.

import { getPlaylistsOf } from "../api/playlists.ts";
import { getMe } from "../api/session.ts";
import { getTracks } from "../api/tracks.ts";
import type { SettingOf } from "../api/types.ts";
import { getMyVideos } from "../api/videos.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { say, t } from "../i18n.ts";
import "../words/unattended.ts";
import { describeJob, type MakePanel, row, text } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

type Fallback = SettingOf<"getFallbackSetting">;

/** Lists the user's playlists and videos. Only the newest 1000 videos and 200 tracks are loaded. */
async function choices(): Promise<HTMLOptGroupElement[]> {
  const me = await getMe();
  const playlists = me ? await getPlaylistsOf(me.username) : [];
  const videos = [];
  for (let total = 1; videos.length < Math.min(total, 1000);) {
    const page = await getMyVideos({ start: videos.length, count: 100, isLive: false, exceptTracks: true });
    videos.push(...page.data);
    total = page.data.length > 0 ? page.total : 0;
  }
  const listed = new Set(videos.map((v) => v.uuid));
  const tracks = (await getTracks({ sort: "-createdAt", count: 200 })).data.filter((v) => !listed.has(v.uuid));
  return [
    el(
      "optgroup",
      { label: t("panel.fallback.playlists") },
      ...playlists
        .filter((p) => p.videosLength > 0)
        .map((p) => el("option", { value: `playlist:${p.uuid}` }, p.displayName)),
    ),
    el(
      "optgroup",
      { label: t("panel.fallback.videos") },
      ...videos
        .filter((v) => v.duration > 0 && !v.mediaMissing)
        .map((v) => el("option", { value: `video:${v.uuid}` }, v.name)),
      ...tracks.map((v) => el("option", { value: `video:${v.uuid}` }, [v.artist, v.title].filter(Boolean).join(" - "))),
    ),
  ].filter((group) => group.children.length > 0);
}

const make: MakePanel = (context) => {
  const current = text("option", "panel.fallback.current", { hidden: true });
  const select = el(
    "select",
    { name: "video", required: true },
    text("option", "panel.fallback.choose", { value: "" }),
    current,
  );
  const shuffle = el("input", { name: "shuffle", type: "checkbox" });
  const includePrivate = el("input", { name: "includePrivate", type: "checkbox" });

  // The saved choice may be another user's video, or older than those that are listed.
  function choose(value: string): void {
    const listed = [...select.options].find((option) => option !== current && option.value === value);
    current.value = listed ? "" : value;
    current.hidden = listed !== undefined;
    (listed ?? current).selected = true;
  }

  select.dataset["field"] = "choice";
  const panel = settingPanel<Fallback, Fallback & { choice: string }>(context, {
    name: "fallback",
    checks: "fallback",
    title: "panel.fallback.title",
    hint: "panel.fallback.hint",
    fields: [
      row("panel.fallback.choice", select),
      row("panel.fallback.shuffle", shuffle),
      row("panel.fallback.private", includePrivate, "panel.fallback.private.hint"),
    ],
    // A video and a playlist exclude each other, so they are one field.
    convert: {
      toForm: (value) => ({ ...value, choice: value.playlist ? `playlist:${value.playlist}` : `video:${value.video}` }),
      toBody: ({ choice, shuffle, includePrivate }) => {
        const [kind = "video", uuid] = choice.split(":");
        select.name = kind; // so that the server's error points at this field
        return { [kind]: uuid, shuffle, includePrivate };
      },
    },
    fill: (value) => {
      choose(value?.choice ?? "");
      shuffle.checked = value?.shuffle ?? false;
      includePrivate.checked = value?.includePrivate ?? false;
    },
    read: () => ({ choice: select.value, shuffle: shuffle.checked, includePrivate: includePrivate.checked }),
    status: ({ status }) => {
      if (status[0]?.state === "waiting") say(find(".badge", panel.element), "panel.fallback.standby");
      refill(find(".feature-status", panel.element), status, () =>
        status.flatMap((job) =>
          job.state === "running" && !job.error ? [text("p", "panel.fallback.playing")] : describeJob("fallback", job),
        ),
      );
    },
  });
  panel.element.addEventListener("toggle", async () => {
    if (!panel.element.hasAttribute("open")) return;
    const groups = await choices().catch(reportOutage);
    if (!groups) return;
    const chosen = select.value;
    for (const group of select.querySelectorAll("optgroup")) group.remove();
    select.append(...groups);
    choose(chosen);
  });
  return panel;
};

export default make;
