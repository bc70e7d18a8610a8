// A channel's podcast settings, on the account page.

import { call, path } from "./api/call.ts";
import type { MyChannel } from "./api/session.ts";
import type { Reply } from "./api/types.ts";
import { words } from "./buttons.ts";
import { copyField } from "./clipboard.ts";
import { el } from "./dom.ts";
import { namedControls } from "./edit/named-controls.ts";
import { SharedForm } from "./edit/shared-form.ts";
import { onSubmit } from "./form.ts";
import { say } from "./i18n.ts";
import "./words/podcast.ts";

type Podcast = Reply<"getPodcast">;

/** Creates a collapsed form, which loads when it is first opened. */
export function podcastSettings(channel: MyChannel): HTMLElement {
  const url = path`/api/v1/shoal/video-channels/${channel.name}/podcast`;
  const id = `podcast-${channel.id}`;
  const select = el("select", { id: `${id}-category`, name: "category", lang: "en" });
  const audioOnly = el("input", { id: `${id}-audio`, name: "audioOnly", type: "checkbox" });
  const email = el("input", {
    id: `${id}-email`,
    name: "ownerEmail",
    type: "email",
    maxlength: "254",
    "aria-describedby": `${id}-email-hint`,
  });
  const [emailLabel, emailHint] = [el("label", { for: email.id }), el("p", { id: `${id}-email-hint`, class: "hint" })];
  say(emailLabel, "podcast.email");
  say(emailHint, "podcast.email.hint");
  const [selectLabel, audioLabel] = [el("label", { for: select.id }), el("label", { for: audioOnly.id })];
  const save = el("button", { type: "submit", class: "button strong" });
  const summary = el("summary");
  say(selectLabel, "podcast.category");
  say(audioLabel, "podcast.audio");
  say(save, "form.save");
  say(summary, "podcast.title");
  const form = el(
    "form",
    { class: "form" },
    words("p", "podcast.hint", undefined, "hint"),
    copyField("podcast.feed", `${location.origin}/feeds/podcast/videos.xml?videoChannelId=${channel.id}`),
    el("div", { class: "form-row" }, selectLabel, select),
    el("div", { class: "form-row" }, emailLabel, email, emailHint),
    el("div", { class: "check" }, audioOnly, audioLabel),
    el("div", { class: "form-actions" }, save),
  );
  const shared = new SharedForm<Podcast, { category: string; audioOnly: boolean; ownerEmail: string }>(form, {
    url,
    ...namedControls(form, ["category", "audioOnly", "ownerEmail"]),
    pick: ({ settings: { category, subcategory, audioOnly, ownerEmail } }) => ({
      category: `${category}/${subcategory}`,
      audioOnly,
      ownerEmail: ownerEmail ?? "",
    }),
    body: (value) => {
      const [category, subcategory] = value.category.split("/");
      return { ...value, category, subcategory };
    },
  });
  onSubmit(form, { done: "form.saved", send: () => shared.save() });

  async function listCategories(): Promise<void> {
    const { categories } = await call<Podcast>("GET", url);
    const option = (name: string, sub: string) =>
      el("option", { value: `${name}/${sub}` }, sub ? `${name} › ${sub}` : name);
    select.replaceChildren(
      ...categories.flatMap(({ name, subcategories }) => ["", ...subcategories].map((sub) => option(name, sub))),
    );
  }

  const details = el("details", { class: "more", id }, summary, form);
  details.addEventListener("toggle", () => void shared.start(listCategories), { once: true });
  return details;
}
