// The panel for pulling a stream from an IP camera or another server.
import type { SettingOf } from "../api/types.ts";
import { el, refill } from "../dom.ts";
import { Mistake } from "../form.ts";
import { say } from "../i18n.ts";
import "../words/pull.ts";
import { cameraSound } from "./camera-sound.ts";
import { describeJob, type MakePanel, row, text } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";
import { markSuspended } from "./suspended.ts";

type Source = SettingOf<"getPullSetting">;

const makePanel: MakePanel = (context) => {
  const plain = { type: "text", autocomplete: "off", autocapitalize: "none", spellcheck: "false" };
  const url = el("input", { ...plain, name: "url", inputmode: "url", maxlength: "2000" });
  const username = el("input", { ...plain, name: "username", maxlength: "200" });
  const password = el("input", { type: "password", name: "password", autocomplete: "new-password", maxlength: "200" });
  const fingerprint = el("input", { ...plain, name: "fingerprint", maxlength: "200" });
  const mute = el("input", { type: "checkbox", name: "mute" });
  const summary = el("p", { hidden: true });
  const fingerprintRow = row("panel.pull.fingerprint", fingerprint, "panel.pull.fingerprint.hint");
  const maxHeight = el(
    "select",
    { name: "maxHeight" },
    text("option", "panel.pull.quality.best", { value: "0" }),
    ...[1080, 720, 480, 360].map((height) => el("option", { value: `${height}` }, `${height}p`)),
  );
  const creditName = el("input", { type: "text", name: "creditName", autocomplete: "off", maxlength: "100" });
  const creditUrl = el("input", { ...plain, name: "creditUrl", inputmode: "url", maxlength: "500" });
  const keepSettings = el("input", { type: "checkbox", name: "keepSettings" });
  const usernameRow = row("panel.pull.username", username);
  const qualityRow = row("panel.pull.quality", maxHeight);
  const relayRows = [
    row("panel.pull.credit.name", creditName),
    row("panel.pull.credit.url", creditUrl, "panel.pull.credit.hint"),
    row("panel.pull.keep", keepSettings, "panel.pull.keep.hint"),
  ];
  const muteRow = row("panel.pull.mute", mute);
  const sound = cameraSound(context.admin, () => {
    mute.checked = false;
    showRows();
  });
  const status = el("div", { role: "status", class: "feature-status" });
  const suspension = text("p", "suspended.source", { class: "notice", hidden: true });
  let saved: Source | null = null;
  let relayed = false;

  const showRows = () => {
    const scheme = /(\w+):\/\//.exec(url.value || (saved?.address ?? ""))?.[1]?.toLowerCase() ?? "";
    relayed = ["http", "https", "srt"].includes(scheme);
    usernameRow.hidden = scheme === "srt";
    fingerprintRow.hidden = scheme !== "rtsps" && scheme !== "https";
    qualityRow.hidden = !scheme.startsWith("http");
    for (const relayRow of relayRows) relayRow.hidden = !relayed;
    const usesCard = sound.show(scheme.startsWith("rtsp"));
    muteRow.hidden = usesCard && !mute.checked;
  };
  url.addEventListener("input", showRows);

  const panel = settingPanel<Source>(context, {
    name: "pull",
    checks: "camera",
    source: true,
    secrets: ["url", "username", "password"],
    title: "panel.pull.title",
    hint: context.admin ? "panel.pull.hint" : "panel.pull.hint.public",
    fields: [
      status,
      suspension,
      summary,
      row("panel.pull.url", url, "panel.pull.url.hint"),
      usernameRow,
      row("panel.pull.password", password),
      fingerprintRow,
      qualityRow,
      ...sound.rows,
      muteRow,
      ...relayRows,
    ],
    status: (setting) => {
      suspension.hidden = !setting.value?.suspended;
      if (setting.value?.suspended) markSuspended(panel);
      const before = status.textContent;
      refill(status, setting.status, () =>
        setting.status.flatMap((job) => [
          ...(job.state === "waiting" ? [text("p", "panel.pull.waiting")] : []),
          ...describeJob("pull", job),
        ]),
      );
      // On a phone, the outcome is out of sight from the Save button.
      if (status.textContent && !before && url.form?.querySelector("[type=submit]:focus"))
        status.scrollIntoView({ block: "center" });
    },
    fill: (source) => {
      saved = source;
      for (const secret of [url, username, password]) secret.value = "";
      fingerprint.value = source?.fingerprint ?? "";
      mute.checked = source?.mute ?? false;
      maxHeight.value = `${source?.maxHeight ?? 0}`;
      creditName.value = source?.creditName ?? "";
      creditUrl.value = source?.creditUrl ?? "";
      keepSettings.checked = source?.keepSettings ?? false;
      sound.fill(source?.sound ?? undefined);
      summary.hidden = !source;
      if (source)
        say(summary, source.hasCredentials ? "panel.pull.saved.credentials" : "panel.pull.saved", {
          address: source.address,
        });
      showRows();
    },
    read: () => {
      if (!saved && !url.value.trim()) throw new Mistake(url, "panel.pull.invalid.url");
      return {
        url: url.value,
        username: username.value,
        password: password.value,
        mute: mute.checked,
        fingerprint: fingerprintRow.hidden ? "" : fingerprint.value,
        ...(!relayed && { sound: sound.read() }),
        ...(relayed && {
          maxHeight: Number(maxHeight.value),
          creditName: creditName.value,
          creditUrl: creditUrl.value,
          keepSettings: keepSettings.checked,
        }),
      };
    },
  });
  return panel;
};

export default makePanel;
