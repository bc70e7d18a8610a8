// The daily check for updates on Admin > Updates: the consent, and the newer release.
import { summarize } from "../admin/summary.ts";
import { call } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { find } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { onSubmit } from "../form.ts";
import { hush, say, t, time } from "../i18n.ts";
import { choiceCards } from "../parts/choice-cards.ts";
import "../words/updates.ts";

type Check = Reply<"getUpdateCheck">;

const settingUrl = "/api/v1/shoal/settings/updates";
const checkUrl = "/api/v1/shoal/update-check";
/** In ms. The server waits for the release site, and then for the other servers. */
const patience = 60_000;
const modes = ["off", "notify", "install"] as const;

function showRelease(release: Check["release"]): void {
  find("#release").hidden = !release;
  if (!release) return;
  say(find("#release-heading"), "updates.release", { version: release.version });
  find("#release-failed").hidden = !release.failed;
  find("#release-changes").hidden = !release.changelog;
  find("#changelog").textContent = release.changelog;
}

function showResult({ state, checked, error, release }: Check): void {
  const line = find("#check-result");
  line.classList.toggle("bad", error !== "");
  if (state === "review") say(line, "updates.check.review");
  else if (error) say(line, "updates.check.failed", { reason: error });
  else if (!checked) hush(line);
  else say(line, release ? "updates.check.time" : "updates.check.current", { time: time(new Date(checked)) });
}

/** Shows the panel. The function that it returns reloads the release, for example after an update. */
export function startCheck(isBoard: boolean, hasBoards: boolean): () => Promise<unknown> {
  const form = find<HTMLFormElement>("#check-form");
  const radio = (mode: string) => find<HTMLInputElement>(`#mode-${mode}`);
  const failure = outcome();
  const checkNow = button("updates.check.now", "", failure, () => load("POST"));
  checkNow.id = "check-now";

  async function loadCheck(method: "GET" | "POST"): Promise<Check> {
    const check = await call<Check>(method, checkUrl, { patience });
    say(find("#check-intro"), "updates.check.intro", { host: check.host });
    showResult(check);
    showRelease(check.release);
    checkNow.hidden = check.state !== "on";
    return check;
  }

  async function load(method: "GET" | "POST"): Promise<void> {
    const { value } = await call<Reply<"getUpdatesSiteSetting">>("GET", settingUrl);
    const { state, error } = await loadCheck(method);
    const mode = value?.mode ?? "off";
    const hasProblem = state === "review" || error !== "";
    radio("install")
      .closest("label")
      ?.toggleAttribute("hidden", !hasBoards && mode !== "install");
    const zone = mode === "install" && value?.timeZone;
    summarize("#check", () => [t(`updates.mode.${mode}`), zone, hasProblem && t("summary.problem")], hasProblem);
  }

  const shared = new SharedForm<Reply<"getUpdatesSiteSetting">, { mode: (typeof modes)[number] }>(form, {
    url: settingUrl,
    pick: ({ value }) => ({ mode: value?.mode ?? "off" }),
    fill: ({ mode }) => {
      radio(mode).checked = true;
    },
    read: () => ({ mode: modes.find((name) => radio(name).checked) ?? "off" }),
    body: ({ mode }): Body<"putUpdatesSiteSetting"> | null =>
      mode === "off" ? null : { mode, timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone },
  });

  const choices = modes.map(
    (value) => ({ value, title: `updates.mode.${value}`, hint: `updates.mode.${value}.hint` }) as const,
  );
  find("#check-intro").after(choiceCards("mode", "updates.check.choice", choices));
  find(".form-actions", form).append(checkNow);
  onSubmit(form, { send: () => shared.save().then(() => load("POST")), done: "form.saved" });
  form.append(failure);
  find("#release-command").hidden = isBoard;
  find("#release-command code").textContent = "sudo apt update && sudo apt install shoal";
  find("#check-settings").hidden = false;
  void shared
    .start(() => load("GET"))
    .then(() => {
      if (radio("off").checked) find<HTMLDetailsElement>("#check").open = true;
    });
  return () => loadCheck("GET");
}
